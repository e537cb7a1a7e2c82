// A run folder for those who put it in order: a container that is behind, results that are to be in
// it alone, folders that nobody needs any more. Computes nothing.

import { existsSync } from "node:fs";
import { readdir, rm, stat } from "node:fs/promises";
import { join, resolve } from "node:path";
import { type Attributes, Hdf5Error, inspectFile } from "@acme/hdf5";
import type { Reader } from "@acme/runtime/text";
import { counted } from "@acme/runtime/text";
import { decodeValue } from "@acme/serialize";
import { ArgumentError } from "../../errors.js";
import { mapLimits } from "../../limits.js";
import { readFrames } from "../calls/frame-files.js";
import { RunFolderLinkError, RunInUseError, systemCodeOf } from "../map-errors.js";
import { byPosition } from "../rerun/match-calls.js";
import { countInside, endContainer, fieldsIn, holdResults, removeCopied } from "./container.js";
import type { ContainerContent, WrittenResults } from "./container-results.js";
import { findRun, folderOf, type RunTarget, type WhichRun } from "./describe-run.js";
import { earlierOptions } from "./earlier-options.js";
import { callsIn, damagedText, findResults, isCopied } from "./found-results.js";
import { Journal } from "./journal.js";
import { revisionAttributes } from "./provenance.js";
import { givenArguments, isInContainer, type KnownRun, writeRunFile } from "./run-description.js";
import { isOwned, OwnerToken } from "./run-owner.js";
import { isRunFolderName, mainRecords, namesIn } from "./run-paths.js";
import { refuseLinks } from "./run-trust.js";
import { promoteLeftOver } from "./staged-results.js";

/**
 * Looks at all results. The folder may be in the hands of others: nothing in it is run or removed.
 *
 * @param options - `copies`: the user asked for a container with all of them, so all are checked, and by
 *   default damaged ones are refused
 */
export async function contentOf(
  known: KnownRun,
  {
    copies = true,
    refusesDamaged = copies,
  }: { readonly copies?: boolean; readonly refusesDamaged?: boolean } = {},
): Promise<ContainerContent & { results: WrittenResults }> {
  const { run, rules, paths, calls } = known;
  const { layout, kind = "files" } = rules;
  const journal = await Journal.read(paths.journal);
  const isLinked = (await earlierOptions(paths)).container === "linked";
  const checksSinceMs =
    copies || isCopied(known, journal, isLinked) ? -1 : Number.POSITIVE_INFINITY;
  const found = await findResults(known, journal, { removes: false, checksSinceMs });
  if (refusesDamaged && found.damaged.length > 0) {
    const advice = "resume the run, which computes them again";
    throw new ArgumentError(
      `some results cannot be read (${damagedText(found.damaged)}): ${advice}`,
    );
  }
  const done = byPosition(calls, found.done);
  const count = run.count ?? callsIn(done);
  const stored = readFrames(paths.attributes);
  const kept = (await decodeValue(stored, { onlyData: true })) as Attributes;
  const attributes = { ...kept, ...revisionAttributes(run), n_inputs: BigInt(count) };
  const results = Array.from({ length: count }, (_, i) => done.get(i));
  const inputs = await givenArguments(known, count);
  const { outdated, usages } = journal;
  const ofCalls = { count, calls, outdated, usages, inputs, results };
  return { paths, layout, kind, attributes, isLinked, ...ofCalls };
}

/** Has `work` done while this process owns the run. @throws RunInUseError, RunFolderLinkError */
async function asOwner<T>(known: KnownRun, work: () => Promise<T>): Promise<T> {
  const { paths } = known;
  refuseLinks(paths);
  const owner = await OwnerToken.claim(paths.records);
  try {
    if (existsSync(paths.staging)) {
      const journal = await Journal.read(paths.journal);
      await journal.append(paths.journal);
      await promoteLeftOver(known, journal).finally(() => journal.close());
    }
    return await work();
  } finally {
    await owner.release();
  }
}

/**
 * Brings the container up to date after a run was killed by `kill -9` or a power loss, which leaves its `completed`
 * dataset stale. `acme results` and resuming do this automatically.
 *
 * @param target - the run folder, or the map
 * @returns false if the container is up to date, or the run is in progress, another user's or read-only
 * @throws NoRunError if there is no run
 * @example
 * ```ts
 * await updateContainer("results");
 * ```
 */
