// Converts command-line words and JSON to typed values. A program receives the text as written. A function receives
// numbers, unless that would make two different inputs equal, such as `1.1` and `1.10`. map-inputs.ts calls
// `convertWords` for plain words. For JSON it calls `parseJson`, and then `convertJsonList` (one value per call) or
// `convertJsonValue` (one value for all calls).

import {
  convertText,
  findSameNumber,
  looksLikeFalse,
  looksLikeName,
  looksLikePythonConstant,
  looksLikeTuple,
  parseExactNumber,
  parseInputNumber,
  pythonNumber,
  type ValueType,
} from "@acme/config";
import { formatFloat, isWholeFloat } from "@acme/runtime/values";
import type { Ambiguity } from "@acme/tables";
import { MapUsageError } from "../errors.js";
import { commandLimits } from "../limits.js";

/** How the values of one input are read. */
export interface ValueRules {
  /** Whether the values stay text, because they are command-line arguments of a program. */
  readonly keepAsText: boolean;
  /** Whether the values go to a Python function, for which `1.0` is a float and `1` an int. */
  readonly isPython?: boolean | undefined;
  /** The name or position by which `--type` refers to this input. */
  readonly name: string;
  /** The type that the user stated for an input, a column or a field. */
  readonly typeOf: (name: string) => ValueType | undefined;
  readonly warn: (message: string) => void;
  /** Receives the values that were probably not meant as they are read. */
  readonly onAmbiguity: (ambiguity: Ambiguity) => void;
}

/** The values of a list of words. @throws MapUsageError for a word that is not of the stated type */
export function convertWords(words: readonly string[], rules: ValueRules): readonly unknown[] {
  const { name, warn } = rules;
  const type = rules.typeOf(name);
  if (rules.keepAsText) return words;
  if (type !== undefined) return words.map((word) => convertValue(word, type, rules));
  if (words.every((word) => word === "true" || word === "false")) {
    return words.map((word) => word === "true");
  }
  if (hasDuplicateNumber(words, rules)) return words;
  const isNan = (word: string) => /^nan$/i.test(word);
  const areNumbers = words.every((word) => isNan(word) || parseInputNumber(word) !== undefined);
  const values = words.map((word) => {
    const value = areNumbers ? (parseInputNumber(word) ?? Number.NaN) : parseExactNumber(word);
    if (value === undefined) return word;
    return rules.isPython ? pythonNumber(value, word) : value;
  });
  const alteredWord = words.find((word, at) => {
    const value = values[at];
    const valueText = isWholeFloat(value) ? formatFloat(value) : String(value);
    return valueText !== word && (!areNumbers || looksLikeName(word));
  });
  if (alteredWord !== undefined) {
    const number = Number(alteredWord);
    warn(
      `${alteredWord} is read as the number ${number}; if it is a name, add --type ${name}=text`,
    );
  }
  if (!areNumbers) (rules.isPython ? reportPythonValues : reportFalse)(words, rules);
  return values;
}

function reportFalse(words: readonly string[], { name, onAmbiguity }: ValueRules): void {
  const falseWord = words.find(looksLikeFalse);
  if (falseWord === undefined) return;
  const text =
    `${falseWord} arrives as text, which is truthy in JavaScript; add --type ${name}=boolean or =text, ` +
    `or mix types in a JSON list such as '[false,"auto"]'`;
  onAmbiguity({ text });
}

/**
 * Reports words that look like Python literals. They are not converted, because existing functions rely
 * on receiving them as text.
 */
function reportPythonValues(words: readonly string[], { name, onAmbiguity }: ValueRules): void {
  const report = (text: string) =>
    onAmbiguity({ text: `${text}; --type ${name}=text keeps the text` });
  const constant = words.find(looksLikePythonConstant);
  if (constant !== undefined) {
    const [pythonName, json] = /^n/i.test(constant) ? ["None", "null"] : booleanNames(constant);
    const type = (["number", "boolean"] as const).find((one) =>
      words.every((word) => convertText(word, one) !== undefined),
    );
    const remedy =
      type === undefined
        ? `write a JSON list, such as '[${json},"auto",5]'`
        : `add --type ${name}=${type}`;
    report(`${constant} arrives as the text '${constant}'. For Python's ${pythonName} ${remedy}`);
  }
  // A list is split at the commas of its tuples too.
  const tuple = words.find((word) => looksLikeTuple(word.includes(")") ? word : `${word},)`));
  if (tuple !== undefined) {
    report(`${tuple} arrives as text, not as a tuple. Write JSON lists, as in [64,64]`);
  }
  const longInteger = words.find(isLongInteger);
  if (longInteger !== undefined) onAmbiguity({ text: longIntegerText(longInteger, name) });
}

