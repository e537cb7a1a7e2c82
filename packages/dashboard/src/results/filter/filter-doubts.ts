// Refuses filters that can be parsed, but probably mean something else than they would select, and says what to
// type. A word without a column is searched in the texts of all cells, which is not what people mean by `0.01`,
// `without adam`, or the `sgd` of `optimizer != adam and sgd`. `doubtAbout` is the entry point.
import { inputText } from "@acme/runtime/text";
import { compareKeys, numberIn, toSortKey } from "@acme/runtime/values";
import { booleanIn, type Column, cellText, isMissingWord, type Run } from "../run.js";
import {
  type Comparison,
  type Condition,
  exampleFor,
  isGrammar,
  type RowTest,
  type Word,
} from "./filter-conditions.js";

/** Returns the first reason to refuse the conditions, if there is one. `tests` has the test of each. */
export function doubtAbout(
  run: Run,
  conditions: readonly Condition[],
  tests: readonly RowTest[],
): string | undefined {
  for (const [at, condition] of conditions.entries()) {
    const problem =
      ("word" in condition ? wordProblem(run, condition, conditions) : undefined) ??
      alternativesProblem(run, conditions.slice(0, at + 1), tests);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

/** Seeds and positions are left out, since nobody means them without naming them. */
const searchedColumns = ({ columns }: Run): Column[] =>
  columns.filter(
    ({ detail }) => detail === undefined || detail === "warnings" || detail === "cause",
  );

/** Numbers are not searched, since their digits would match by chance. */
export function wordTest(run: Run, word: string): RowTest {
  const columns = searchedColumns(run);
  const lowerWord = word.toLowerCase();
  return (row) =>
    columns.some(({ values: { [row]: cell } }) => {
      return typeof cell === "string" && cell.toLowerCase().includes(lowerWord);
    });
}

function wordProblem(run: Run, condition: Word, conditions: readonly Condition[]) {
  const { word, isQuoted } = condition;
  const previous = conditions[conditions.indexOf(condition) - 1];
  if (previous && "column" in previous && continuesList(previous, word)) {
    const { column, operator, operands } = previous;
    const list = [...operands, word].map(inputText).join(", ");
    return (
      `it is unclear whether ${word} is a value of ${column.name}; ` +
      `for a list, type ${column.name} ${operator} ${list}`
    );
  }
  const isFound = run.rows.some(wordTest(run, word));
  if (isQuoted) return isFound || !needsColumn(word) ? undefined : columnProblem(run, word);
  if (needsColumn(word)) return columnProblem(run, word);
  const comparison = exampleFor(run.inputs[0] ?? run.calls);
  if (isGrammar(word) || /^[-!]\p{L}/u.test(word))
    return (
      `${word} is not supported here; ` +
      `type a list as x = 1, 2, a range as 1 <= x <= 2 and an exception as x != 1, or "${word}" for the text`
    );
  if (!isFound)
    return `no cell has the text ${word}, and logs are not searched; type a comparison such as ${comparison}`;
  const owner = searchedColumns(run).find((column) => textLike(column, word));
  if (owner !== undefined) return valueProblem(run, owner, word);
  if (/\p{L}/u.test(word) && (conditions.length === 1 || isWholeWord(run, word))) return undefined;
  return `${word} is only a part of some texts; type "${word}" to search for it, or a comparison such as ${comparison}`;
}

const needsColumn = (word: string): boolean =>
  numberIn(word) !== undefined ||
  booleanIn(word) !== undefined ||
  (word !== "" && isMissingWord(word));

/** Whether a word after a comparison may be meant as one more of its values. */
function continuesList({ column, operator, operands }: Comparison, word: string): boolean {
  if (operator !== "=" && operator !== "!=") return false;
  if (needsColumn(word)) return column.isValue(word);
  if (operands.every(isMissingWord) && column.role === "fixed") return false;
  return [...column.texts].some((text) => text.toLowerCase().includes(word.toLowerCase()));
}

/** Suggests the first column that has the value, with inputs before the others. */
function columnProblem(run: Run, word: string): string {
  const number = numberIn(word);
  const hasValue = ({ values }: Column) =>
    values.some((cell) =>
      number === undefined
        ? String(cell).toLowerCase() === word.toLowerCase()
        : Object.is(numberIn(cellText(cell)), number),
    );
  const columns = [...run.inputs, ...run.columns.slice(1)];
  const column = columns.find(hasValue) ?? columns.find((one) => one.isValue(word)) ?? run.calls;
  return `${word} needs the name of a column, as in ${column.name} = ${word}`;
}

const textLike = ({ texts }: Column, word: string): string | undefined =>
  [...texts].find((text) => text.toLowerCase() === word.toLowerCase());

/** A column's value is taken as a word only if both readings agree, which they do not for `adam` beside `adamw`. */
function valueProblem(run: Run, column: Column, word: string): string | undefined {
  const value = textLike(column, word) as string;
  const containsWord = wordTest(run, word);
  if (run.rows.every((row) => containsWord(row) === column.partsAt(row).includes(value)))
    return undefined;
  return (
    `${word} is a value of ${column.name}, and also in other cells; ` +
    `type ${column.name} = ${inputText(value)}, or "${word}" for all of them`
  );
}

/** Tells the `memory` of "out of memory" from the `drop` of "dropout". */
function isWholeWord(run: Run, word: string): boolean {
  const escaped = word.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
  const pattern = new RegExp(`(?<![\\p{L}\\d])${escaped}(?![\\p{L}\\d])`, "iu");
  return searchedColumns(run).some(({ texts }) => [...texts].some((text) => pattern.test(text)));
}

/**
 * All conditions must hold, but `adam, sgd` and `depth = 2 and depth = 8` are meant as alternatives. Refuses the
 * last of the conditions if it excludes an earlier one of its kind.
 */
function alternativesProblem(
  run: Run,
  conditions: readonly Condition[],
  tests: readonly RowTest[],
) {
  const last = conditions.at(-1) as Condition;
  const lastTest = tests[conditions.length - 1] as RowTest;
  const other = conditions
    .slice(0, -1)
    .find(
      (one, at) =>
        mayBeAlternatives(one, last) && !run.rows.some((row) => lastTest(row) && tests[at]?.(row)),
    );
  if (other === undefined) return undefined;
  const values = [other, last].flatMap((one) => ("word" in one ? one.word : one.operands));
  const column =
    "column" in last
      ? last.column
      : run.columns.find(({ texts }) => values.every((value) => texts.has(value)));
  const isList = [other, last].every((one) => "word" in one || one.operator === "=");
  const advice =
    column && isList
      ? `for either, type ${column.name} = ${values.map(inputText).join(", ")}`
      : "type one of them at a time";
  return `no call has both ${conditionText(other)} and ${conditionText(last)}; ${advice}`;
}

function mayBeAlternatives(a: Condition, b: Condition): boolean {
  if ("word" in a || "word" in b) return "word" in a && "word" in b;
  const operators = [a.operator, b.operator];
  if (a.column !== b.column || operators.includes("!=")) return false;
  if (operators.includes("=")) return true;
  // A range may be empty, but its ends must be in order.
  const [lower, upper] = a.operator.startsWith(">") ? [a, b] : [b, a];
  const bound = ({ operands }: Comparison) => toSortKey(operands[0]);
  return lower.operator[0] !== upper.operator[0] && compareKeys(bound(lower), bound(upper)) >= 0;
}

const conditionText = (one: Condition): string =>
  "word" in one ? one.word : `${one.column.name} ${one.operator} ${one.operands.join(", ")}`;
