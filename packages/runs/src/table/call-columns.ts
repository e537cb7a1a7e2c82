// The columns that describe a call rather than its inputs or result: their names, and their cells.
import { ownName } from "../container/fields.js";
import { callSeed, callSeed31 } from "../records/call-seed.js";
import type { RunFile } from "../records/run-file.js";
import type { CallState } from "../state/run-state.js";
import type { ResultRow } from "./row-types.js";

/** The first column of every table. Inputs and results follow, then `statusColumns` and `detailColumns`. */
export const callColumn = "call";
const requiredColumns = ["status", "error", "seconds", "host"] as const;
export const statusColumns = [...requiredColumns, "cpu_seconds", "peak_bytes"] as const;
/** The last columns. If an input or result has one of these names, it keeps it, and this column gets a prefix. */
export const detailColumns = ["position", "seed", "seed31", "warnings"] as const;

/** Names the detail columns of a table that has the given other columns. */
export function detailNames(otherNames: readonly string[]): string[] {
  const usedNames = new Set(otherNames);
  return detailColumns.map((name) => ownName(name, usedNames));
}

/** Whether a header is that of a results table, even if another program has added or reordered columns. */
export const isResultsTable = (header: readonly string[]): boolean =>
  [callColumn, ...requiredColumns].every((name) => header.includes(name));

/**
 * Returns the names that the columns of a table have as the inputs of another map. A results table's detail
 * columns get a prefix, since its `seed` would silently fill `{seed}` or replace a parameter's default.
 */
export function namesAsInputs(header: readonly string[]): readonly string[] {
  const from = header.indexOf("peak_bytes") + 1;
  const hasDetails = detailColumns.every((name, k) => {
    const found = header[from + k] ?? "";
    return found === name || found.startsWith(`acme_${name}`);
  });
  if (!hasDetails || !isResultsTable(header)) return header;
  const usedNames = new Set(header);
  return header.map((name, k) =>
    name === detailColumns[k - from] ? ownName(name, usedNames) : name,
  );
}

const toSeconds = (ms: number | undefined): number | null =>
  ms === undefined ? null : Math.round(ms * 1e3) / 1e6;

/** Returns the categories of warnings in a journal entry, which may have been edited. */
export const parseCategories = (warned: unknown): string[] =>
  Array.isArray(warned) ? warned.map(String) : [];

/** Returns the cells of `statusColumns` and `detailColumns`. */
export function callCells(
  run: RunFile,
  { id, at, result, failure }: CallState,
  status: ResultRow["status"],
  error: string | null,
): unknown[] {
  const { ms, host, cpuMs, peakBytes, warned } =
    (status === "missing" ? undefined : (result?.entry ?? failure)) ?? {};
  return [
    status,
    error,
    toSeconds(ms),
    host || null,
    toSeconds(cpuMs),
    peakBytes ?? null,
    at,
    callSeed(run, id, result),
    callSeed31(run, id, result),
    parseCategories(warned).join(", ") || null,
  ];
}
