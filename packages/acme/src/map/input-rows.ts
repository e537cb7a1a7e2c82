// Reads the forms of `--input` that produce one call per row: tables, workbook sheets and JSON Lines. Other
// table-like files are passed to calls by name; for those, it advises the user how to get their rows.
import { existsSync } from "node:fs";
import type { ValueType } from "@acme/config";
import { usesColumn } from "@acme/map";
import { namesAsInputs } from "@acme/runs";
import { type ReadTableOptions, readInputTable } from "@acme/tables";
import { MapUsageError } from "../errors.js";
import { commandLimits } from "../limits.js";
import { readInputFile, toReadError } from "./input-files.js";
import { convertJsonList, parseJson, type ValueRules } from "./input-values.js";

/** How the rows of one input are read. */
export interface RowRules extends ValueRules {
  /** The types from `--type`, keyed by input name, input position or column name. */
  readonly types?: Readonly<Record<string, ValueType>> | undefined;
  /** The function or program that gets the rows; without it, all columns count as used. */
  readonly fn?: object | undefined;
}

export const isTable = (text: string): boolean => /.\.(?:tsv|csv|xlsx)$/i.test(text);

/** Says that no line of a table is a total or a comment. */
const allRowsSuffix = /#all-rows$/;

const jsonLinesPattern = /^(.+\.(?:jsonl|ndjson))#rows$/i;

/** Whether the text has the form `book.xlsx#Sheet` or `rows.jsonl#rows` and is not itself a file name. */
function hasRowsFragment(text: string): boolean {
  const [, file, fragment = ""] =
    /^(.+?\.xls[xm])#(.*)$/i.exec(text) ?? jsonLinesPattern.exec(text) ?? [];
  if (file === undefined || existsSync(text)) return false;
  // A comma separates the values of a list, but names of files and sheets may have one too.
  return !text.includes(",") || (existsSync(file) && !/\.xls[xm]/i.test(fragment));
}

/** Whether this value of `--input` stands for rows. */
export function isRowSource(source: string): boolean {
  const text = source.replace(allRowsSuffix, "");
  if (text.startsWith("@")) return false;
  return hasRowsFragment(text) || (isTable(text) && (!/[,\n]/.test(text) || existsSync(text)));
}

/** @throws MapUsageError */
export function readRows(text: string, rules: RowRules): readonly unknown[] {
  const [, file] = jsonLinesPattern.exec(text) ?? [];
  return file === undefined ? tableRows(text, rules) : jsonRows(file, rules);
}

function tableRows(path: string, rules: RowRules): readonly object[] {
  const { keepAsText, isPython = false, types, fn, name, onAmbiguity } = rules;
  const input = /^\d+$/.test(name) ? Number(name) : name;
  let rows: readonly object[];
  try {
    const options: ReadTableOptions = {
      texts: keepAsText,
      types: keepAsText ? undefined : types,
      usesColumn: fn && ((column) => usesColumn(fn, input, column)),
      onWarning: rules.warn,
      advice: "shell",
    };
    rows = readInputTable(path, options, { isPython, onAmbiguity });
  } catch (error) {
    throw toReadError(error, path, `; if the name itself is the input, write ["${path}"]`);
  }
  const [firstRow] = rows;
  if (firstRow === undefined) {
    throw new MapUsageError(`${path} has a header but no rows`);
  }
  // Looking up a column registers it as a valid name for `--type`.
  for (const column of Object.keys(firstRow)) rules.typeOf(column);
  return rows;
}

/** Reads a JSON Lines file. Each line is converted like an entry of a JSON list. */
function jsonRows(file: string, rules: ValueRules): readonly unknown[] {
  const entries: unknown[] = [];
  let lineNumber = 0;
  for (const [, json = ""] of readInputFile(file, rules.warn).matchAll(
    /([^\r\n]*)(?:\r\n?|\n|$)/g,
  )) {
    lineNumber += 1;
    if (json.trim() !== "") entries.push(asInput(parseJson(json, rules, file, lineNumber)));
    if (entries.length > commandLimits.listValues) {
      throw new MapUsageError(
        `${file} has more than ${commandLimits.listValues} rows: split it into several maps`,
      );
    }
  }
  if (entries.length === 0) throw new MapUsageError(`${file} is empty: there are no inputs`);
  return convertJsonList(entries, rules);
}

/** Renames the fields of a row of `acme results --table jsonl` as those of its CSV are. */
function asInput(row: unknown): unknown {
  if (typeof row !== "object" || row === null || !("peak_bytes" in row)) return row;
  const values = Object.values(row);
  return Object.fromEntries(namesAsInputs(Object.keys(row)).map((name, k) => [name, values[k]]));
}

/** Returns advice on how to read the rows of a table-like file, or undefined for other files. */
export function adviceForRows(file: string): string | undefined {
  if (/\.(?:jsonl|ndjson)$/i.test(file)) return `${file}#rows gives its rows`;
  if (/\.xlsm$/i.test(file)) return `${file}#SHEET gives the rows of the sheet with that name`;
  if (/\.(?:csv|tsv|jsonl?|ndjson)\.(?:gz|bz2|xz|zst|zip)$/i.test(file)) {
    return "unpack it for its rows";
  }
  const isOtherTable = /\.(?:xls|xlsb|f?ods|numbers|parquet|feather)$/i.test(file);
  return isOtherTable ? "save it as .xlsx or CSV for its rows" : undefined;
}
