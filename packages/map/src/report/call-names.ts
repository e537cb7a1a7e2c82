// Names calls in messages. The calls of a batch script are named by their array index, since its user does not
// know their numbers.

import { type CallList, type CallNamer, rerunLimits, taskIdAt } from "@acme/changes";
import { argumentsText, createInputFields, pythonText } from "@acme/runs";
import { callsName, type Frontend, indicesName, shortenMiddle } from "@acme/runtime/text";
import { commandSpec } from "../command/command.js";
import { callArguments, type Inputs } from "../inputs/inputs.js";
import type { MapDefinition } from "../options/compute-options.js";
import { messageLimits } from "./limits.js";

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
  frontend?: Frontend,
): CallNamer {
  if (indices === undefined)
    return (ids) => callsName(firstCalls(ids, calls), ids.length, frontend === "python");
  const byId = new Map(indices.map((index, at) => [calls ? taskIdAt(calls, at) : at, index]));
  return (ids) => indicesName(ids.flatMap((id) => byId.get(id) ?? []));
}

const firstCalls = (ids: readonly number[], calls: CallList | undefined) =>
  ids
    .slice(0, rerunLimits.itemsShown)
    .map((taskId) => ({ taskId, index: calls?.ids?.indexOf(taskId) ?? taskId }));

/**
 * Names calls by their numbers and the inputs that vary, as in `calls 0, 2 (subject=s01; subject=s03)`.
 *
 * @param inTable - the calls as the run's table has them, which a stop leaves as it is
 */
export function callsWithInputs(
  map: Pick<MapDefinition, "fn" | "inputs" | "options">,
  calls: CallList,
  inTable = calls,
): CallNamer {
  const indices = scriptArrayIndices(map);
  const nameCalls = makeCallsFormatter(indices, indices ? calls : inTable, map.options.advice);
  if (indices !== undefined || map.inputs.isLazy) return nameCalls;
  return (ids) => {
    const fieldsAt = createInputFields(map.inputs);
    const texts = firstCalls(ids, calls).flatMap(({ index }) =>
      index < 0 || index >= map.inputs.count ? [] : inputsText(fieldsAt, index) || [],
    );
    return texts.length === 0 ? nameCalls(ids) : `${nameCalls(ids)} (${texts.join("; ")})`;
  };
}

function inputsText(fieldsAt: ReturnType<typeof createInputFields>, at: number): string {
  const { inputsOfCall, inputChars } = messageLimits;
  const fields = fieldsAt(at).filter(({ path }) => !fieldsAt.isShared?.(path));
  const texts = fields.slice(0, inputsOfCall).map(({ path, value }) => {
    const isPlain = typeof value === "string" && /^[^\p{Cc},;]+$/u.test(value);
    const text = isPlain ? value : fieldsAt.areLabels ? pythonText(value) : argumentsText([value]);
    const name = path.at(-1) ?? "";
    return `${/^argument_\d+$/.test(name) ? "" : `${name}=`}${shortenMiddle(text, inputChars)}`;
  });
  return [...texts, ...(fields.length > texts.length ? ["…"] : [])].join(", ");
}

/** How a warning begins that names the results whose files changed while calls ran. */
export const changedResults = "some results are";