export async function updateContainer(target: RunTarget, which: WhichRun = {}): Promise<boolean> {
  const known = await findRun(folderOf(target), which);
  if (!(await isOwn(known)) || !(await isBehind(known))) return false;
  try {
    await asOwner(known, async () => endContainer(await contentOf(known, { copies: false })));
    return true;
  } catch (error) {
    if (error instanceof RunInUseError || error instanceof RunFolderLinkError) return false;
    if (isReadOnly(error)) return false;
    throw error;
  }
}

/** Whoever looks at the run of somebody else changes nothing. */
async function isOwn({ paths }: KnownRun): Promise<boolean> {
  const { uid } = await stat(paths.records);
  return uid === (process.getuid?.() ?? uid);
}

/** Whoever ended a run in good order, also by Ctrl-C, has written its container last. */
async function isBehind({ run, rules, paths }: KnownRun): Promise<boolean> {
  if (rules.kind === "serialized" || isInContainer(run)) return false;
  const revision = (await inspectFile(paths.container, []))?.attributes.get("inputs_revision");
  if (run.revision && revision !== BigInt(run.revision)) return true;
  if (!(await Journal.read(paths.journal)).isOpen) return false;
  if (existsSync(paths.staging)) return true;
  const all = [changedMs(paths.container), changedMs(paths.payload)] as const;
  const [written, changed] = await Promise.all(all);
  // Times of files advance in steps of some milliseconds: a result may have that of the container.
  return changed >= written;
}

/** Of a folder: when a file in it got its name. */
async function changedMs(path: string): Promise<number> {
  try {
    return (await stat(path)).mtimeMs;
  } catch (error) {
    if (systemCodeOf(error) === "ENOENT") return 0;
    throw error;
  }
}

function isReadOnly(error: unknown): boolean {
  const code = error instanceof Hdf5Error ? error.fields.systemCode : systemCodeOf(error);
  return code === "EACCES" || code === "EROFS" || code === "EPERM";
}

/**
 * Copies the results of a run into its container in place of links, so that it reads faster and can be moved on its
 * own. Runs do this automatically unless their results are large or `container` is `"linked"`. Missing results are NaN
 * in the stacked array, or 0 for integers.
 *
 * @param target - the run folder, or the map
 * @returns the path of the container
 * @throws NoRunError, RunInUseError; ArgumentError without a container; Hdf5Error if the disk is full (no change)
 * @example
 * ```ts
 * const container = await consolidate("results");
 * ```
 */
export async function consolidate(target: RunTarget, which: WhichRun = {}): Promise<string> {
  const known = await findRun(folderOf(target), which);
  const { run, rules, paths } = known;
  if (rules.kind === "serialized") {
    throw new ArgumentError(`${paths.folder} has no container: its results are serialized`);
  }
  if (isInContainer(run) && !(await lacksFields(known))) return paths.container;
  await asOwner(known, async () => {
    if ((await countInside(known)) !== undefined) await addFields(known);
    else if (!isInContainer(run)) await holdResults(await contentOf(known));
  });
  return paths.container;
}

/** Earlier releases left objects out of a container that holds all other results. */
async function lacksFields({ paths }: KnownRun): Promise<boolean> {
  if (fieldsIn(await inspectFile(paths.container, [])) !== undefined) return false;
  return (await namesIn(paths.payload)).some((name) => /\.(?:msgpack|pickle)$/.test(name));
}

async function addFields(known: KnownRun): Promise<void> {
  if (!(await lacksFields(known))) return;
  const content = await contentOf(known, { refusesDamaged: false });
  // The container may have the only good copy of a result whose file is damaged or gone.
  if (!content.results.includes(undefined)) await holdResults(content);
}

/**
 * Consolidates a run and deletes its per-call files to save space, as `cleanupPayload: true` does. Objects keep their
 * `.msgpack` files; results of inputs that an update removed are deleted. The run can still be resumed.
 *
 * @param target - the run folder, or the map
 * @returns the path of the container and the number of deleted files
 * @throws NoRunError, RunInUseError; ArgumentError if results or the container are missing; Hdf5Error if the disk is
 *   full (no change)
 * @example
 * ```ts
 * const { container, removed } = await tidy("results");
 * console.log(`${removed} files are gone, their results are in ${container}`);
 * ```
 */
