// Describes the array of a batch script, for a plan that checks whether a list has only grown.
import {
  type ArrayFacts,
  type CallList,
  computedUnder,
  nameOrder,
  type ResultInfo,
  taskIdAt,
  withoutComments,
} from "@acme/changes";
import { getOrInsert } from "@acme/runtime/values";
import { commandSpec } from "../command/command.js";
import type { MapDefinition } from "../options/compute-options.js";

interface ArrayRun {
  readonly map: Pick<MapDefinition, "fn" | "inputs">;
  readonly calls: CallList;
  readonly results: ReadonlyMap<number, ResultInfo>;
}

/** Returns undefined unless the map runs an array script. */
export function arrayFacts({ map, calls, results }: ArrayRun): ArrayFacts | undefined {
  const script = commandSpec(map.fn)?.script;
  if (script?.variables.always.SLURM_ARRAY_JOB_ID === undefined) return undefined;
  const all = Array.from({ length: map.inputs.count }, (_, at) => results.get(taskIdAt(calls, at)));
  const counts = new Map<number, number>();
  return {
    indicesUntil: (revision) =>
      getOrInsert(
        counts,
        revision,
        () => all.filter((one) => one && computedUnder(one) <= revision).length,
      ),
    comesAfter: nameOrder(withoutComments(script.bytes, "shell")),
  };
}
