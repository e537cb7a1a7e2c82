// Provides the calls' arguments as table columns. Objects are flattened in the same way as results. If the
// inputs were not stored, their shortened record is used instead.

import { shortenEnd } from "@acme/runtime/text";
import { isWholeFloat } from "@acme/runtime/values";
import { flattenFields, toScalar } from "../container/fields.js";
import { argumentsText, isSmallJson } from "../inputs/arguments-text.js";
import {
  argumentsAt,
  type CallInputs,
  passedCount,
  shownArguments,
} from "../inputs/call-layout.js";
import { argumentNames, plainEntries } from "../inputs/given-arguments.js";
import { pythonText } from "../inputs/python-text.js";
import { resultLimits, storageLimits } from "../limits.js";
import type { StoredRun } from "../records/run-file.js";
import { givenArguments, readInputs } from "../records/stored-inputs.js";
import type { TableField } from "./result-fields.js";

/** The fields of the arguments of a call, by its position; each path begins with the argument's name. */
export interface InputFields {
  (at: number): readonly TableField[];
  /** True if the values are labels for the arguments of a Python map. */
  readonly areLabels?: boolean;
  /** Whether a field was given once for all calls. */
  readonly isShared?: (path: readonly string[]) => boolean;
}

/** @returns undefined if the run has no record of its arguments */
export async function readInputFields(
  storedRun: StoredRun,
  count: number,
): Promise<InputFields | undefined> {
  const inputs = await readInputs(storedRun, { skipsCode: true }).catch(() => undefined);
  if (inputs !== undefined) return createInputFields(inputs);
  const given = await givenArguments(storedRun, count);
  if (given === undefined) return undefined;
  const columns = given.map((one) => ({ name: one.name, values: plainEntries(one, count) }));
  const fieldsAt = (at: number) =>
    columns.flatMap(({ name, values }) => flattenFields(values[at], [name]));
  return Object.assign(fieldsAt, { areLabels: given[0]?.isLabel === true });
}

export function createInputFields(inputs: CallInputs): InputFields {
  const { layout } = inputs;
  const names = argumentNames(inputs);
  // Shared values are repeated in every row, so long strings are shortened.
  const sharedFields = shownArguments(layout, layout.arguments).map((source, k) => {
    if (source.from !== "shared") return undefined;
    return flattenFields(inputs.shared[source.at], [names[k] as string]).map(({ path, value }) => {
      const cell = toCell(layout.isLabelled ? fullLabel(value) : value);
      const isText = typeof cell === "string";
      return { path, value: isText ? shortenEnd(cell, storageLimits.inputChars) : cell };
    });
  });
  const passedArgCount = passedCount(inputs);
  const perCallFields = (value: unknown, k: number): TableField[] => {
    const fields = flattenFields(value, [names[k] as string]);
    if (!layout.isLabelled) return fields;
    return fields.map(({ path, value }) => ({
      path,
      value: fullLabel(value),
      isExtra: k >= passedArgCount,
    }));
  };
  const fieldsAt = (at: number) =>
    shownArguments(layout, argumentsAt(inputs, at)).flatMap(
      (value, k) => sharedFields[k] ?? perCallFields(value, k),
    );
  const isShared = ([name, field]: readonly string[]) => {
    const source = layout.arguments[names.indexOf(name as string)];
    if (source?.from !== "fields") return source?.from === "shared";
    return source.own.every(([own]) => own !== field);
  };
  return Object.assign(fieldsAt, { areLabels: layout.isLabelled === true, isShared });
}

/**
 * Formats a list label in full. {@link toCell} shortens long lists and those with NaN, so distinct ones
 * could look equal.
 */
const fullLabel = (label: unknown): unknown =>
  Array.isArray(label) && !isSmallJson(label, resultLimits.cellBytes) ? pythonText(label) : label;

/**
 * Converts a value to a table cell. Scalars and short plain data are kept, and anything else is described
 * as text.
 */
export function toCell(value: unknown): unknown {
  if (value === undefined || value === null) return null;
  if (isWholeFloat(value)) return value;
  const scalar = toScalar(value);
  if (scalar !== undefined) return scalar;
  const isShort = ArrayBuffer.isView(value) && value.byteLength <= resultLimits.cellBytes;
  const plain = isShort && "length" in value ? Array.from(value as Uint8Array) : value;
  return isSmallJson(plain, resultLimits.cellBytes) ? plain : argumentsText([value]);
}
