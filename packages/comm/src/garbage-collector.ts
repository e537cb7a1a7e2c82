// Gives access to V8's garbage collector without starting Node with `--expose-gc`. This is a separate entry
// point, so that executors need not load the rest of the package.
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/** Runs a full garbage collection in this thread, or collects only the young generation with `minor`. */
export type GarbageCollector = (options?: { readonly type: "major" | "minor" }) => void;

let collector: GarbageCollector | undefined;
/**
 * Attempts to get the collector. V8 flags are shared by all threads, so another thread may clear
 * `--expose-gc` just after this thread has set it.
 */
const maxAttempts = 1_000;

/**
 * Returns the `gc` function of `--expose-gc`. If that flag is off, sets it just long enough to get the
 * function.
 *
 * @throws if the engine is not V8 or does not expose its collector
 * @example
 * ```ts
 * garbageCollector()();
 * ```
 */
export function garbageCollector(): GarbageCollector {
  // If the collector is already exposed, the user has set the flag, so leave it set.
  collector ??= (globalThis.gc as GarbageCollector | undefined) ?? exposedCollector();
  for (let tries = 0; collector === undefined; tries++) {
    if (tries === maxAttempts) throw new Error("this engine does not expose its garbage collector");
    setFlagsFromString("--expose-gc");
    collector = exposedCollector();
    // Restore the flag. Node's code cache, which halves the startup time of threads, is valid only with
    // V8's default flags.
    setFlagsFromString("--no-expose-gc");
  }
  return collector;
}

/** Gets `gc` from a new context, where it exists if the flag is set. `--expose-gc-as` changes its name. */
function exposedCollector(): GarbageCollector | undefined {
  const [, name = "gc"] = /--expose[-_]gc[-_]as=(\S+)/.exec(process.execArgv.join(" ")) ?? [];
  return runInNewContext("globalThis")[name] as GarbageCollector | undefined;
}
