// Turns `--input`, `--files` and `--share` into the arguments of a map: ranges, lists, tables, and how several of
// them are combined. Start at `readInputs`. The types of single values are decided in input-values.ts.

import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { each, grid, range, shared } from "@acme/map";
import { statNow } from "@acme/runtime/files";
import { pluralize, shortenMiddle } from "@acme/runtime/text";
import { asFloat, isWholeFloat } from "@acme/runtime/values";
import { MapUsageError } from "../errors.js";
import { commandLimits } from "../limits.js";
import { matchesFile, matchFiles, readInputFile } from "./input-files.js";
import { adviceForRows, isRowSource, isTable, type RowRules, readRows } from "./input-rows.js";
import {
  convertJsonList,
  convertJsonValue,
  convertWords,
  parseJson,
  type ValueRules,
} from "./input-values.js";

/** One `--input`, `--files` or `--share`, in the order in which they were given. */
export interface InputFlag {
  readonly text: string;
  /** Whether all calls receive the same value. */
  readonly isShared: boolean;
  /** The second and later patterns of `--files`. Undefined for `--input` and `--share`. */
  readonly morePatterns?: readonly string[];
}

/** How inputs are read. */
interface ReadingRules extends Omit<RowRules, "name" | "typeOf"> {
  /** Whether there is a call for every combination of values. By default the lists are zipped. */
  readonly isGrid?: boolean | undefined;
}

type List = readonly unknown[];

/**
 * The arguments of the map. Inputs with a name, as `subject=@subjects.txt`, are fields of one
 * object, which is the last argument.
 *
 * @throws MapUsageError
 */
export function readInputs(
  inputFlags: readonly InputFlag[],
  readingRules: ReadingRules,
): unknown[] {
  const types = new Map(Object.entries(readingRules.types ?? {}));
  const knownNames = new Set<string>();
  const typeOf = (name: string) => knownNames.add(name) && types.get(name);
  let position = 0;
  const inputs = inputFlags.map(({ text, isShared, morePatterns }) => {
    const [name, value] = splitNameAndValue(text, isShared, morePatterns !== undefined);
    const rules = { ...readingRules, typeOf, name: name ?? String(position++) };
    if (isShared) return { text, name, whole: readShared(value, rules) };
    const list = morePatterns && matchFiles([value, ...morePatterns]);
    return { text, name, list: list ?? readList(value.trim(), rules) };
  });
  rejectUnknownTypes([...types.keys()], knownNames);
  const lists = inputs.flatMap(({ text, list }) => (list === undefined ? [] : { text, list }));
  const columns = combineLists(lists, readingRules.isGrid).values();
  const positional: unknown[] = [];
  const fields: Record<string, unknown> = {};
  for (const { name, whole, list } of inputs) {
    const argument = list === undefined ? shared(whole) : each(columns.next().value as List);
    if (name === undefined) positional.push(argument);
    else fields[name] = argument;
  }
  return Object.keys(fields).length === 0 ? positional : [...positional, fields];
}

/**
 * Counts the trailing arguments that a Python function receives as keyword arguments: the object of named
 * inputs, and a table row directly before it.
 */
export function countNamedArguments(inputFlags: readonly InputFlag[]): number {
  const inputs = inputFlags.map(({ text, isShared, morePatterns }) => {
    const [name, value] = splitNameAndValue(text, isShared, morePatterns !== undefined);
    return { name, isRows: !isShared && morePatterns === undefined && isRowSource(value.trim()) };
  });
  const hasNames = inputs.some(({ name }) => name !== undefined);
  const endsWithRow = inputs.findLast(({ name }) => name === undefined)?.isRows === true;
  return Number(hasNames) + Number(endsWithRow);
}

