// Stores the submissions that wait for a detached run to end, such as further indices of an array. Each is a
// command in a file of its own. The files are private, since they hold an environment, and they outlast the run's
// private folder. `addWaiting` stores one. To start it, a process calls `claimOldestWaiting`, runs the command, and
// calls `removeWaiting`.
import { hash, randomUUID } from "node:crypto";
import { realpathSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import {
  cleanUp,
  cleanUpIfEmpty,
  namesInSync,
  statNow,
  systemErrorCode,
} from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { detachLimits } from "../core/detach-limits.js";
import { readJson, type Submission, writeJson } from "./records.js";
import { privateFoldersRoot } from "./submission.js";

/** @internal A command that submits more calls to a run. */
export interface WaitingSubmission {
  /** What it adds, for people. */
  readonly text: string;
  readonly command: readonly string[];
  /** Its standard input. */
  readonly input: string;
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The job that stands for it, which becomes the last word of the command. */
  readonly outcomeJob: string | undefined;
}

export interface StoredWaitingSubmission extends WaitingSubmission {
  readonly path: string;
}

type RecordsLocation = Pick<Submission, "records">;

/** Exists while the file's command runs. A renamed file could be missed by a process that is listing them. */
const claimPath = (path: string): string => `${path}.started`;

function waitingFolder({ records }: RecordsLocation): string {
  const path = orElse(() => realpathSync(records), records);
  return join(privateFoldersRoot(), "..", "waiting", hash("sha256", path).slice(0, 16));
}

export async function addWaiting(
  run: RecordsLocation,
  submission: WaitingSubmission,
): Promise<void> {
  await mkdir(waitingFolder(run), { recursive: true, mode: 0o700 });
  await writeJson(join(waitingFolder(run), `${Date.now()}-${randomUUID()}.json`), submission);
}

/** Lists the oldest first. One that is being started counts, unless the process that took it seems to be dead. */
export function listWaiting(run: RecordsLocation): StoredWaitingSubmission[] {
  const folder = waitingFolder(run);
  const isAbandoned = (path: string) =>
    Date.now() - (statNow(claimPath(path))?.mtimeMs ?? Date.now()) > detachLimits.submitMs;
  return namesInSync(folder)
    .filter((name) => /^\d.*\.json$/.test(name))
    .sort()
    .flatMap((name) => {
      const path = join(folder, name);
      const submission = isAbandoned(path) ? undefined : readJson<WaitingSubmission>(path);
      return submission === undefined ? [] : { ...submission, path };
    });
}

/** Takes the oldest submission. Returns undefined if there is none, or if another process has taken it. */
export async function claimOldestWaiting(
  run: RecordsLocation,
): Promise<StoredWaitingSubmission | undefined> {
  const [oldest] = listWaiting(run);
  if (oldest === undefined) return undefined;
  try {
    await writeFile(claimPath(oldest.path), "", { flag: "wx" });
  } catch (error) {
    if (/^E(?:EXIST|NOENT)$/.test(systemErrorCode(error) ?? "")) return undefined;
    throw error;
  }
  // Another process may have run it and removed its claim since it was listed.
  if (statNow(oldest.path) !== undefined) return oldest;
  await removeWaiting(run, oldest);
  return undefined;
}

export async function removeWaiting(
  run: RecordsLocation,
  { path }: StoredWaitingSubmission,
): Promise<void> {
  await cleanUp(path);
  await cleanUp(claimPath(path));
  await cleanUpIfEmpty(waitingFolder(run));
}

export const removeAllWaiting = (run: RecordsLocation): Promise<boolean> =>
  cleanUp(waitingFolder(run));
