// The conditions that a report's filter consists of, and the vocabulary that its refusals share.
import { inputText } from "@acme/runtime/text";
import { type Column, cellText } from "../run.js";

export type Operator = "<" | "<=" | ">" | ">=" | "=" | "!=";

export interface Word {
  readonly word: string;
  readonly isQuoted: boolean;
}

export interface Comparison {
  readonly column: Column;
  readonly operator: Operator;
  readonly operands: readonly string[];
}

export type Condition = Word | Comparison;

export type RowTest = (row: number) => boolean;

/** These would change the meaning of the filter, even if some error happens to contain them. */
const grammarWords = new Set(
  [
    "or nor either neither both but not no non without except excluding exclude",
    "in is are between like contains with where only all any than vs",
  ].flatMap((line) => line.split(" ")),
);

/** A longer value is no example for a message. */
const maxExampleChars = 40;

export const isGrammar = (word: string): boolean =>
  grammarWords.has(word.toLowerCase()) || /^[|!~()]+$/.test(word);

/** Returns a comparison that the filter accepts, as an example of how to use the column. */
export function exampleFor({ name, role, values, numbers }: Column): string {
  const cell = values.find((one) => one !== null);
  if (numbers !== null && role !== "input" && typeof cell === "number")
    return `${name} > ${cellText(cell)}`;
  const text = typeof cell === "number" ? cellText(cell) : inputText(cell);
  const isOftenEmpty = role === "fixed" && values.includes(null);
  return cell === undefined || isOftenEmpty || text.length > maxExampleChars
    ? `${name} != null`
    : `${name} = ${text}`;
}
