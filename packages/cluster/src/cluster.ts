// What every cluster is to a client: an address, a number of workers, an end. How its scheduler
// and workers are started is each cluster's own business.

import type { Security } from "@acme/comm";
import { runningTask } from "@acme/runtime/task";

/** A scheduler with workers that somebody started and will close. */
export interface Cluster extends AsyncDisposable {
  /** Where clients connect. */
  readonly schedulerAddress: string;
  /** What it takes to get in; undefined if connections are not encrypted. */
  readonly security?: Security | undefined;
  /** Opens its dashboard on this machine, token included; null: there is none, or it is elsewhere. */
  readonly dashboardLink?: string | null;
  /** How many workers are wanted; they may still be starting. */
  readonly nWorkers: number;
  /** Starts or retires workers until there are this many. */
  scale(nWorkers: number): Promise<void>;
  /** Ends workers and scheduler; safe to call again. */
  close(): Promise<void>;
}

/**
 * Warns if a task starts a cluster: it may do so once per call, although one is there already.
 *
 * @param what - such as `"workers on this machine"`
 */
export function warnInTask(what: string): void {
  if (runningTask() === undefined) return;
  process.emitWarning(
    `a task starts ${what} beside the cluster that runs it: to use that one, write Client.connect()`,
    "AcmeWarning",
  );
}
