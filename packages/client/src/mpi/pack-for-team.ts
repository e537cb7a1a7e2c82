// Calls that several MPI processes make together: their task hands the function, as it was packed here,
// to the team of its worker. What that does with it is `@acme/mpi`'s.
import { runOnTeam } from "@acme/mpi/run-on-team";
import { encodeTemplate, item, Snapshot, type StoredModules } from "@acme/serialize";
import { ArgumentError, FutureUseError } from "../errors.js";
import { packCalls } from "../graph/pack.js";
import { type Packer, packerOf } from "../graph/packers.js";
import { RemoteValue } from "../graph/references.js";
import type { AnyFunction } from "../graph/task-batch.js";

/** The function is packed first, and all else is as it was before that. */
export const teamPacker = (ranks: number): Packer => ({
  async pack(given, context) {
    context.onRanks?.(ranks);
    const isRemote = (value: unknown) => {
      if (!(value instanceof RemoteValue)) return false;
      // Asked for now, a future may be released while the function is packed.
      void context.name(value);
      return true;
    };
    const snapshot = context.snapshot ?? new Snapshot(isRemote);
    const calls = snapshot.take(given);
    const fn = await onTeam(given.fn, ranks, snapshot);
    return packCalls({ ...calls, fn }, { ...context, snapshot });
  },
});

/**
 * The function that a task calls in place of `fn`; `fn` itself without `ranks`.
 *
 * @param snapshot - knows what `fn` had captured when it was given
 * @throws ArgumentError for what no team can call, FunctionShipError
 */
export async function onTeam(
  fn: AnyFunction,
  ranks: number | undefined,
  snapshot: Snapshot | undefined,
  stored?: StoredModules,
): Promise<AnyFunction> {
  if (ranks === undefined) return fn;
  const refusal = packerOf(fn).whyNoRanks?.(ranks);
  if (refusal !== undefined) throw new ArgumentError(refusal);
  const refOf = (value: object) => {
    if (!(value instanceof RemoteValue)) return undefined;
    throw new FutureUseError(
      `${fn.name || "the function"} has captured ${value.describe()}, which ranks cannot see: ` +
        "pass it as an argument",
    );
  };
  const { frames } = await encodeTemplate({ fn, args: [item(0)], stored }, { refOf, snapshot });
  const task = runOnTeam.bind(null, ranks, frames) as AnyFunction;
  return Object.defineProperty(task, "name", { value: fn.name });
}
