// Hands out V8's collector of garbage, which node keeps to itself, to threads that have a reason to
// collect. When that is must not be known here. An entry of its own: executors load nothing else of comm.
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/** Collects garbage in this thread: all of it, or with `minor` the young generation. */
export type GarbageCollector = (options?: { readonly type: "major" | "minor" }) => void;

let collector: GarbageCollector | undefined;
/** Flags are those of all threads: another one may take this one back before it is read here. */
const triesMax = 1_000;

/**
 * The collector of `--expose-gc`. In a process without that flag, it is set for as long as it takes to
 * get the function.
 *
 * @throws where the engine is not V8, or keeps it to itself
 * @example
 * ```ts
 * garbageCollector()();
 * ```
 */
export function garbageCollector(): GarbageCollector {
  // If it is there, the flag is the user's, however it was given, and stays.
  collector ??= (globalThis.gc as GarbageCollector | undefined) ?? exposedCollector();
  for (let tries = 0; collector === undefined; tries++) {
    if (tries === triesMax) throw new Error("this engine does not expose its garbage collector");
    setFlagsFromString("--expose-gc");
    collector = exposedCollector();
    // Threads start in half the time under V8's usual settings, for which alone node keeps its own
    // code compiled.
    setFlagsFromString("--no-expose-gc");
  }
  return collector;
}

/** Asks a new context, which has the collector while the flag is set; `--expose-gc-as` renames it. */
function exposedCollector(): GarbageCollector | undefined {
  const [, name = "gc"] = /--expose[-_]gc[-_]as=(\S+)/.exec(process.execArgv.join(" ")) ?? [];
  return runInNewContext("globalThis")[name] as GarbageCollector | undefined;
}
