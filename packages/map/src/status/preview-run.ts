// Describes a run together with its first results, for the summary of `acme results`. Unlike a whole table,
// this reads only the results that it shows.
import { findRun, folderOf, NoResultError, openTable, RunState, type WhichRun } from "@acme/runs";
import { describeCalls, type RunDescription } from "./describe-run.js";
import { previewLimits } from "./limits.js";

/** @internal The description of a run, and the table of its first finished calls. */
export interface RunPreview {
  readonly run: RunDescription;
  readonly columns: readonly string[];
  readonly inputColumns: readonly string[];
  readonly resultColumns: readonly string[];
  readonly rows: readonly Readonly<Record<string, unknown>>[];
}

/** @internal @throws NoRunError if there is no run */
export async function previewRun(folder: string, which: WhichRun): Promise<RunPreview> {
  const state = await RunState.load(await findRun(folderOf(folder), which));
  const calls = await state.calls();
  const run = await describeCalls(state, calls);
  const previewedCalls = calls
    .filter(({ result }) => result && result.written.bytes <= previewLimits.resultBytes)
    .slice(0, previewLimits.rows);
  const { table } = await openTable(state, previewedCalls);
  const { columns, inputColumns, resultColumns } = table;
  const toRow = (cells: unknown[]) =>
    Object.fromEntries(columns.map((name, at) => [name, cells[at]]));
  const rows: Record<string, unknown>[] = [];
  try {
    for await (const batch of table.read()) rows.push(...batch.map(toRow));
  } catch (error) {
    // A live run may move its files meanwhile. The summary is still useful without rows.
    if (!(error instanceof NoResultError)) throw error;
  }
  return { run, columns, inputColumns, resultColumns, rows };
}