export async function tidy(
  target: RunTarget,
  which: WhichRun = {},
): Promise<{ readonly container: string; readonly removed: number }> {
  const known = await findRun(folderOf(target), which);
  const { run, rules, paths } = known;
  const { folder, container } = paths;
  if (rules.kind === "serialized") {
    throw new ArgumentError(`${folder} has no container that could hold its serialized results`);
  }
  return asOwner(known, async () => {
    await ((await countInside(known)) === undefined ? putInside(known) : addFields(known));
    if (!isInContainer(run)) await writeRunFile(paths.run, { ...run, tidied: true }, true);
    return { container, removed: await removeCopied(known, { withRemoved: true }) };
  });
}

async function putInside(known: KnownRun): Promise<void> {
  const { container, payload } = known.paths;
  const content = await contentOf(known);
  const missing = content.results.filter((result) => result === undefined).length;
  if (missing > 0) {
    throw new ArgumentError(
      `${missing} of ${content.count} calls have no result yet: resume the run first, then tidy it`,
    );
  }
  // An earlier session may have put all there, when the files were already being taken away.
  if (isInContainer(known.run)) throw new ArgumentError(`${container} is damaged`);
  if (await holdResults(content)) return;
  throw new ArgumentError(
    `some results of ${payload} cannot be read: verify() names them, and resuming the ` +
      "run computes them again",
  );
}

/** Options of {@link cleanup}. */
export interface CleanupOptions {
  /** Minimum number of days since a run folder last changed; 0 deletes all. */
  readonly olderThanDays: number;
  /** Folder that contains the run folders; default: the working directory. */
  readonly folder?: string | undefined;
}

/** The result of {@link cleanup}. */
export interface CleanupReport {
  /** Paths of the deleted folders. */
  readonly removed: readonly string[];
  /** Paths of folders that are in use or could not be deleted. */
  readonly kept: readonly string[];
}

const dayMs = 86_400_000;

/**
 * Deletes old run folders with default names (`ACME_YYYYMMDD-hhmmss-ffffff`), and no others.
 *
 * @throws ArgumentError if `olderThanDays` is not a non-negative number
 * @example
 * ```ts
 * const { removed } = await cleanup({ olderThanDays: 30 });
 * console.error(`${removed.length} old run folders removed`);
 * ```
 */
export async function cleanup({
  olderThanDays,
  folder = ".",
}: CleanupOptions): Promise<CleanupReport> {
  if (!(olderThanDays >= 0)) {
    throw new ArgumentError(`olderThanDays is ${olderThanDays}: give a number of days, 0 or more`);
  }
  const removed: string[] = [];
  const kept: string[] = [];
  for (const entry of await readdir(resolve(folder), { withFileTypes: true })) {
    if (!entry.isDirectory() || !isRunFolderName(entry.name)) continue;
    const path = join(resolve(folder), entry.name);
    const { mtimeMs } = await stat(path);
    // A file server's clock may be ahead, and even here a time has fractions that `now` lacks.
    const ageMs = Math.max(0, Date.now() - mtimeMs);
    if (ageMs < olderThanDays * dayMs) continue;
    if (await remove(path)) removed.push(path);
    else kept.push(path);
  }
  return { removed, kept };
}

/**
 * Before a run makes one more folder here: removes old ones if that was asked for.
 *
 * @returns what there is to tell about them
 */
export async function tidyRunFolders(
  olderThanDays: number | undefined,
  reader: Reader,
): Promise<string[]> {
  if (olderThanDays === undefined) {
    const count = (await readdir(resolve("."))).filter(isRunFolderName).length;
    if (count <= mapLimits.runFoldersTold) return [];
    const how = reader === "shell" ? "rm -r" : "cleanupThresholdDays, or cleanup(),";
    return [`${count} run folders ACME_… are here: ${how} removes them`];
  }
  const { removed, kept } = await cleanup({ olderThanDays });
  const notes = [];
  if (removed.length > 0)
    notes.push(`${counted(removed.length, "run folder")} older than ${olderThanDays} days removed`);
  if (kept.length > 0)
    notes.push(`${counted(kept.length, "run folder")} kept: in use, or no permission to remove`);
  return notes;
}

async function remove(path: string): Promise<boolean> {
  try {
    if (await isOwned(mainRecords(path))) return false;
    await rm(path, { recursive: true });
    return true;
  } catch {
    return false;
  }
}