const booleanNames = (word: string): readonly [python: string, json: string] =>
  looksLikeFalse(word) ? ["False", "false"] : ["True", "true"];

/** A whole number whose last digits a float would lose. */
const isLongInteger = (text: string): boolean =>
  /^-?[1-9]\d*$/.test(text) && parseExactNumber(text) === undefined;

const longIntegerText = (text: string, name: string): string =>
  `${text} is taken for an id and arrives as text; add --type ${name}=int or =text`;

/** @throws MapUsageError */
function convertValue(word: string, type: ValueType, { name, isPython }: ValueRules): unknown {
  const value = convertText(word, type, isPython);
  if (value !== undefined) return value;
  throw new MapUsageError(`--type ${name}=${type}: ${JSON.stringify(word)} is not a valid ${type}`);
}

/** Whether two different words would become the same number. Warns if so. */
function hasDuplicateNumber(
  words: readonly string[],
  { name, warn, isPython }: ValueRules,
): boolean {
  const collidingWords = findSameNumber(words, isPython);
  if (collidingWords === undefined) return false;
  warn(
    `${collidingWords.join(" and ")} would become one number, so all values of that input stay text; ` +
      `add --type ${name}=text or =number`,
  );
  return true;
}

/** A number whose spelling JavaScript would change, such as `1.0`. Stored like a `JSON.rawJSON` value. */
interface RawNumber {
  readonly rawJSON: string;
}

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !Array.isArray(value);

const isRawNumber = (value: unknown): value is RawNumber =>
  isObject(value) && typeof value.rawJSON === "string";

