// Starts a Python process ahead of its map, in the environment that the map's calls will have.
import { type CallShare, setCallVariables } from "../call-variables.js";
import { startSpare } from "../python/process-pool.js";
import type { PythonSpec } from "../python/python-spec.js";
import { enterProgram, type SentProgram } from "./enter-program.js";

/** Describes a spare process by a map that is starting, or by one that has ended, since the next may be similar. */
export interface SpareSpec {
  readonly like: PythonSpec;
  readonly program: SentProgram;
  readonly share: CallShare | undefined;
  readonly gracePeriodMs: number | undefined;
}

/** Must run in a slot of a worker that shares the map's thread. */
export function startSparePython({ like, program, share, gracePeriodMs }: SpareSpec): void {
  enterProgram(program);
  const resetVariables = share && setCallVariables(share);
  try {
    startSpare(like, gracePeriodMs);
  } catch {
    // A call starts its process itself, and reports why that fails.
  } finally {
    resetVariables?.();
  }
}
