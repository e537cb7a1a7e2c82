// The argument and exit codes of a coordinator, the process that sends a detached run's calls.
import type { StartCause } from "./core/launcher.js";

/** Tells a coordinator where it is running and why it was started. */
export interface CoordinatorOrigin {
  /** The coordinator's job, or undefined on the submitting machine. */
  readonly job?: { readonly name: string; readonly hasWorker: boolean } | undefined;
  readonly cause?: StartCause | undefined;
}

/** The exit codes of a coordinator. Any other code means a crash. */
export const exitCodes = { left: 0, "not-owner": 75 } as const;
