// `stageState` tells whether a run is in progress, and otherwise how it has ended. It writes nothing.
import { existsSync } from "node:fs";
import { ownerOf, type StoredRun, sessionsIn } from "@acme/runs";
import { type RunEnd, readRecord, thenClaimPath } from "../records.js";
import { getDetachedStatus, hasEnded } from "../status.js";
import { findSubmission } from "../submission.js";
import { listWaiting } from "../waiting-submissions.js";

/** `owner` is the process that computes a run which is not detached. */
export type StageState =
  RunEnd | { readonly state: "active"; readonly owner?: Awaited<ReturnType<typeof ownerOf>> };

export async function stageState({ paths }: StoredRun): Promise<StageState> {
  // Ask in this order, because an owner records its outcome or its submission before it releases the run.
  const owner = await ownerOf(paths.records, { mayWrite: false });
  const run = findSubmission(paths);
  const end = run && readRecord(run, "-end");
  if (run !== undefined && end === undefined) {
    // The command of `thenCommand` runs before the end is recorded, and may be what asks.
    const { ending } = readRecord(run, "-state") ?? {};
    if (ending !== undefined) return ending;
    if (existsSync(thenClaimPath(run)))
      return { state: readRecord(run, "-cancel") ? "cancelled" : "died" };
    const status = await getDetachedStatus(run);
    const isSame = readRecord(run, "")?.id === run.id;
    if (!hasEnded(status) || !isSame || listWaiting(run).length > 0) return { state: "active" };
    return { state: status.state as RunEnd["state"], cause: status.cause };
  }
  if (owner !== undefined || listWaiting(paths).length > 0) return { state: "active", owner };
  if (end !== undefined) return end;
  if (readRecord(paths, "-after") !== undefined)
    return { state: "cancelled", cause: "it has stopped while it waited for an earlier stage" };
  const { outcome } = ((await sessionsIn(paths.provenance)).at(-1) ?? {}) as { outcome?: string };
  const isRecorded = outcome === "done" || outcome === "failed" || outcome === "cancelled";
  return { state: isRecorded ? outcome : "died" };
}
