// Gives typed words and JSON their types. A program gets the text as written; a function gets a number
// only where the values still differ afterwards. Reads no files.
import {
  convertText,
  findSameNumber,
  looksLikeFalse,
  looksLikeName,
  parseExactNumber,
  parseInputNumber,
  type ValueType,
} from "@acme/config";
import { MapUsageError } from "./errors.js";

/** How the values of one input are read. */
export interface ValueRules {
  /** They are words of a program. */
  readonly keepsTexts: boolean;
  /** What `--type` calls this input: its name, or its position. */
  readonly name: string;
  /** The type that the user stated for an input, a column or a field. */
  readonly typeOf: (name: string) => ValueType | undefined;
  /** Gets what could be read in two ways. */
  readonly warn: (message: string) => void;
}

/** The values of a list of words. @throws MapUsageError for a word that is not of the stated type */
export function wordValues(words: readonly string[], rules: ValueRules): readonly unknown[] {
  const { name, warn } = rules;
  const type = rules.typeOf(name);
  if (rules.keepsTexts) return words;
  if (type !== undefined) return words.map((word) => converted(word, type, name));
  if (words.every((word) => word === "true" || word === "false")) {
    return words.map((word) => word === "true");
  }
  if (hasSameNumber(words, rules)) return words;
  const isNan = (word: string) => /^nan$/i.test(word);
  const areNumbers = words.every((word) => isNan(word) || parseInputNumber(word) !== undefined);
  const values = words.map((word) => {
    if (!areNumbers) return parseExactNumber(word) ?? word;
    return parseInputNumber(word) ?? Number.NaN;
  });
  const changed = words.find((word, at) => {
    return String(values[at]) !== word && (!areNumbers || looksLikeName(word));
  });
  if (changed !== undefined) {
    const number = Number(changed);
    warn(`${changed} is read as the number ${number}; if it is a name, add --type ${name}=text`);
  }
  const no = words.find(looksLikeFalse);
  if (no !== undefined) {
    warn(`${no} stays text, which is truthy in JavaScript; add --type ${name}=boolean or =text`);
  }
  return values;
}

/** @throws MapUsageError */
function converted(word: string, type: ValueType, name: string): unknown {
  const value = convertText(word, type);
  if (value !== undefined) return value;
  throw new MapUsageError(`--type ${name}=${type}: ${JSON.stringify(word)} is not a valid ${type}`);
}

function hasSameNumber(words: readonly string[], { name, warn }: ValueRules): boolean {
  const same = findSameNumber(words);
  if (same === undefined) return false;
  warn(
    `${same.join(" and ")} would become one number, so all values of that input stay text; ` +
      `add --type ${name}=text or =number`,
  );
  return true;
}

/** A number that JavaScript would print differently, in the form of `JSON.rawJSON`. */
interface RawNumber {
  readonly rawJSON: string;
}

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !Array.isArray(value);

const isRaw = (value: unknown): value is RawNumber =>
  isObject(value) && typeof value.rawJSON === "string";

const stringsAndNumbers =
  /"[^"\\]*(?:\\.[^"\\]*)*"|NaN|-?Infinity|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/g;

/**
 * Parses JSON, also with `NaN` and `Infinity` as Python writes them. Numbers keep their digits until
 * {@link jsonValue} or {@link jsonValues} gives them a type.
 *
 * @param file - its name, if it is the content of one
 * @throws MapUsageError
 */
export function parseJson(json: string, file?: string): unknown {
  const marked = json.replaceAll(stringsAndNumbers, (token) => {
    const isPlain = token.startsWith('"') || JSON.stringify(Number(token)) === token;
    return isPlain ? token : `{"rawJSON":"${token}"}`;
  });
  try {
    return JSON.parse(marked);
  } catch (error) {
    const { message } = error as Error;
    const [, at] = /at position (\d+)/.exec(message) ?? [];
    const line = marked.slice(0, Number(at ?? 0)).split(/\r\n|\r|\n/).length;
    const place = file !== undefined && at !== undefined ? `, line ${line},` : "";
    const why = message.replace(/ (?:in JSON )?at position .*/s, "");
    throw new MapUsageError(`${file ?? json}${place} is not valid JSON: ${why}`, { cause: error });
  }
}

/** A whole number whose last digits a float would lose. */
const isLongId = (value: unknown): boolean =>
  isRaw(value) && /^-?\d+$/.test(value.rawJSON) && parseExactNumber(value.rawJSON) === undefined;

/** One parsed value. Numbers inside the JSON that a program gets stay marked, and so unquoted. */
export function jsonValue(value: unknown, rules: Pick<ValueRules, "keepsTexts">): unknown {
  if (isRaw(value)) {
    return rules.keepsTexts || isLongId(value) ? value.rawJSON : Number(value.rawJSON);
  }
  if (rules.keepsTexts) return value;
  if (Array.isArray(value)) return value.map((entry) => jsonValue(entry, rules));
  if (!isObject(value)) return value;
  const fields = Object.entries(value).map(([name, field]) => [name, jsonValue(field, rules)]);
  return Object.fromEntries(fields);
}

/** The entries of a parsed list, one per call. Each field of objects is typed like a table's column. */
export function jsonValues(list: readonly unknown[], rules: ValueRules): readonly unknown[] {
  if (rules.keepsTexts || !list.every((entry) => isObject(entry) && !isRaw(entry))) {
    return jsonColumn(list, rules);
  }
  const rows = list as readonly Record<string, unknown>[];
  for (const name of new Set(rows.flatMap(Object.keys))) {
    const having = rows.filter((row) => Object.hasOwn(row, name));
    const column = having.map((row) => row[name]);
    const values = jsonColumn(column, { ...rules, name });
    for (const [at, row] of having.entries()) row[name] = values[at];
  }
  return rows;
}

function jsonColumn(values: readonly unknown[], rules: ValueRules): readonly unknown[] {
  const { keepsTexts, name } = rules;
  const written = (value: unknown): string | undefined => {
    if (isRaw(value)) return value.rawJSON;
    return typeof value === "number" ? String(value) : undefined;
  };
  const stated = rules.typeOf(name);
  if (stated !== undefined && !keepsTexts) {
    return values.map((value) => {
      const word = typeof value === "string" ? value : written(value);
      return word === undefined ? jsonValue(value, rules) : converted(word, stated, name);
    });
  }
  const numbers = values.some(isRaw) ? values.flatMap((value) => written(value) ?? []) : [];
  const staysText =
    numbers.length > 0 && (keepsTexts || values.some(isLongId) || hasSameNumber(numbers, rules));
  return values.map((value) => (staysText ? written(value) : undefined) ?? jsonValue(value, rules));
}
