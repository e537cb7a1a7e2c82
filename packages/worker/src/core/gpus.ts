// Chooses which of the worker's GPUs a task runs on. A task may ask for a fraction of a GPU, so counting the resource
// `GPU` is not enough: two devices that are each half free have no room for a task that needs a whole one.
import type { Computation, Execution } from "./task.js";

/** Sums of shares such as 0.1 are not exact. */
export const amountTolerance = 1e-9;

export const noGpus: readonly number[] = [];

/** What a task takes of each of its GPUs. Undefined if it asks for none, or for an amount such as 1.5. */
function shareOf({ resources }: Computation): number | undefined {
  const amount = resources?.get("GPU");
  if (!amount) return undefined;
  return amount < 1 ? amount : Number.isInteger(amount) ? 1 : undefined;
}

/**
 * Returns the positions of the task's GPUs among the worker's, or null if it has to wait for one.
 *
 * @param supply - the worker's amount of the resource `GPU`
 */
export function chooseGpus(
  computation: Computation,
  supply: number,
  running: Iterable<Execution>,
): readonly number[] | null {
  const share = shareOf(computation);
  if (share === undefined) return noGpus;
  const loads = new Array<number>(Math.ceil(supply)).fill(0);
  for (const { gpus, computation: other } of running) {
    for (const at of gpus) loads[at] = (loads[at] ?? 0) + (shareOf(other) ?? 0);
  }
  // Shares fill one device before the next, which leaves whole devices for the tasks that need them.
  const withRoom = loads
    .map((load, at) => ({ load, at }))
    .filter(({ load }) => load + share <= 1 + amountTolerance)
    .sort((a, b) => b.load - a.load);
  const count = Math.ceil(computation.resources?.get("GPU") ?? 0);
  return withRoom.length < count ? null : withRoom.slice(0, count).map(({ at }) => at);
}
