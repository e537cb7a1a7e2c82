// Lets a worker check that a folder still holds the run for which it computes. Users delete a run folder and
// start again while old jobs are running, and `.msgpack` and `.pickle` results do not name their run.
import { dirname } from "node:path";
import { readTextNow } from "@acme/runtime/files";
import { RunFolderLostError } from "../errors.js";

export interface RunIdentity {
  /** Path of `run.json`, and the id that it must name. */
  readonly run: string;
  readonly runId: string;
}

/**
 * Checks which run this host finds in the folder.
 *
 * @throws errors of the file system
 */
export function checkRunIdentity({ run, runId }: RunIdentity): "same" | "other" | "none" {
  const text = readTextNow(run);
  if (text === undefined) return "none";
  return (JSON.parse(text) as { runId?: unknown }).runId === runId ? "same" : "other";
}

/** @throws RunFolderLostError; errors of the file system */
export function assertSameRun(identity: RunIdentity): void {
  const status = checkRunIdentity(identity);
  if (status === "same") return;
  const reason = `it was deleted or moved${status === "other" ? ", and holds another run now" : ""}`;
  throw new RunFolderLostError(dirname(identity.run), reason);
}
