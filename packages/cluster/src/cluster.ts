// The interface that all kinds of cluster offer to a client.

import type { Security } from "@acme/comm";
import { runningTask } from "@acme/runtime/task";

/** A running scheduler and its workers. */
export interface Cluster extends AsyncDisposable {
  /** The address to which clients connect. */
  readonly schedulerAddress: string;
  /** TLS credentials for connecting. Undefined if connections are not encrypted. */
  readonly security?: Security | undefined;
  /** URL of the dashboard, with its token. Null if there is no dashboard on this machine. */
  readonly dashboardLink?: string | null;
  /** How many workers are wanted; they may still be starting. */
  readonly nWorkers: number;
  /** Starts or retires workers until there are this many. */
  scale(nWorkers: number): Promise<void>;
  /** Shuts down the workers and the scheduler. Safe to call twice. */
  close(): Promise<void>;
}

/**
 * Warns if a task starts a cluster. Every call might start its own, although it already runs on a cluster.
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
