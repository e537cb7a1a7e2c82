// Names calls in messages. The calls of a batch script are named by their array index, since its user does not
// know their numbers.
import { type CallList, type CallNamer, numberedCalls, taskIdAt } from "@acme/runs";
import { indicesName } from "@acme/runtime/text";
import { commandSpec } from "../../command/command.js";
import { callArguments, type Inputs } from "../inputs/inputs.js";
import type { MapDefinition } from "../options/compute-options.js";

/** A session frees its inputs as it sends the calls, so the indices are read once. */
const indexCache = new WeakMap<Inputs, readonly number[]>();

/** Returns the array index of each call of a batch script, by position. */
export function getArrayIndices(inputs: Inputs): readonly number[] {
  const indexAt = (_: unknown, at: number) =>
    (callArguments(inputs, at)[0] as { index: number }).index;
  const indices = indexCache.get(inputs) ?? Array.from({ length: inputs.count }, indexAt);
  indexCache.set(inputs, indices);
  return indices;
}

/** Like {@link getArrayIndices}, but undefined if the map is not a batch script. */
export const scriptArrayIndices = ({ fn, inputs }: Pick<MapDefinition, "fn" | "inputs">) =>
  commandSpec(fn)?.script && getArrayIndices(inputs);

/** @param indices - the array indices by position, if the calls have any */
export function makeCallsFormatter(
  indices: readonly number[] | undefined,
  calls: CallList | undefined,
): CallNamer {
  if (indices === undefined) return numberedCalls;
  const byId = new Map(indices.map((index, at) => [calls ? taskIdAt(calls, at) : at, index]));
  return (ids) => indicesName(ids.flatMap((id) => byId.get(id) ?? []));
}
