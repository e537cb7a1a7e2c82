// Opens the table of a run, and collects warnings about its content.
import { shellQuote } from "@acme/runtime/text";
import { resultLimits } from "../limits.js";
import { warningsOf } from "../records/run-description.js";
import type { CallState, RunState } from "../state/run-state.js";
import { readInputFields } from "./input-columns.js";
import { TableRows } from "./table-rows.js";

export interface OpenTable {
  readonly state: RunState;
  readonly table: TableRows;
  readonly warnings: readonly string[];
  /** Those of `warnings` that are not about the columns of results. */
  readonly runWarnings: readonly string[];
}

/** @param calls - the calls to include, by default all; pass them if the caller already has them in memory */
export async function openTable(state: RunState, calls?: readonly CallState[]): Promise<OpenTable> {
  const { storedRun } = state;
  const inputs = await readInputFields(storedRun, state.count);
  const table = await TableRows.survey(state, inputs ?? (() => []), calls);
  const runWarnings = [...warningsOf(storedRun.run), ...(inputs ? [] : [noInputsWarning])];
  const warnings = [
    ...runWarnings,
    ...(table.hasTooMany ? [tooManyFieldsWarning] : []),
    ...(table.unshown.length > 0 ? [omittedColumnsText(table.unshown)] : []),
    ...(table.partlyShown.length > 0
      ? [omittedColumnsText(table.partlyShown, " for some calls")]
      : []),
    ...(table.resultColumns.length === 0 ? table.frames.slice(0, 1).map(onlyFramesText) : []),
  ];
  return { state, table, warnings, runWarnings };
}

function omittedColumnsText(names: readonly string[], qualifier = ""): string {
  const ellipsis = names.length > resultLimits.columnsShown ? ", …" : "";
  const nameList = names.slice(0, resultLimits.columnsShown).join(", ") + ellipsis;
  const reason = "it shows only single numbers, texts and times; the results are complete";
  return `the table leaves out ${nameList}${qualifier}: ${reason}`;
}

const onlyFramesText = (name: string): string =>
  `the table has one row per call, and no data frames: table(${JSON.stringify(name)}) in Python, or ` +
  `--frame ${shellQuote(name)} in the shell, gives their rows`;

const noInputsWarning =
  "the table has no inputs: those of a generator are recorded when the run ends, and very large ones " +
  "when this version starts the map";

const tooManyFieldsWarning = `the table has only the first ${resultLimits.fields} fields of inputs or results`;
