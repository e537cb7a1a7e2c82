// Converts command-line words and JSON to typed values. A program receives the text as written. A function
// receives numbers, unless that would make two different inputs equal, such as `1.1` and `1.10`.
import {
  convertText,
  findSameNumber,
  looksLikeFalse,
  looksLikeName,
  looksLikePythonConstant,
  parseExactNumber,
  parseInputNumber,
  pythonNumber,
  type ValueType,
} from "@acme/config";
import { floatText, isWholeFloat } from "@acme/runtime/values";
import { MapUsageError } from "./errors.js";
import { commandLimits } from "./limits.js";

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
  /** Receives warnings about ambiguous values. */
  readonly warn: (message: string) => void;
}

/** The values of a list of words. @throws MapUsageError for a word that is not of the stated type */
export function wordValues(words: readonly string[], rules: ValueRules): readonly unknown[] {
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
  const changed = words.find((word, at) => {
    const value = values[at];
    const shown = isWholeFloat(value) ? floatText(value) : String(value);
    return shown !== word && (!areNumbers || looksLikeName(word));
  });
  if (changed !== undefined) {
    const number = Number(changed);
    warn(`${changed} is read as the number ${number}; if it is a name, add --type ${name}=text`);
  }
  if (!areNumbers) (rules.isPython ? warnOfPythonValues : warnOfFalse)(words, rules);
  return values;
}

function warnOfFalse(words: readonly string[], { name, warn }: ValueRules): void {
  const no = words.find(looksLikeFalse);
  if (no === undefined) return;
  warn(`${no} stays text, which is truthy in JavaScript; add --type ${name}=boolean or =text`);
}

/**
 * Warns about words that look like Python literals. They are not converted, because existing functions rely
 * on receiving them as text.
 */