const jsonTokenPattern =
  /"[^"\\]*(?:\\.[^"\\]*)*"|NaN|-?Infinity|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/g;

/**
 * Parses JSON, including `NaN` and `Infinity` as Python writes them. Numbers keep their digits until
 * {@link convertJsonValue} or {@link convertJsonList} converts them.
 *
 * @param file - the file that the JSON came from, for error messages
 * @param lineNumber - the line number, if the JSON is a single line of that file
 * @throws MapUsageError
 */
export function parseJson(
  json: string,
  { isPython }: Pick<ValueRules, "isPython">,
  file?: string,
  lineNumber?: number,
): unknown {
  const maxDepth = isPython ? commandLimits.pythonJsonDepth : commandLimits.jsonDepth;
  rejectDeepNesting(json, maxDepth, file, lineNumber);
  const markedJson = json.replaceAll(jsonTokenPattern, (token) => {
    const isPlain = token.startsWith('"') || JSON.stringify(Number(token)) === token;
    return isPlain ? token : `{"rawJSON":"${token}"}`;
  });
  try {
    return JSON.parse(markedJson);
  } catch (error) {
    const { message } = error as Error;
    const [, at] = /at position (\d+)/.exec(message) ?? [];
    const line = lineNumber ?? markedJson.slice(0, Number(at ?? 0)).split(/\r\n|\r|\n/).length;
    const location =
      file !== undefined && (at ?? lineNumber) !== undefined ? `, line ${line},` : "";
    const reason = message.replace(/ (?:in JSON )?at position .*/s, "");
    const isPythonLiteral = /\b(?:None|True|False)\b|'/.test(json.replaceAll(jsonTokenPattern, ""));
    const hint = isPythonLiteral ? ". JSON has null, true, false and double quotes" : "";
    const text = `${file ?? json}${location} is not valid JSON: ${reason}${hint}`;
    throw new MapUsageError(text, { cause: error });
  }
}

/** Rejects JSON so deep that converting, comparing or sending it would overflow the stack. */
function rejectDeepNesting(
  json: string,
  maxDepth: number,
  file = "a JSON input",
  line?: number,
): void {
  let depth = 0;
  let isInString = false;
  for (let at = 0; at < json.length && depth <= maxDepth; at++) {
    const char = json[at];
    if (char === '"') isInString = !isInString;
    else if (isInString) at += char === "\\" ? 1 : 0;
    else if (char === "[" || char === "{") depth += 1;
    else if (char === "]" || char === "}") depth -= 1;
  }
  if (depth <= maxDepth) return;
  throw new MapUsageError(
    `${file}${line === undefined ? "" : `, line ${line},`} is nested too deeply: lists and objects ` +
      `may have ${maxDepth} levels at most. Flatten it, or give calls the name of a ` +
      "file to read with --files",
  );
}

const isLongId = (value: unknown): value is RawNumber =>
  isRawNumber(value) && isLongInteger(value.rawJSON);

/** Converts one parsed value. For a program, nested numbers stay raw so that they are written unquoted. */
export function convertJsonValue(
  value: unknown,
  rules: Pick<ValueRules, "keepAsText" | "isPython">,
): unknown {
  if (isRawNumber(value)) {
    const literal = value.rawJSON;
    if (rules.keepAsText || isLongInteger(literal)) return literal;
    return rules.isPython ? pythonNumber(Number(literal), literal) : Number(literal);
  }
  if (rules.keepAsText) return value;
  // A long integer is a plain number here if JavaScript prints it unchanged. Convert it to a BigInt,
  // because Python would otherwise receive a float.
  if (rules.isPython && typeof value === "number" && isLongInteger(String(value))) {
    return BigInt(String(value));
  }
  if (Array.isArray(value)) return value.map((entry) => convertJsonValue(entry, rules));
  if (!isObject(value)) return value;
  const fields = Object.entries(value).map(([name, field]) => [
    name,
    convertJsonValue(field, rules),
  ]);
  return Object.fromEntries(fields);
}

/** Converts a parsed list, with one entry per call. Object fields are converted like table columns. */
export function convertJsonList(list: readonly unknown[], rules: ValueRules): readonly unknown[] {
  if (rules.keepAsText || !list.every((entry) => isObject(entry) && !isRawNumber(entry))) {
    return convertJsonColumn(list, rules);
  }
  const rows = list as readonly Record<string, unknown>[];
  for (const name of new Set(rows.flatMap(Object.keys))) {
    const rowsWithField = rows.filter((row) => Object.hasOwn(row, name));
    const column = rowsWithField.map((row) => row[name]);
    const onAmbiguity = ({ text }: Ambiguity) => rules.onAmbiguity({ text, column: name });
    const values = convertJsonColumn(column, { ...rules, name, onAmbiguity });
    for (const [at, row] of rowsWithField.entries()) row[name] = values[at];
  }
  return rows;
}

function convertJsonColumn(values: readonly unknown[], rules: ValueRules): readonly unknown[] {
  const { keepAsText, name } = rules;
  const numberLiteral = (value: unknown): string | undefined => {
    if (isRawNumber(value)) return value.rawJSON;
    return typeof value === "number" ? String(value) : undefined;
  };
  const declaredType = rules.typeOf(name);
  if (declaredType !== undefined && !keepAsText) {
    return values.map((value) => {
      const word = typeof value === "string" ? value : numberLiteral(value);
      return word === undefined
        ? convertJsonValue(value, rules)
        : convertValue(word, declaredType, rules);
    });
  }
  const numbers = values.some(isRawNumber)
    ? values.flatMap((value) => numberLiteral(value) ?? [])
    : [];
  const id = values.find(isLongId);
  if (id !== undefined && rules.isPython)
    rules.onAmbiguity({ text: longIntegerText(id.rawJSON, name) });
  const staysText =
    numbers.length > 0 && (keepAsText || id !== undefined || hasDuplicateNumber(numbers, rules));
  return values.map(
    (value) => (staysText ? numberLiteral(value) : undefined) ?? convertJsonValue(value, rules),
  );
}
