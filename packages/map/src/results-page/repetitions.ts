// A run may repeat each setting (a combination of inputs) with several seeds or folds. `summarizeRepetitions`
// detects this by the names of the inputs, and gives the HTML report each setting's means with 95 % margins.
import type { Cell, LeftOutReason, Mean, PageColumn, Repetitions } from "@acme/protocol/dashboard";
import { groupBy, numberIn } from "@acme/runtime/values";
import type { PageTable } from "./page-table.js";

/** The table renames an input to `input_seed` if the function returns a `seed` too. */
const isRepetitionColumn = ({ name, values }: PageColumn): boolean =>
  /^(?:input_)?(?:seed|repeat|repetition|fold)$/.test(name) &&
  values.every((cell) => Number.isInteger(numberIn(cell)));

/** The mean of a boolean result is a rate. */
const toNumber = (cell: Cell | undefined) =>
  typeof cell === "boolean" ? Number(cell) : numberIn(cell);

export function summarizeRepetitions(table: PageTable): Repetitions | undefined {
  const varyingInputs = table.varyingColumns("input");
  const repetitionColumns = varyingInputs.filter(isRepetitionColumn);
  if (repetitionColumns.length === 0 && varyingInputs.length > 0) return undefined;
  const inputs = varyingInputs.filter((column) => !repetitionColumns.includes(column));
  const settingKey = (row: number) => JSON.stringify(inputs.map(({ values }) => values[row]));
  const settings = [...groupBy([...table.standardColumn("call").keys()], settingKey).values()];
  // Require two calls per setting on average. A random search has a seed column too, but repeats nothing.
  if (2 * settings.length > table.count) return undefined;
  const results = table.columns.filter(
    ({ role, values }) =>
      role === "result" && values.every((cell) => cell === null || toNumber(cell) !== undefined),
  );
  const statuses = table.standardColumn("status");
  return {
    over: repetitionColumns.map(({ name }) => name),
    inputs: inputs.map((column) => ({
      ...column,
      values: settings.map(([row]) => column.values[row] ?? null),
    })),
    calls: settings.map((rows) => rows.length),
    results: results.map(({ name, values }) => ({
      name,
      means: settings.map((rows) => {
        const mean = meanWithMargin(rows.map((row) => toNumber(values[row]) ?? Number.NaN));
        if (mean.count === rows.length) return mean;
        const leftOut: Partial<Record<LeftOutReason, number>> = {};
        for (const reason of rows.flatMap((row) => whyLeftOut(values[row], statuses[row]) ?? []))
          leftOut[reason] = (leftOut[reason] ?? 0) + 1;
        return { ...mean, leftOut };
      }),
    })),
  };
}

function whyLeftOut(cell: Cell | undefined, status: Cell | undefined): LeftOutReason | undefined {
  const number = toNumber(cell);
  if (Number.isFinite(number)) return undefined;
  if (status === "failed") return "failed";
  if (status === "missing") return "unfinished";
  if (number === undefined) return "empty";
  return Number.isNaN(number) ? "nan" : "infinite";
}

function meanWithMargin(samples: readonly number[]): Mean {
  // Sorting makes the sum independent of the order, so that equal sets of values tie exactly.
  const values = Float64Array.from(samples.filter(Number.isFinite)).sort();
  const count = values.length;
  if (count < 2) return { mean: values[0] ?? null, margin: null, count };
  // Rounding would give equal values a margin.
  if (values[0] === values.at(-1)) return { mean: values[0] as number, margin: 0, count };
  const mean = values.reduce((sum, value) => sum + value) / count;
  const variance = values.reduce((sum, value) => sum + (value - mean) ** 2, 0) / (count - 1);
  return { mean, margin: studentQuantile(count - 1) * Math.sqrt(variance / count), count };
}

/** Returns the 97.5 % quantile of Student's t. Beyond the table, a Cornish-Fisher expansion is within 0.1 %. */
function studentQuantile(degrees: number): number {
  const expansion =
    1.959964 + 2.372271 / degrees + 2.822499 / degrees ** 2 + 2.55585 / degrees ** 3;
  return [12.7062, 4.30265, 3.18245, 2.77645, 2.57058][degrees - 1] ?? expansion;
}
