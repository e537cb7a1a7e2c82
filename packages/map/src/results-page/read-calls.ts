// `readPageCalls` reads the table of calls for a run's HTML report. It adds what the run's own table lacks: the
// cause of each error and, for a scikit-learn run, the fold and candidate of each call.
import { join } from "node:path";
import type { PageColumn, Search } from "@acme/protocol/dashboard";
import { type CallState, errorFilePath, isLink, type OpenTable, type StoredRun } from "@acme/runs";
import { orElse } from "@acme/runtime/values";
import { causeText, tracebackErrors } from "../report/error-causes.js";
import { readJson } from "../status/records.js";
import { areFits, type Fits, readFits, tracebackColumns } from "./fits.js";
import { PageTable, readPageTable } from "./page-table.js";
import { type SearchRecord, summarizeSearch } from "./search.js";

export interface PageCalls {
  readonly table: PageTable;
  /** What led to the error of each row. */
  readonly innerErrors: readonly (string | null)[];
  /** The tracebacks of the fits that scikit-learn has scored although they failed, by row. */
  readonly tracebacks: Fits["tracebacks"];
  readonly search: Search | undefined;
}

export async function readPageCalls(
  openedTable: OpenTable,
  calls: readonly CallState[],
): Promise<PageCalls> {
  const { state, table: sources } = openedTable;
  const { storedRun } = state;
  const hasFits = areFits(storedRun.run.function, sources);
  const stored = await readPageTable(openedTable, hasFits ? tracebackColumns(sources) : []);
  const record = hasFits ? readSearchRecord(storedRun) : undefined;
  const fits: Fits = hasFits
    ? readFits(stored, sources, record?.folds)
    : { table: stored, tracebacks: new Map(), search: undefined };
  const { table, tracebacks } = fits;
  const causes = calls.map((call, row) => {
    const traceback = tracebacks.get(row);
    return (traceback ? tracebackErrors(traceback).cause : readCause(storedRun, call)) ?? null;
  });
  const column: PageColumn = {
    name: table.freeName("cause"),
    role: "fixed",
    detail: "cause",
    values: causes,
  };
  return {
    table: causes.some(Boolean) ? new PageTable([...table.columns, column], table.notes) : table,
    innerErrors: causes,
    tracebacks,
    search: summarizeSearch(fits, record),
  };
}

/** The number of digits of the inputs' hash that `_joblib/_search.py` puts into the name of a search's record. */
const hashDigits = 16;

function readSearchRecord({ paths, run }: StoredRun): SearchRecord | undefined {
  const file = `search-${run.inputs.sha256?.slice(0, hashDigits)}.json`;
  return orElse(() => readJson<SearchRecord>(join(paths.folder, ".acme", file)), undefined);
}

/** Returns the cause of a call's error. If the journal lacks it, it is taken from the error file. */
function readCause({ paths }: StoredRun, { id, failure }: CallState): string | undefined {
  if (failure === undefined || failure.cause !== undefined) return failure?.cause;
  const path = errorFilePath(paths, id);
  const stored = orElse(() => (isLink(path) ? undefined : readJson<Error>(path)), undefined);
  const isSame = stored && `${stored.name}: ${stored.message}` === failure.error;
  return isSame ? causeText(stored) : undefined;
}
