// In a scikit-learn cross-validation or search, each call fits a model on one fold. `areFits` recognizes such a run,
// and `readFits` adapts its table for the HTML report. It numbers the folds and candidates, and marks a fit as
// failed if scikit-learn has caught its error and returned a score instead.
import type { Cell, PageColumn } from "@acme/protocol/dashboard";
import type { OpenTable } from "@acme/runs";
import { shortenMiddle } from "@acme/runtime/text";
import { getOrInsert } from "@acme/runtime/values";
import { tracebackErrors } from "../report/error-causes.js";
import { reportLimits } from "./limits.js";
import { PageTable } from "./page-table.js";

/** The fields of the arguments and results that the columns show. */
export type Sources = Pick<OpenTable["table"], "inputSources" | "resultSources">;

export interface Fits {
  readonly table: PageTable;
  /** The tracebacks of the failed fits, by row. */
  readonly tracebacks: ReadonlyMap<number, string>;
  readonly search: SearchColumns | undefined;
}

/** The calls of a search are ordered by candidate, and then by fold. */
export interface SearchColumns {
  readonly folds: number;
  readonly candidateColumn: string;
  readonly parameters: readonly PageColumn[];
  /** `metric` is undefined if the scorer returns one number. */
  readonly scores: readonly (PageColumn & { readonly metric: string | undefined })[];
}

/** Our joblib backend wraps the result of a call that ran out of memory. The result itself is under this field. */
const markedValue = "(value)";
const unmarked = (path: readonly string[]) => (path[0] === markedValue ? path.slice(1) : path);

const fitArguments = ["estimator", "scorer", "train", "test", "error_score"];

/** Whether the run maps scikit-learn's own function for fitting and scoring one fold. */
export const areFits = (functionName: string, { inputSources }: Sources): boolean =>
  functionName === "fit_and_score" &&
  fitArguments.every((name) => inputSources.some(({ path }) => path[0] === name));

export const tracebackColumns = ({ resultSources }: Sources): string[] =>
  resultSources.filter(({ path }) => unmarked(path)[0] === "fit_error").map(({ name }) => name);

/** @param recordedFolds - the number of folds, if the backend has recorded a search */
export function readFits(stored: PageTable, sources: Sources, recordedFolds?: number): Fits {
  const inputsOf = (argument: string) =>
    stored.columns.filter(({ name }) =>
      sources.inputSources.some((one) => one.name === name && one.path[0] === argument),
    );
  const [train, test] = [inputsOf("train"), inputsOf("test")];
  const splits = numberRows(stored, [...train, ...test]);
  // Of scikit-learn's callers, only a search sets `return_n_test_samples`.
  const isSearch = inputsOf("return_n_test_samples")[0]?.values[0] === "True";
  const folds = recordedFolds ?? (isSearch ? periodOf(splits) : undefined);
  const fold = folds ? splits.map((_, row) => row % folds) : numberRows(stored, test);
  const candidateColumn = stored.freeName("candidate");
  const results = mergeResults(stored, sources);
  const fitErrors = results.find(({ path }) => path[0] === "fit_error")?.values ?? [];
  const tracebacks = new Map(fitErrors.flatMap((text, row) => (text ? [[row, `${text}`]] : [])));
  const [calls, ...others] = stored.columns.filter(({ role }) => role === "fixed");
  const candidates = folds && splits.map((_, row) => Math.floor(row / folds));
  const columns: PageColumn[] = [
    calls as PageColumn,
    ...stored.columns.filter((one) => one.role === "input" && ![...train, ...test].includes(one)),
    ...(folds ? [] : trainingSizes(stored, train, test)),
    { name: stored.freeName("fold"), role: "input", values: fold },
    ...results
      .filter(({ path }) => path[0] !== "fit_error")
      .map(({ path, ...column }): PageColumn => column),
    ...others.map((column) => withFailedFits(column, tracebacks)),
    ...(candidates ? [{ name: candidateColumn, role: "fixed", values: candidates } as const] : []),
  ];
  // A candidate without parameters has a column for its empty dict.
  const parameters = inputsOf("parameters").filter(({ values }) =>
    values.some((cell) => cell !== null && cell !== "{}"),
  );
  return {
    table: new PageTable(columns, stored.notes),
    tracebacks,
    search: folds ? { folds, candidateColumn, parameters, scores: testScores(results) } : undefined,
  };
}

