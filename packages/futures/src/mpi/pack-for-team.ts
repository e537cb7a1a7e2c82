// Serializes calls that run on several MPI ranks. Each task passes the function to its worker's team (a
// group of MPI processes), where `@acme/mpi` runs it.
import { runOnTeam } from "@acme/mpi/run-on-team";
import { encodeTemplate, item, SavedValues, type StoredModules } from "@acme/serialize";
import { ArgumentError, FutureUseError } from "../errors.js";
import { packCalls } from "../graph/pack.js";
import { getPacker, type Packer } from "../graph/packers.js";
import { RemoteValue } from "../graph/references.js";
import type { AnyFunction } from "../graph/task-batch.js";

/** Returns a packer for MPI calls. It copies the arguments, because packing the function is asynchronous. */
export const teamPacker = (ranks: number): Packer => ({
  async pack(originalCalls, context) {
    context.onRanks?.(ranks);
    const isRemote = (value: unknown) => {
      if (!(value instanceof RemoteValue)) return false;
      // Borrow the future now, so that the program may release it while the function is being packed.
      void context.name(value);
      return true;
    };
    const saved = context.saved ?? new SavedValues(isRemote);
    const calls = saved.take(originalCalls);
    const fn = await wrapForTeam(originalCalls.fn, ranks, saved);
    return packCalls({ ...calls, fn }, { ...context, saved });
  },
});

/**
 * Wraps `fn` to run on an MPI team. Returns `fn` itself if `ranks` is undefined.
 *
 * @param saved - the values that `fn` had captured when it was submitted
 * @throws ArgumentError if a team cannot call the function; FunctionShipError
 */
export async function wrapForTeam(
  fn: AnyFunction,
  ranks: number | undefined,
  saved: SavedValues | undefined,
  stored?: StoredModules,
): Promise<AnyFunction> {
  if (ranks === undefined) return fn;
  const unsupportedReason = getPacker(fn).mpiUnsupportedReason?.(ranks);
  if (unsupportedReason !== undefined) throw new ArgumentError(unsupportedReason);
  const refOf = (value: object) => {
    if (!(value instanceof RemoteValue)) return undefined;
    throw new FutureUseError(
      `${fn.name || "the function"} has captured ${value.describe()}, which ranks cannot see: ` +
        "pass it as an argument",
    );
  };
  const { frames } = await encodeTemplate({ fn, args: [item(0)], stored }, { refOf, saved });
  const task = runOnTeam.bind(null, ranks, frames) as AnyFunction;
  return Object.defineProperty(task, "name", { value: fn.name });
}
