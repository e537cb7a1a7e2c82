// Finds the detached run of a run folder. The folder's record could be forged, so its paths are not
// trusted. Paths are built from the folder's actual location, this user's ACME_HOME, and a validated name
// from the record.
import { realpathSync } from "node:fs";
import { join, resolve } from "node:path";
import { clustersFolder } from "@acme/credentials";
import type { KeptCluster } from "@acme/futures";
import type { RunPaths } from "@acme/runs";
import {
  type DetachRequest,
  readJson,
  readRecord,
  recordPath,
  requestPath,
  type Submission,
} from "./records.js";
import { findOtherOwner } from "./run-author.js";

/** A submission whose paths are safe to write to and to delete. */
export interface VerifiedSubmission extends Submission {
  /** The name of the submitter, if that was another user. */
  readonly otherOwner?: string | undefined;
  /** The private folder named in the record, if it is outside this ACME_HOME. It must not be written to. */
  readonly keptElsewhere?: string | undefined;
  /** The run folder's path at submission. Set only if the folder was moved before the run ended. */
  readonly movedFrom?: string | undefined;
}

/** Returns the parent of the private folders of this user's detached runs. */
export const privateFoldersRoot = (): string => resolve(clustersFolder(), "..", "detached");

/** The name and private folder of the run with this UUID. */
export function keptClusterFor(id: string): KeptCluster {
  const name = `run-${id.slice(0, 13)}`;
  return { name, folder: join(privateFoldersRoot(), name) };
}

const isUuid = (id: unknown): boolean =>
  typeof id === "string" && /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(id);

/**
 * Returns the folder's detached run. Undefined if the run was not detached, or the folder is a copy of an
 * unfinished run.
 */
export function findSubmission(paths: RunPaths): VerifiedSubmission | undefined {
  const { folder, records, name } = paths;
  const publicRecord = readRecord(paths, "");
  if (publicRecord === undefined || !isUuid(publicRecord.id)) return undefined;
  const kept = keptClusterFor(publicRecord.id);
  const request = readJson<DetachRequest>(requestPath(kept.folder));
  // Prefer the private record, or a forged folder could claim the jobs and files of another of this user's
  // runs.
  const { id, batchSystem, inJob, host, records: location } = request ?? publicRecord;
  const isSameFolder = isSamePath(location, records);
  const { outcomeJob, startsWaiting, leftOut } = request ?? publicRecord;
  const details = { batchSystem, inJob, host, outcomeJob, startsWaiting, leftOut };
  const run = { id, kept, folder, records, name, ...details };
  if (!isSameFolder && request !== undefined) {
    // If the original still exists, this folder is a copy. Otherwise the run was moved.
    return readRecord(request, "")?.id === id ? undefined : { ...run, movedFrom: request.folder };
  }
  if (!isSameFolder && readRecord(paths, "-end") === undefined) return undefined;
  // A private record proves that the run is this user's, even on file systems that report the wrong file
  // owner.
  if (request !== undefined) return run;
  const recordedFolder: unknown = publicRecord.kept?.folder;
  const keptElsewhere =
    typeof recordedFolder === "string" && recordedFolder !== kept.folder
      ? recordedFolder
      : undefined;
  return { ...run, keptElsewhere, otherOwner: findOtherOwner([recordPath(paths, "")]) };
}

function isSamePath(one: string, other: string): boolean {
  try {
    return realpathSync(one) === realpathSync(other);
  } catch {
    return false;
  }
}
