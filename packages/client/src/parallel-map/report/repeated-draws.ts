// Finds calls of a Python function that drew the same random numbers, from the generator states that
// `draws.py` reports.

import { pythonProcessLimits } from "@acme/calls";
import type { CallUsage } from "@acme/runs";
import { isPlainObject } from "@acme/runtime/values";

export class RepeatedDraws {
  /** The generator states, by call number. A process reports each generator only once. */
  readonly #states = new Map<number, NonNullable<CallUsage["randomStates"]>>();

  /** Replaces the recorded states of a call. */
  set(id: number, states: CallUsage["randomStates"]): void {
    this.#states.delete(id);
    // Check the type, since the states may come from an edited journal.
    if (!isPlainObject(states) || this.#states.size >= pythonProcessLimits.comparedDraws) return;
    this.#states.set(id, states);
  }

  /** Returns a warning if another call, in this or an earlier session, started from one of these states. */
  warning(id: number, states: NonNullable<CallUsage["randomStates"]>): string | undefined {
    for (const [otherId, otherStates] of this.#states) {
      const name = Object.keys(states).find((one) => states[one] === otherStates[one]);
      if (otherId === id || name === undefined) continue;
      return (
        `calls ${Math.min(id, otherId)} and ${Math.max(id, otherId)} drew the same random numbers ` +
        `from ${name}, and others may too: it starts from the same seed in every Python process. ` +
        `For independent calls, begin the function with: ${seedingCode(name)}`
      );
    }
    return undefined;
  }
}

function seedingCode(generator: string): string {
  const seed = 'int(os.environ["ACME_SEED"])';
  if (generator === "random") return `random.seed(${seed})`;
  if (generator === "numpy.random") return `np.random.seed(${seed})`;
  if (generator === "torch") return `torch.manual_seed(${seed})`;
  return `rng = np.random.default_rng(${seed}), or the same for your kind of generator`;
}