/** Returns the tables and lists from which inputs are read, as absolute paths. */
export function inputFiles(inputFlags: readonly InputFlag[]): string[] {
  return inputFlags.flatMap(({ text, isShared, morePatterns }) => {
    const value = splitNameAndValue(text, isShared, morePatterns !== undefined)[1].trim();
    if (morePatterns !== undefined || !(value.startsWith("@") || (!isShared && isRowSource(value))))
      return [];
    // A fragment selects a sheet or the rows of a file. A pipe, as from `<(…)`, cannot be read again.
    const names = [
      value.replace(/^@/, ""),
      value.replace(/^@|(?:#[^#]*?)?#all-rows$|#[^#]*$/g, ""),
    ].map((name) => resolve(name));
    return names.find((path) => !/^\/(?:dev|proc)\//.test(path) && statNow(path)?.isFile()) ?? [];
  });
}

/** Splits `name=value`, unless the whole text names an existing file, such as `rate=1.nii`. */
function splitNameAndValue(
  text: string,
  isShared: boolean,
  isPattern: boolean,
): [string | undefined, string] {
  const [, name, value = text] = /^\s*([A-Za-z_$][\w$]*)\s*=([\s\S]*)$/.exec(text) ?? [];
  if (name === undefined || isShared) return [name, value];
  const isFile = isPattern ? matchesFile(text) : existingNames(text) !== undefined;
  return isFile ? [undefined, text] : [name, value];
}

/** Splits the output of `"$(ls …)"` into lines. Returns undefined unless all are existing files. */
function existingNames(text: string): string[] | undefined {
  const lines = text.trim().split(/\r?\n/);
  return lines.every((line) => existsSync(line)) ? lines : undefined;
}

function rejectUnknownTypes(typedNames: readonly string[], knownNames: ReadonlySet<string>): void {
  const unknown = typedNames.find((name) => !knownNames.has(name));
  if (unknown === undefined) return;
  const names = [...knownNames].join(", ") || "none";
  throw new MapUsageError(
    `--type ${unknown}: no input or column has that name; available: ${names}`,
  );
}

/** Zips or combines the lists into columns with one value per call. @throws MapUsageError */
function combineLists(
  inputs: readonly { readonly text: string; readonly list: List }[],
  isGrid = false,
): readonly List[] {
  const lists = inputs.map(({ list }) => list);
  const combinations = lists.reduce((count, { length }) => count * length, 1);
  if (isGrid && combinations > commandLimits.gridCalls) {
    throw new MapUsageError(
      `--grid would make ${combinations} calls, more than ${commandLimits.gridCalls}: give fewer values`,
    );
  }
  const [first, second, ...others] = lists;
  if (first === undefined || second === undefined) return lists;
  if (isGrid) return grid(first, second, ...others).columns;
  if (lists.every(({ length }) => length === first.length)) return lists;
  const { inputChars } = commandLimits;
  const lengths = inputs.map(({ text, list }) => {
    const shortText = shortenMiddle(text, inputChars);
    return `--input ${shortText.replaceAll("\n", " ")} has ${list.length}`;
  });
  throw new MapUsageError(
    `a call gets one value of each input, but ${lengths.join(", ")}: give as many of each, or add ` +
      `--grid for a call with each of the ${combinations} combinations; --share gives one value to all`,
  );
}

/**
 * Parses an `--input` into one value per call. Examples: `0:21`, `0:1:0.25`, `a, b, c`, `[1,2]`,
 * `values.json`, `participants.tsv`, `@lines.txt`.
 */
function readList(text: string, rules: RowRules): List {
  const names = /[,\n]/.test(text) ? existingNames(text) : undefined;
  if (names !== undefined && !(names.length === 1 && isDataFile(text))) {
    return convertWords(names, rules);
  }
  const range = text.replaceAll(/\s*:\s*/g, ":");
  if (/^[-+.:\deE]*:[-+.:\deE]*$/.test(range) && /\d/.test(range)) return readRange(range, rules);
  if (text.startsWith("[") && !existsSync(text))
    return requireJsonList(parseJson(text, rules), text, rules);
  const isOneFile = names !== undefined || !/[,\n]/.test(text);
  if (isOneFile && isJsonFile(text)) {
    return requireJsonList(parseJson(readInputFile(text, rules.warn), rules, text), text, rules);
  }
  if (text.startsWith("@")) return convertWords(readLines(text, rules), rules);
  if (isRowSource(text)) return readRows(text, rules);
  if (text === "") {
    throw new MapUsageError('an --input is empty; if an empty text is meant, write [""]');
  }
  // Split at newlines too, for "$(ls)". Ignore a trailing comma.
  const words = text.replace(/,$/, "").split(/\s*,\s*|\n/);
  const hint = words.length === 1 ? singleValueHint(text) : undefined;
  if (hint !== undefined) rules.warn(`--input ${text} makes one call, with that ${hint}`);
  else if (isArrayIndices(text)) rules.warn(arrayIndicesText(text, words));
  return convertWords(
    words.map((word) => word.trim()),
    rules,
  );
}

/** Recognizes sbatch's array syntax: `1-3,7`, `0-20:2`, `1-99%4`. A range must ascend, unlike `2024-01`. */
function isArrayIndices(text: string): boolean {
  const parts = text
    .replace(/%\d+$/, "")
    .replace(/,$/, "")
    .split(/\s*,\s*/);
  const ranges = parts.map((part) => /^(\d+)(?:-(\d+)(?::\d+)?)?$/.exec(part));
  const isAscending = (range: RegExpExecArray | null) => Number(range?.[1]) < Number(range?.[2]);
  return !ranges.includes(null) && ranges.some(isAscending);
}

function arrayIndicesText(text: string, words: readonly string[]): string {
  const [range = "", first, last, step] = /(\d+)-(\d+)(:\d+)?/.exec(text) ?? [];
  return (
    `--input ${text} makes ${pluralize(words.length, "call")}, with ranges as text: sbatch's form is not ` +
    `read. The numbers ${range} are written ${first}:${Number(last) + 1}${step ?? ""}; others can be ` +
    `listed, as in 1,2,3,7. If texts are meant, write them as JSON: '["${words[0]}", …]'`
  );
}

/** Returns a hint if a single value was probably meant as a list. */
function singleValueHint(text: string): string | undefined {
  const [, first, last] = /^(\d+)\s*(?:-|\.\.)\s*(\d+)$/.exec(text) ?? [];
  if (Number(first) < Number(last)) {
    return `text; for the numbers from ${first} to ${last} write ${first}:${Number(last) + 1}`;
  }
  if (!existsSync(text)) {
    return /[*?]/.test(text) ? `text; --files '${text}' gives the files that match` : undefined;
  }
  if (/\.(?:txt|lst|list)$/i.test(text)) return `name; @${text} gives its lines`;
  const advice = adviceForRows(text);
  return advice && `name; ${advice}, and --files passes the name without this warning`;
}

function readLines(text: string, { warn }: ValueRules): string[] {
  const path = text.slice(1);
  const lines: string[] = [];
  for (const [line] of readInputFile(text, warn).matchAll(/[^\r\n]+/g)) {
    if (line.trim() !== "") lines.push(line.trim());
    if (lines.length > commandLimits.listValues) throw tooManyError(`${path} has`, "lines");
  }
  if (lines.length === 0) throw new MapUsageError(`${path} is empty: there are no inputs`);
  if (isTable(text) && /[\t;,]/.test(lines[0] as string)) {
    warn(`each line of ${path} is one text; without @ it is a table: --input ${path}`);
  }
  return lines;
}

const tooManyError = (label: string, what: string): MapUsageError =>
  new MapUsageError(
    `${label} more than ${commandLimits.listValues} ${what}: split it into several maps, or let one ` +
      "call do more",
  );

const isJsonFile = (text: string): boolean => /.\.json$/i.test(text);
const isDataFile = (text: string): boolean => isTable(text) || isJsonFile(text);

/** Expands `first:end:step`. Counts in scaled integers, because adding fractions accumulates errors. */
function readRange(text: string, rules: ValueRules): List {
  const words = text.split(":");
  if (words.length > 3 || !words.every((word) => /^-?(?:\d+(?:\.\d*)?|\.\d+)$/.test(word))) {
    const [, first, last, step] = /^(\d+)-(\d+):(\d+)$/.exec(text) ?? [];
    const example = step ? `${first}:${Number(last) + 1}:${step} for sbatch's form` : "0:1:0.25";
    throw new MapUsageError(
      `--input ${text} is not a valid range: give first:end or first:end:step, as in ` +
        `${example}, or a list if it is a text: ["${text}"]`,
    );
  }
  const decimalPlaces = Math.max(...words.map((word) => word.split(".")[1]?.length ?? 0));
  const toInteger = (word: string) => Math.round(Number(word) * 10 ** decimalPlaces);
  const [start, stop, stepSize] = [...words.map(toInteger), 10 ** decimalPlaces] as [
    number,
    number,
    number,
  ];
  if (![start, stop].every(Number.isSafeInteger)) {
    throw new MapUsageError(`--input ${text} has too many digits for a range: list the values`);
  }
  const count = stepSize === 0 ? Infinity : Math.ceil((stop - start) / stepSize);
  if (count > commandLimits.listValues) throw tooManyError(`--input ${text} has`, "numbers");
  const numbers = range(start, stop, stepSize).map((each) => each / 10 ** decimalPlaces);
  const paddedBound = words.slice(0, 2).find((word) => /^0\d+$/.test(word));
  const values = zeroPad(numbers, paddedBound, rules);
  // As in numpy.arange, one float among start, end and step makes all values floats.
  const type = rules.typeOf(rules.name) ?? "number";
  const areFloats = rules.isPython && type === "number" && text.includes(".");
  return areFloats ? values.map((value) => asFloat(value as number)) : values;
}

/** @param paddedBound - an end of the range that was written with leading zeros, as `008` */
function zeroPad(
  numbers: readonly number[],
  paddedBound: string | undefined,
  rules: ValueRules,
): List {
  const { name, keepAsText } = rules;
  const type = rules.typeOf(name);
  const texts = () =>
    numbers.map((n) => String(n).padStart(n < 0 ? 0 : (paddedBound?.length ?? 0), "0"));
  if (keepAsText) return paddedBound === undefined ? numbers : texts();
  if (type !== undefined) return convertWords(texts(), rules);
  if (paddedBound !== undefined) {
    rules.warn(
      `${paddedBound} is read as the number ${Number(paddedBound)}; --type ${name}=text keeps the zeros`,
    );
  }
  return numbers;
}

function requireJsonList(list: unknown, location: string, rules: ValueRules): List {
  if (Array.isArray(list)) return convertJsonList(list, rules);
  throw new MapUsageError(
    `--input ${location} is not a list: use --share to pass one value to all calls`,
  );
}

/** Parses a `--share` value: JSON, text, or the content of a file. */
function readShared(text: string, rules: ValueRules): unknown {
  const word = text.trim();
  const hasDeclaredType = rules.typeOf(rules.name) !== undefined;
  if (hasDeclaredType) return rules.keepAsText ? text : convertWords([word], rules)[0];
  if (isJsonFile(word) && !word.includes(",")) {
    return convertJsonValue(parseJson(readInputFile(word, rules.warn), rules, word), rules);
  }
  if (word.startsWith("@")) return readInputFile(word, rules.warn);
  if (word === "null" && rules.keepAsText) return text;
  if (/^[[{"]|^(?:true|false|null)$/.test(word))
    return convertJsonValue(parseJson(word, rules), rules);
  const [value] = convertWords([word], rules);
  return typeof value === "number" || isWholeFloat(value) ? value : text;
}