/** Numbers the distinct combinations of values in the order in which they first occur. */
function numberRows(table: PageTable, columns: readonly PageColumn[]): number[] {
  const numbers = new Map<string, number>();
  return Array.from({ length: table.count }, (_, row) =>
    getOrInsert(numbers, JSON.stringify(columns.map((one) => one.values[row])), () => numbers.size),
  );
}

/** Returns the number of folds, as 3 for the splits 0 1 2 0 1 2. Undefined unless the splits repeat in order. */
function periodOf(splits: readonly number[]): number | undefined {
  const period = new Set(splits).size;
  const repeats = splits.every((split, row) => split === row % period);
  return repeats && splits.length % period === 0 ? period : undefined;
}

/**
 * Returns the columns that distinguish the training sets of one fold, of which a learning curve has several: none
 * if there is only one, their sizes if those differ, and otherwise their full labels.
 */
function trainingSizes(
  table: PageTable,
  train: readonly PageColumn[],
  test: readonly PageColumn[],
): readonly PageColumn[] {
  const distinct = (more: readonly PageColumn[]) =>
    new Set(numberRows(table, [...test, ...more])).size;
  const sizes = train.map((column) => ({
    ...column,
    values: column.values.map((cell) => {
      const size = /^ndarray \((\d+),\)/.exec(`${cell}`)?.[1];
      return size === undefined ? cell : Number(size);
    }),
  }));
  return [[], sizes].find((one) => distinct(one) === distinct(train)) ?? train;
}

type ResultColumn = PageColumn & { readonly path: readonly string[] };

/** Puts the results of calls that have lacked memory into the same columns as the others. */
function mergeResults(table: PageTable, { resultSources }: Sources): ResultColumn[] {
  const merged = new Map<string, ResultColumn>();
  for (const source of resultSources) {
    const column = table.columns.find(({ name }) => name === source.name);
    if (column === undefined || source.path[0] === "(out of memory)") continue;
    const path = unmarked(source.path);
    const earlier = merged.get(JSON.stringify(path));
    const name = column.name.replace(`${markedValue}.`, "");
    const values = column.values.map((cell, row) => cell ?? earlier?.values[row] ?? null);
    merged.set(JSON.stringify(path), { ...column, name, path, values });
  }
  return [...merged.values()];
}

function testScores(results: readonly ResultColumn[]): SearchColumns["scores"] {
  const scores = results.filter(({ path }) => path[0] === "test_scores");
  const single = scores.find(({ path }) => path.length === 1);
  const named = scores.filter((one) => one !== single);
  // If a function returns several scores, a failed fit has one number for them all.
  return (named.length > 0 ? named : scores).map(({ path, values, ...column }) => ({
    ...column,
    metric: path[1],
    values: values.map((cell, row) => cell ?? single?.values[row] ?? null),
  }));
}

function withFailedFits(column: PageColumn, tracebacks: Fits["tracebacks"]): PageColumn {
  if (column.name !== "status" && column.name !== "error") return column;
  const values = column.values.map((cell, row): Cell => {
    const traceback = tracebacks.get(row);
    if (traceback === undefined) return cell;
    if (column.name === "status") return "failed";
    // Other errors are named without their module too.
    const error = tracebackErrors(traceback).error.replace(/^(?:\w+\.)+(?=\w+(?::|$))/, "");
    return shortenMiddle(error, reportLimits.errorChars);
  });
  return { ...column, values };
}
