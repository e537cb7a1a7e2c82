// Parses the text of the report's filter into conditions, or says what it does not understand.
//
//   adam  "out of memory"       words that some text of the row contains; filter-doubts.ts checks them
//   loss < 0.1    8 ≤ x ≤ 14    comparisons, which begin or end with the name of a column
//   depth = 3, 5  model != random forest or "svm"
//
// Spaces, commas and `and` separate conditions. Text without quotes must be a value of its column, which is
// how `random forest` is told from `random` followed by the word `forest`.
import { numberIn } from "@acme/runtime/values";
import { type Column, datePattern } from "../run.js";
import {
  type Condition,
  exampleFor,
  isGrammar,
  type Operator,
  type Word,
} from "./filter-conditions.js";

export type ParsedFilter =
  { readonly conditions: readonly Condition[] } | { readonly problem: string };

export function parseFilter(text: string, columns: readonly Column[]): ParsedFilter {
  try {
    return { conditions: new FilterParser(text, columns).conditions() };
  } catch (error) {
    if (error instanceof NotUnderstood) return { problem: error.message };
    throw error;
  }
}

class NotUnderstood extends Error {}

const spellings: Readonly<Record<string, Operator>> = {
  "==": "=",
  "===": "=",
  "!==": "!=",
  "<>": "!=",
  "=<": "<=",
  "=>": ">=",
  "≠": "!=",
  "≤": "<=",
  "≥": ">=",
};
/** The operator to use when the sides are swapped: `8 < x` becomes `x > 8`. */
const mirrored: Readonly<Record<string, Operator>> = { "<": ">", "<=": ">=", ">": "<", ">=": "<=" };

const operatorPattern = /^\s*([=!]==|<>|=[<>]|[<>=!]=|[<>=≤≥≠])\s*/;
const wordPattern = /^(?:[^\s,<>=≤≥≠!]|!(?!=))+/;
const quotedPattern = /^(?:"(?:[^"\\]|\\.)*"|“[^”]*”|'[^']*')(?=$|[\s,])/;
/** The report ends a long list of inputs with an ellipsis, and puts `caused by` before a cause. */
const separatorPattern = /^(?:[\s,]|(?:and|&&?|…|caused by)(?=$|\s))+/i;
const alternativePattern = /^\s*(?:,\s*(?:or\s+)?|\sor\s+)/i;

const orProblem = "or joins only values, as in x = 1 or 2; type one of the conditions at a time";

/** How many of a column's values a message lists. */
const valuesListed = 5;

const isEquality = (operator: Operator): boolean => operator === "=" || operator === "!=";

/** Ignores what people vary in a name, and keeps its length. */
const looseSpelling = (text: string): string => text.toLowerCase().replace(/[-_./]/g, " ");

/** Parses one filter text, starting at `conditions`. Methods consume what they recognize from the start of `#rest`. */
class FilterParser {
  #rest: string;
  /** The longest names come first, so that `val loss` is not mistaken for `loss`. */
  readonly #columns: readonly Column[];

  constructor(text: string, columns: readonly Column[]) {
    this.#rest = text;
    this.#columns = columns.toSorted((a, b) => b.name.length - a.name.length);
  }

