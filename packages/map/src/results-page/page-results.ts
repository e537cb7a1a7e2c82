// Assembles the parts of the HTML report that show results beyond its table, with notes on what they leave out.

import { firstOf } from "@acme/changes";
import type { ResultsPage } from "@acme/protocol/dashboard";
import { type CallState, type OpenTable, resultLimits } from "@acme/runs";
import { readCallResults } from "./call-results.js";
import { reportLimits } from "./limits.js";
import { PageFrames } from "./page-frames.js";
import type { PageTable } from "./page-table.js";
import { resultReader } from "./returned-fields.js";

interface PageRows {
  readonly table: PageTable;
  readonly calls: readonly CallState[];
  /** The positions of the report's calls, most important first. */
  readonly keptRows: readonly number[];
  /** The name of the column with the calls' numbers. */
  readonly numberName: string;
  readonly hasJavaScript: boolean;
}

type PageResults = Pick<
  ResultsPage,
  "previews" | "returned" | "otherFields" | "frames" | "unsearched" | "reader"
>;

export async function readPageResults(
  openedTable: OpenTable,
  { table, calls, keptRows, numberName, hasJavaScript }: PageRows,
): Promise<{ readonly results: PageResults; readonly notes: string[] }> {
  const { withoutCell, resultColumns, inputColumns, isFromPython } = openedTable.table;
  const isPickled = calls.some(({ result }) => result?.written.file.endsWith(".pickle"));
  const language = hasJavaScript && !isFromPython && !isPickled ? "javascript" : "python";
  const status = table.standardColumn("status");
  const doneRows = keptRows.filter((row) => status[row] === "done");
  const collector = new PageFrames(() => {
    const rowBytes = keptRows.reduce((sum, row) => sum + table.bytesAt(row), 0);
    return Math.max(0, Math.min(reportLimits.framesBytes, reportLimits.tableBytes - rowBytes));
  });
  const { previews, returned, searched } = await readCallResults(openedTable, doneRows, {
    language,
    frames: collector,
  });
  const doneCalls = doneRows.toSorted((a, b) => a - b).map((row) => (calls[row] as CallState).id);
  const inputs = inputColumns.filter((name) => table.columns.some((one) => one.name === name));
  const frames = collector.finish(doneCalls, numberName, inputs);
  const results = {
    previews,
    returned,
    otherFields: [...withoutCell, ...resultColumns.slice(reportLimits.columns)],
    frames,
    unsearched: frames.length === 0 ? [] : doneCalls.filter((call) => !searched.has(call)),
    reader: resultReader(openedTable.state.storedRun, language),
  };
  return { results, notes: notesOn(results, doneCalls.length) };
}

function notesOn(
  { previews, returned, otherFields, frames }: PageResults,
  doneCount: number,
): string[] {
  const shownNames = new Set([...previews, ...frames].map(({ name }) => name));
  // Unlike the table's names, those of described fields tell apart the members of lists and named tuples.
  const described = Object.values(returned).flatMap((fields) => fields.filter(({ type }) => type));
  const readCount = Object.keys(returned).length;
  const names = readCount === 0 ? otherFields : described.map(({ name }) => name);
  const unshown = [...new Set(names)].filter((name) => !shownNames.has(name));
  const megabytes = Math.round(reportLimits.resultBytes / 1e6);
  const isCut = readCount < doneCount;
  return [
    unshown.length > 0 &&
      `No table or picture shows ${firstOf(unshown, ", ", resultLimits.columnsShown)}. ` +
        "Choose a call to see how to read them.",
    isCut && previews.length > 0 && `Arrays are shown for ${readCount} of the calls.`,
    isCut && readCount === 0 && `Results of over ${megabytes} MB have no preview.`,
  ].filter((note) => note !== false);
}