function warnOfPythonValues(words: readonly string[], { name, warn }: ValueRules): void {
  const orText = `; --type ${name}=text keeps the text`;
  const constant = words.find(looksLikePythonConstant);
  if (constant !== undefined) {
    const [pythonName, json] = /^n/i.test(constant) ? ["None", "null"] : booleanNames(constant);
    warn(
      `${constant} arrives as the text '${constant}'. For Python's ${pythonName} write JSON's ${json}: ` +
        `alone after --share, or in a list such as '[${json},"auto",5]' after --input${orText}`,
    );
  }
  const tuple = words.find((word) => /^\(\s*[-+.\d'"]/.test(word));
  if (tuple !== undefined) {
    warn(`${tuple} arrives as text, not as a tuple. Write JSON lists, as in [64,64]${orText}`);
  }
  const long = words.find(isLongInteger);
  if (long !== undefined) warnOfLongInteger(long, { name, warn });
}

const booleanNames = (word: string): readonly [python: string, json: string] =>
  looksLikeFalse(word) ? ["False", "false"] : ["True", "true"];

/** A whole number whose last digits a float would lose. */
const isLongInteger = (text: string): boolean =>
  /^-?[1-9]\d*$/.test(text) && parseExactNumber(text) === undefined;

function warnOfLongInteger(text: string, { name, warn }: Pick<ValueRules, "name" | "warn">): void {
  warn(`${text} is taken for an id and arrives as text; add --type ${name}=int or =text`);
}

/** @throws MapUsageError */
function convertValue(word: string, type: ValueType, { name, isPython }: ValueRules): unknown {
  const value = convertText(word, type, isPython);
  if (value !== undefined) return value;
  throw new MapUsageError(`--type ${name}=${type}: ${JSON.stringify(word)} is not a valid ${type}`);
}

function hasDuplicateNumber(
  words: readonly string[],
  { name, warn, isPython }: ValueRules,
): boolean {
  const same = findSameNumber(words, isPython);
  if (same === undefined) return false;
  warn(
    `${same.join(" and ")} would become one number, so all values of that input stay text; ` +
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

const isRaw = (value: unknown): value is RawNumber =>
  isObject(value) && typeof value.rawJSON === "string";

const stringsAndNumbers =
  /"[^"\\]*(?:\\.[^"\\]*)*"|NaN|-?Infinity|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/g;

/**
 * Parses JSON, including `NaN` and `Infinity` as Python writes them. Numbers keep their digits until
 * {@link jsonValue} or {@link jsonValues} converts them.
 *
 * @param file - the file that the JSON came from, for error messages
 * @param onlyLine - the line number, if the JSON is a single line of that file
 * @throws MapUsageError
 */
export function parseJson(
  json: string,
  { isPython }: Pick<ValueRules, "isPython">,
  file?: string,
  onlyLine?: number,
): unknown {
  const levels = isPython ? commandLimits.pythonJsonDepth : commandLimits.jsonDepth;
  rejectDeepNesting(json, levels, file, onlyLine);
  const marked = json.replaceAll(stringsAndNumbers, (token) => {
    const isPlain = token.startsWith('"') || JSON.stringify(Number(token)) === token;
    return isPlain ? token : `{"rawJSON":"${token}"}`;
  });
  try {
    return JSON.parse(marked);
  } catch (error) {
    const { message } = error as Error;
    const [, at] = /at position (\d+)/.exec(message) ?? [];
    const line = onlyLine ?? marked.slice(0, Number(at ?? 0)).split(/\r\n|\r|\n/).length;
    const location = file !== undefined && (at ?? onlyLine) !== undefined ? `, line ${line},` : "";
    const reason = message.replace(/ (?:in JSON )?at position .*/s, "");
    const isPythonLiteral = /\b(?:None|True|False)\b|'/.test(
      json.replaceAll(stringsAndNumbers, ""),
    );
    const hint = isPythonLiteral ? ". JSON has null, true, false and double quotes" : "";
    const text = `${file ?? json}${location} is not valid JSON: ${reason}${hint}`;
    throw new MapUsageError(text, { cause: error });
  }
}

/** Rejects JSON so deep that converting, comparing or sending it would overflow the stack. */
function rejectDeepNesting(
  json: string,
  levels: number,
  file = "a JSON input",
  line?: number,
): void {
  let depth = 0;
  let isInString = false;
  for (let at = 0; at < json.length && depth <= levels; at++) {
    const char = json[at];
    if (char === '"') isInString = !isInString;
    else if (isInString) at += char === "\\" ? 1 : 0;
    else if (char === "[" || char === "{") depth += 1;
    else if (char === "]" || char === "}") depth -= 1;
  }
  if (depth <= levels) return;
  throw new MapUsageError(
    `${file}${line === undefined ? "" : `, line ${line},`} is nested too deeply: lists and objects ` +
      `may have ${levels} levels at most. Flatten it, or give calls the name of a ` +
      "file to read with --files",
  );
}

const isLongId = (value: unknown): value is RawNumber =>
  isRaw(value) && isLongInteger(value.rawJSON);

/** Converts one parsed value. For a program, nested numbers stay raw so that they are written unquoted. */
export function jsonValue(
  value: unknown,
  rules: Pick<ValueRules, "keepAsText" | "isPython">,
): unknown {
  if (isRaw(value)) {
    const written = value.rawJSON;
    if (rules.keepAsText || isLongInteger(written)) return written;
    return rules.isPython ? pythonNumber(Number(written), written) : Number(written);
  }
  if (rules.keepAsText) return value;
  // A long integer is a plain number here if JavaScript prints it unchanged. Convert it to a BigInt,
  // because Python would otherwise receive a float.
  if (rules.isPython && typeof value === "number" && isLongInteger(String(value))) {
    return BigInt(String(value));
  }
  if (Array.isArray(value)) return value.map((entry) => jsonValue(entry, rules));
  if (!isObject(value)) return value;
  const fields = Object.entries(value).map(([name, field]) => [name, jsonValue(field, rules)]);
  return Object.fromEntries(fields);
}

/** Converts a parsed list, with one entry per call. Object fields are converted like table columns. */
export function jsonValues(list: readonly unknown[], rules: ValueRules): readonly unknown[] {
  if (rules.keepAsText || !list.every((entry) => isObject(entry) && !isRaw(entry))) {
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
  const { keepAsText, name } = rules;
  const written = (value: unknown): string | undefined => {
    if (isRaw(value)) return value.rawJSON;
    return typeof value === "number" ? String(value) : undefined;
  };
  const stated = rules.typeOf(name);
  if (stated !== undefined && !keepAsText) {
    return values.map((value) => {
      const word = typeof value === "string" ? value : written(value);
      return word === undefined ? jsonValue(value, rules) : convertValue(word, stated, rules);
    });
  }
  const numbers = values.some(isRaw) ? values.flatMap((value) => written(value) ?? []) : [];
  const id = values.find(isLongId);
  if (id !== undefined && rules.isPython) warnOfLongInteger(id.rawJSON, rules);
  const staysText =
    numbers.length > 0 && (keepAsText || id !== undefined || hasDuplicateNumber(numbers, rules));
  return values.map((value) => (staysText ? written(value) : undefined) ?? jsonValue(value, rules));
}