  conditions(): Condition[] {
    const conditions: Condition[] = [];
    for (this.#take(separatorPattern); this.#rest !== ""; this.#take(separatorPattern))
      conditions.push(...(this.#comparisons() ?? [this.#word()]));
    return conditions;
  }

  #take(pattern: RegExp): string | undefined {
    const [match] = pattern.exec(this.#rest) ?? [];
    this.#rest = this.#rest.slice(match?.length ?? 0);
    return match;
  }

  #operator(): Operator | undefined {
    const text = this.#take(operatorPattern)?.trim();
    return text === undefined ? undefined : (spellings[text] ?? (text as Operator));
  }

  #quoted(): string | undefined {
    const text = this.#take(quotedPattern);
    if (!text?.startsWith('"')) return text?.slice(1, -1);
    try {
      return JSON.parse(text);
    } catch {
      throw new NotUnderstood(`in ${text}, write \\\\ for a backslash`);
    }
  }

  #word(): Word {
    const quoted = this.#quoted();
    if (quoted !== undefined) return { word: quoted, isQuoted: true };
    const [known = ""] = this.#columns
      .flatMap((column) => knownTextAt(column, this.#rest) ?? [])
      .sort((a, b) => b.length - a.length);
    // `converged`, `!scale`, `Depth: 8` and `learning rate 0.1` are meant as conditions.
    const spelling = looseSpelling(this.#rest.replace(/^[-!]/, ""));
    const named = this.#columns.find(
      ({ name }) =>
        name.length > known.length &&
        spelling.startsWith(looseSpelling(name)) &&
        /^(?:$|[\s,:<>=≤≥≠!])/.test(this.#rest.replace(/^[-!]/, "").slice(name.length)),
    );
    if (named !== undefined)
      throw new NotUnderstood(
        `${named.name} is a column: type a comparison such as ${exampleFor(named)}, or put the text in quotes`,
      );
    if (known === "") checkCommaInNumber(this.#rest);
    const word = known || wordPattern.exec(this.#rest)?.[0];
    if (word === undefined)
      throw new NotUnderstood(`${this.#rest} lacks the name of a column; type one before it`);
    this.#rest = this.#rest.slice(word.length);
    if (word.startsWith("(") && operatorPattern.test(this.#rest))
      throw new NotUnderstood("parentheses are not supported; type conditions as x = 1 and y > 2");
    if (operatorPattern.test(this.#rest))
      throw new NotUnderstood(
        `there is no column ${word}; type one of those in the table, or put the text in quotes`,
      );
    if (/^["“]/.test(word)) throw new NotUnderstood(`the quote in ${word} is not closed`);
    return { word, isQuoted: false };
  }

  #isCellText(word = ""): boolean {
    return this.#columns.some(({ texts }) => texts.has(word));
  }

  /** Finds the column whose name starts the text and is followed by `end`. */
  #columnAt(text: string, end: RegExp): Column | undefined {
    return this.#columns.find(
      ({ name }) => text.startsWith(name) && end.test(text.slice(name.length)),
    );
  }

  /** Matches the start of `8 ≤ x`. */
  #boundAt(text: string): { bound: string; column: Column } | undefined {
    const [match, bound = ""] = /^([^\s,<>≤≥]+)\s*(?:[<>]=?|[≤≥])\s*/.exec(text) ?? [];
    if (match === undefined || numberIn(bound) === undefined) return undefined;
    const column = this.#columnAt(text.slice(match.length), /^(?:$|[\s,<>≤≥])/);
    return column && { bound, column };
  }

  #startsComparison(text: string): boolean {
    return (this.#columnAt(text, operatorPattern) ?? this.#boundAt(text)) !== undefined;
  }

  #comparisons(): Condition[] | undefined {
    const named = this.#columnAt(this.#rest, operatorPattern);
    const { bound, column } = named
      ? { bound: undefined, column: named }
      : (this.#boundAt(this.#rest) ?? {});
    if (column === undefined) return undefined;
    const conditions: Condition[] = [];
    if (bound !== undefined) {
      this.#rest = this.#rest.slice(bound.length);
      const operator = mirrored[this.#operator() as Operator] as Operator;
      checkOperand(column, operator, bound);
      conditions.push({ column, operator, operands: [bound] });
    }
    this.#rest = this.#rest.slice(column.name.length);
    const operator = this.#operator();
    if (operator) conditions.push({ column, operator, operands: this.#operands(column, operator) });
    return conditions;
  }

  #operands(column: Column, operator: Operator): string[] {
    const operands = [this.#operand(column, operator)];
    while (isEquality(operator) && this.#takeAlternative(column, operands.at(-1)))
      operands.push(this.#operand(column, operator));
    const [, next] = /^\s+(\S.*)/s.exec(this.#rest) ?? [];
    if (next === undefined || separatorPattern.test(next) || this.#startsComparison(next))
      return operands;
    // Another word could be the unit of a number, or the rest of a mistyped text.
    const [word = ""] = wordPattern.exec(next) ?? [];
    const isWord = numberIn(operands.at(-1)) !== undefined && this.#isCellText(word);
    if (isWord || isGrammar(word)) return operands;
    throw new NotUnderstood(
      `it is unclear whether ${word || next} belongs to the value of ${column.name}; ` +
        "use quotes, or join conditions with and",
    );
  }

  /** Takes the comma or `or` before another value of the column. */
  #takeAlternative(column: Column, previous: string | undefined): boolean {
    const [match] = alternativePattern.exec(this.#rest) ?? [];
    const next = this.#rest.slice(match?.length);
    if (match === undefined || next === "") return false;
    if (this.#startsComparison(next)) {
      if (/or/i.test(match)) throw new NotUnderstood(orProblem);
      return false;
    }
    if (/^(?:and|…$)/i.test(next) && match.trim() === "," && !knownTextAt(column, next))
      return false;
    // In `lr = 0.1, adam`, the comma is followed by a word.
    const [word = ""] = wordPattern.exec(next) ?? [];
    const isValue = column.isValue(word) || knownTextAt(column, next) || quotedPattern.test(next);
    if (numberIn(previous) !== undefined && match.trim() === "," && !isValue) return false;
    this.#rest = next;
    return true;
  }

  #operand(column: Column, operator: Operator): string {
    const known = this.#rest.startsWith('"') ? undefined : knownTextAt(column, this.#rest);
    if (!known?.includes(",") && !(isEquality(operator) && isList(column, this.#rest)))
      checkCommaInNumber(this.#rest);
    if (known !== undefined) {
      this.#rest = this.#rest.slice(known.length);
      if (!isEquality(operator)) checkOperand(column, operator, known);
      return known;
    }
    const quoted = this.#quoted();
    if (quoted !== undefined && isEquality(operator)) return quoted;
    const operand = quoted ?? this.#take(wordPattern);
    if (operand === undefined)
      throw new NotUnderstood(
        `${column.name} ${operator} needs a value, as in ${exampleFor(column)}`,
      );
    checkOperand(column, operator, operand);
    return operand;
  }
}

/** Returns the longest of the column's texts that the filter continues with. */
function knownTextAt(column: Column, rest: string): string | undefined {
  let longest = "";
  for (const text of column.texts) {
    if (text.length <= longest.length || !rest.startsWith(text)) continue;
    // A comma or space at the end of a text cannot be told from a separator.
    if (/^[^\s,][\s,]?$/.test(rest.slice(text.length - 1, text.length + 1))) longest = text;
  }
  return longest || undefined;
}

function checkOperand(column: Column, operator: Operator, operand: string): void {
  const { name, texts } = column;
  if (isEquality(operator)) {
    if (column.isValue(operand)) return;
    if (/^[[(]|^[\d.]+(?:-|:|\.\.)[\d.]+$/.test(operand) && column.hasNumbers)
      throw new NotUnderstood(`type a list as ${name} = 1, 2 and a range as 1 <= ${name} <= 2`);
    // The texts of a numeric column are only NaN and infinity.
    const examples = column.numbers ? "" : [...texts].slice(0, valuesListed).join(", ");
    const more = texts.size > valuesListed ? ", …" : "";
    throw new NotUnderstood(
      `${name} is never ${operand}; ` +
        `${examples ? `it has ${examples}${more}` : `type a comparison such as ${exampleFor(column)}`}`,
    );
  }
  if (column.hasDates && !datePattern.test(operand))
    throw new NotUnderstood(`${name} has dates; type one as 2024-01-31 or 2024-01-31T14:30`);
  const number = numberIn(operand);
  const canBeOrdered =
    number === undefined ? !column.hasNumbers && texts.size > 0 : column.hasNumbers;
  if (!canBeOrdered || Number.isNaN(number))
    throw new NotUnderstood(
      `the values of ${name} cannot be ordered against ${operand}; type a comparison such as ${exampleFor(column)}`,
    );
}

/** A comma between digits, unless a comparison such as `8 < x` begins after a space. */
const commaInNumberPattern = /^[-+]?\d+(?:,\d+|, \d+(?![\d.e-]*\s*[<>≤≥]))/;

/** `0,5` and `1,000` are lists only where they cannot be meant as one number of the column. */
function isList({ numbers }: Column, rest: string): boolean {
  const [, first = "", space, second = ""] = /^([-+]?\d+),( ?)(\d+)(?![\d.])/.exec(rest) ?? [];
  const has = (text: string) => numbers?.includes(Number(text)) === true;
  if (space === " " && (has(first) || has(second))) return true;
  const [thousands = "NaN"] = /^[-+]?\d+(?:,\d{3})+/.exec(rest) ?? [];
  return !has(`${first}.${second}`) && !has(thousands.replaceAll(",", ""));
}

function checkCommaInNumber(rest: string): void {
  const [text] = commaInNumberPattern.exec(rest) ?? [];
  if (text === undefined) return;
  throw new NotUnderstood(
    `${text} is ambiguous: type numbers as 0.5 or 1000, and a list as x = 1, 2`,
  );
}
