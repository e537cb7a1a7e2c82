// Describes what Python needs, beside the rows of a table, to arrange a run's results by its inputs.

import { sizeOf } from "@acme/runtime/values";
import { decodeValue } from "@acme/serialize";
import { readFrames } from "../files/frame-files.js";
import type { OpenTable } from "./open-table.js";
import type { ColumnSource } from "./table-rows.js";

export interface PythonLayout {
  readonly inputs: readonly (ColumnSource & { readonly isShared: boolean })[];
  readonly results: readonly ColumnSource[];
  /** Null without `resultShape`. */
  readonly stacked: StackedOutput | null;
  /** The warnings that concern the run, and not only the cells of its table. */
  readonly warnings: readonly string[];
}

/** The first output of one call, as `resultShape`, `resultDims` and `units` describe it. */
interface StackedOutput {
  /** An axis whose length varies has that of the longest result. */
  readonly shape: readonly number[];
  readonly varyingAxis: number | null;
  readonly dims: readonly string[];
  readonly units: string | null;
}

export async function buildPythonLayout(openedTable: OpenTable): Promise<PythonLayout> {
  const { table, runWarnings } = openedTable;
  return {
    inputs: table.inputSources.map((one) => ({ ...one, isShared: table.isShared(one.path) })),
    results: table.resultSources,
    stacked: await describeStackedOutput(openedTable),
    warnings: runWarnings,
  };
}

async function describeStackedOutput({ state, table }: OpenTable): Promise<StackedOutput | null> {
  const { rules, paths } = state.storedRun;
  if (rules.layout === null) return null;
  const { slot, stackAt } = rules.layout;
  const attributes = await decodeValue(readFrames(paths.attributes), { onlyData: true });
  const resultAttributes = attributes as { result_dims?: readonly string[]; result_units?: string };
  const dims =
    resultAttributes.result_dims ?? Array.from({ length: slot.length + 1 }, (_, k) => `dim_${k}`);
  const longest = Math.ceil(table.largestFirstOutput / (sizeOf(slot.filter(Number.isFinite)) || 1));
  const varyingAxis = slot.indexOf(Number.POSITIVE_INFINITY);
  return {
    shape: slot.map((size, k) => (k === varyingAxis ? longest : size)),
    varyingAxis: varyingAxis < 0 ? null : varyingAxis,
    dims: dims.filter((_, k) => k !== stackAt),
    units: resultAttributes.result_units ?? null,
  };
}
