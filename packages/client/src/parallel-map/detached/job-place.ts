// What a coordinator and the process that starts it tell each other: its place, and how it has ended.
// Only types and numbers.
import type { StartCause } from "./core/launcher.js";

/** What a coordinator is told by the process that starts it. */
export interface JobPlace {
  /** Undefined on the submitting machine. */
  readonly job?: { readonly name: string; readonly hasWorker: boolean } | undefined;
  readonly cause?: StartCause | undefined;
}

/** Every other exit code means a crash. */
export const exitCodes = { left: 0, "not-owner": 75 } as const;
