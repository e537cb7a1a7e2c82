// Numbers the calls of a Python map that have equal arguments. A call's random streams follow from its
// arguments and this number, so that they depend neither on its position nor on the history of its run.
import type { Inputs } from "../inputs/inputs.js";
import { referenceColumns } from "../inputs/labelled-inputs.js";
import { callKeys } from "../stored/call-keys.js";

/**
 * Returns by call number how many earlier calls have equal arguments. Missing entries are 0. Undefined for
 * inputs that can be read only once.
 */
export async function repeatCounts(
  inputs: Inputs,
  idOf: (index: number) => number,
): Promise<number[] | undefined> {
  if (inputs.isLazy) return undefined;
  if (inputs.count <= 1 || hasDistinctColumn(inputs)) return [];
  const seen = new Map<string, number>();
  const counts: number[] = [];
  for (const [index, key] of (await callKeys(inputs)).entries()) {
    const count = seen.get(key) ?? 0;
    seen.set(key, count + 1);
    if (count === 0) continue;
    while (counts.length < idOf(index)) counts.push(0);
    counts[idOf(index)] = count;
  }
  return counts;
}

/** Whether some argument differs in every call. That is true for most maps, and saves computing the keys. */
function hasDistinctColumn(inputs: Inputs): boolean {
  const references = referenceColumns(inputs);
  return inputs.columns.some(({ values = [] }, at) => {
    if (inputs.layout.isLabelled && !references.has(at)) return false;
    const simple = Array.from<unknown>(values).filter((one) => typeof one !== "object");
    return new Set(simple).size === inputs.count;
  });
}
