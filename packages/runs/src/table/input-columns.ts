// What the calls of a run were given, as columns of its table. Objects are taken apart by the rule for
// results. Where the inputs themselves were not stored, their shortened record stands in.

import { shortenEnd } from "@acme/runtime/text";
import { isWholeFloat } from "@acme/runtime/values";
import { type Field, fieldsOf, scalarOf } from "../container/fields.js";
import { argumentsText, isLittle } from "../inputs/arguments-text.js";
import { argumentsAt, type CallInputs, shownArguments } from "../inputs/call-layout.js";
import { argumentNames, plainEntries } from "../inputs/given-arguments.js";
import { resultLimits, storageLimits } from "../limits.js";
import type { KnownRun } from "../records/run-file.js";
import { givenArguments, readInputs } from "../records/stored-inputs.js";

/** The fields of the arguments of a call, by its position; each path begins with the argument's name. */
export type InputFields = (at: number) => readonly Field[];

/** @returns undefined if the folder does not say what calls were given */
export async function readInputFields(
  known: KnownRun,
  count: number,
): Promise<InputFields | undefined> {
  const inputs = await readInputs(known, { skipsCode: true }).catch(() => undefined);
  if (inputs !== undefined) return fieldsOfInputs(inputs);
  const columns = (await givenArguments(known, count))?.map((column) => {
    return { name: column.name, values: plainEntries(column, count) };
  });
  return columns && ((at) => columns.flatMap(({ name, values }) => fieldsOf(values[at], [name])));
}

function fieldsOfInputs(inputs: CallInputs): InputFields {
  const { layout } = inputs;
  const names = argumentNames(inputs);
  // What all calls share is in every row, so a long text is shortened.
  const shared = shownArguments(layout, layout.arguments).map((source, k) => {
    if (source.from !== "shared") return undefined;
    return fieldsOf(inputs.shared[source.at], [names[k] as string]).map(({ path, value }) => {
      const cell = cellOf(value);
      const isText = typeof cell === "string";
      return { path, value: isText ? shortenEnd(cell, storageLimits.inputChars) : cell };
    });
  });
  return (at) =>
    shownArguments(layout, argumentsAt(inputs, at)).flatMap(
      (value, k) => shared[k] ?? fieldsOf(value, [names[k] as string]),
    );
}

/** A value as a table has it: itself if it is single or short and plain, else a text that describes it. */
export function cellOf(value: unknown): unknown {
  if (value === undefined || value === null) return null;
  if (isWholeFloat(value)) return value;
  const scalar = scalarOf(value);
  if (scalar !== undefined) return scalar;
  const isShort = ArrayBuffer.isView(value) && value.byteLength <= resultLimits.cellBytes;
  const plain = isShort && "length" in value ? Array.from(value as Uint8Array) : value;
  return isLittle(plain, resultLimits.cellBytes) ? plain : argumentsText([value]);
}
