// Stores the submissions that wait for a detached run to end, such as further indices of an array. Each is
// a command in a file of its own. The files are private, since they hold an environment, and they outlast the
// run's private folder.
import { hash, randomUUID } from "node:crypto";
import { realpathSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { cleanUp, cleanUpIfEmpty, namesInSync, statNow, systemCodeOf } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { detachLimits } from "../core/detach-limits.js";
import { readJson, type Submission, writeJson } from "./records.js";
import { privateFolders } from "./submission.js";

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

export interface StoredWaiting extends WaitingSubmission {
  readonly path: string;
}

type RecordsLocation = Pick<Submission, "records">;

/** Exists while the file's command runs. A renamed file could be missed by a process that is listing them. */
const claimOf = (path: string): string => `${path}.started`;

function folderOf({ records }: RecordsLocation): string {
  const path = orElse(() => realpathSync(records), records);
  return join(privateFolders(), "..", "waiting", hash("sha256", path).slice(0, 16));
}

export async function addWaiting(
  run: RecordsLocation,
  submission: WaitingSubmission,
): Promise<void> {
  await mkdir(folderOf(run), { recursive: true, mode: 0o700 });
  await writeJson(join(folderOf(run), `${Date.now()}-${randomUUID()}.json`), submission);
}

/** Lists the oldest first. One that is being started counts, unless the process that took it seems to be dead. */
export function waitingFor(run: RecordsLocation): StoredWaiting[] {
  const folder = folderOf(run);
  const isAbandoned = (path: string) =>
    Date.now() - (statNow(claimOf(path))?.mtimeMs ?? Date.now()) > detachLimits.submitMs;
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
export async function claimOldestWaiting(run: RecordsLocation): Promise<StoredWaiting | undefined> {
  const [first] = waitingFor(run);
  if (first === undefined) return undefined;
  try {
    await writeFile(claimOf(first.path), "", { flag: "wx" });
  } catch (error) {
    if (/^E(?:EXIST|NOENT)$/.test(systemCodeOf(error) ?? "")) return undefined;
    throw error;
  }
  // Another process may have run it and removed its claim since it was listed.
  if (statNow(first.path) !== undefined) return first;
  await removeWaiting(run, first);
  return undefined;
}

export async function removeWaiting(run: RecordsLocation, { path }: StoredWaiting): Promise<void> {
  await cleanUp(path);
  await cleanUp(claimOf(path));
  await cleanUpIfEmpty(folderOf(run));
}

export const removeAllWaiting = (run: RecordsLocation): Promise<boolean> => cleanUp(folderOf(run));
