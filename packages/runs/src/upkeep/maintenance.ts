// Maintains a run's container, the HDF5 file that combines its results. Refreshes it when it is stale,
// copies the results into it (consolidate), and deletes the copied files (tidy). None of this upgrades the
// schema of an older folder.
//
// There is one entry point for each: `refreshContainer`, `consolidateRun` and `tidyRun`. All change the run only as
// its owner (`withOwnership`), and build a new container from `securedContent`. Checksums are verified for files
// modified since `checksSinceMs`, so -1 verifies all files.

import { basename } from "node:path";
import { firstOf } from "@acme/changes";
import { type Attributes, Hdf5Error, inspectFile } from "@acme/hdf5";
import { ArgumentError } from "@acme/protocol";
import { isOutOfSpace, namesIn, statCached, statNow, systemErrorCode } from "@acme/runtime/files";
import { pluralize } from "@acme/runtime/text";
import { decodeValue } from "@acme/serialize";
import { copyResults, endContainer, fieldsIn, isCopied } from "../container/container.js";
import type { ContainerContent } from "../container/container-results.js";
import { ContainerResults } from "../container/held-results.js";
import { RunFolderLinkError, RunFolderLostError, RunInUseError } from "../errors.js";
import { readFrames } from "../files/frame-files.js";
import { storageLimits } from "../limits.js";
import { isPackOf } from "../packs/pack-format.js";
import { runSeedOf } from "../records/call-seed.js";
import { reopenRun } from "../records/find-run.js";
import { Journal } from "../records/journal.js";
import { lacksFields } from "../records/migrations/schemas.js";
import {
  gitAttributes,
  revisionAttributes,
  sessionsIn,
  wantsLinks,
} from "../records/provenance.js";
import { isInContainer, writeRunFile } from "../records/run-description.js";
import type { StoredRun } from "../records/run-file.js";
import { isOwned, type Ownership } from "../records/run-owner.js";
import type { RunPaths } from "../records/run-paths.js";
import { refuseLinks } from "../records/run-trust.js";
import { givenArguments } from "../records/stored-inputs.js";
import { UsageColumns } from "../records/usage-columns.js";
import { lastAppendMs } from "../state/pack-listing.js";
import { type CallState, RunState } from "../state/run-state.js";
import { dropCopied } from "./drop-copied.js";
import { removeTemporaries } from "./left-overs.js";
import { onlyInContainer, removeStaging, secureResults } from "./secure-results.js";

/** Claims a run unless it is in use. The caller knows about detached runs, which may have no owner. */
type Claim = (paths: RunPaths) => Promise<Ownership>;

/**
 * Runs `work` while this process owns the run, with the run as it is stored by then.
 *
 * @throws RunFolderLinkError, RunFolderLostError; what `claim` throws
 */
export async function withOwnership<T>(
  storedRun: StoredRun,
  claim: Claim,
  work: (state: RunState, owner: Ownership) => Promise<T>,
): Promise<T> {
  refuseLinks(storedRun.paths);
  const owner = await claim(storedRun.paths);
  try {
    const { paths } = storedRun;
    // A session that was killed has left its early copy, which may be as large as the container.
    await removeTemporaries(owner, paths.records, [paths.container]);
    return await work(await RunState.load(await reopenRun(storedRun)), owner);
  } finally {
    await owner.release();
  }
}

/**
 * Returns the content for a new container. First restores to files any results that exist only in the old
 * container.
 */
export async function securedContent(
  state: RunState,
  calls: readonly CallState[],
  owner: Ownership,
): Promise<ContainerContent> {
  const { storedRun, count } = state;
  const { run, rules, paths } = storedRun;
  const journal = await Journal.open(paths.journal, owner);
  const options = { owner, restores: true, removes: "nothing" } as const;
  const securedResults = await secureResults(state, calls, journal, options).finally(() =>
    journal.close(),
  );
  const usages = new UsageColumns();
  for (const { id, result } of calls) if (result) usages.set(id, result.entry);
  const storedAttributes = (await decodeValue(readFrames(paths.attributes), {
    onlyData: true,
  })) as Attributes;
  const git = gitAttributes((await sessionsIn(paths.provenance)).at(-1)?.git);
  return {
    paths,
    layout: rules.layout,
    kind: rules.kind ?? "files",
    count,
    calls: storedRun.calls,
    runSeedAt: (at) => runSeedOf(storedRun.run, calls[at]?.result),
    outdated: idsWithOutdatedFiles(state, calls),
    attributes: {
      ...storedAttributes,
      ...git,
      ...revisionAttributes(run),
      n_inputs: BigInt(count),
    },
    inputs: await givenArguments(storedRun, count),
    results: calls.map(({ id, result }) => result && securedResults.get(id)?.written),
    usages,
    isLinked: await wantsLinks(paths),
    guard: owner.refuseUnlessHeld,
  };
}

const idsWithOutdatedFiles = ({ payload }: RunState, calls: readonly CallState[]): Set<number> =>
  new Set(calls.flatMap(({ id, result }) => (!result && payload.fileOf(id) ? id : [])));

/**
 * Rewrites a run's container if it is out of date, as after a killed session.
 *
 * @returns whether the container was rewritten
 */
export async function refreshContainer(storedRun: StoredRun, claim: Claim): Promise<boolean> {
  if (!isOwnedByUser(storedRun) || !(await isContainerStale(storedRun))) return false;
  try {
    return await withOwnership(storedRun, claim, async (state, owner) => {
      let calls = await state.calls({ checksSinceMs: Number.POSITIVE_INFINITY });
      const results = calls.flatMap(({ result }) => result?.written ?? []);
      if (isCopied(state.storedRun.run, results, await wantsLinks(storedRun.paths))) {
        calls = await state.calls({ checksSinceMs: -1 });
      }
      if ((await onlyInContainer(state, calls)).length > 0) return false;
      await endContainer(await securedContent(state, calls, owner));
      return true;
    });
  } catch (error) {
    if (error instanceof RunInUseError || error instanceof RunFolderLinkError) return false;
    if (error instanceof RunFolderLostError) return false;
    if (isReadOnly(error) || systemErrorCode(error) === "disk-full" || isOutOfSpace(error))
      return false;
    throw error;
  }
}

/** Whether the container is out of date. A session that ends cleanly, even by Ctrl-C, writes the container last. */
async function isContainerStale(storedRun: StoredRun): Promise<boolean> {
  const { run, rules, paths } = storedRun;
  if (rules.kind === "serialized" || isInContainer(run) || (await isOwned(paths.records))) {
    return false;
  }
  const revision = (await inspectFile(paths.container, []))?.attributes.get("inputs_revision");
  if (run.revision && revision !== BigInt(run.revision)) return true;
  if (rules.kind === "packed") {
    // Check even after a clean end: cancelled calls may have finished later, or the disk may have been
    // full.
    const packs = (await namesIn(paths.payload)).filter((file) => isPackOf(paths.name, file));
    const appendedMs = lastAppendMs(paths.payload, packs);
    const writtenMs = modifiedMs(paths.container);
    // Equal timestamps in whole seconds do not show which write came first.
    const isOrderUnknown = appendedMs === writtenMs && writtenMs % 1_000 === 0;
    return packs.length > 0 && (appendedMs > writtenMs || isOrderUnknown);
  }
  const { journal, staging } = await RunState.load(storedRun, { streams: true });
  if (!journal.isOpen) return false;
  if (staging.some(([, { end }]) => end > 0)) return true;
  // A run's first container may be younger than results, and shows none of them as completed.
  const held = await ContainerResults.open(storedRun);
  if (!held?.showsAny && (await namesIn(paths.payload)).length > 0) return true;
  // Timestamps may be as coarse as a second, so a newer result can have the same time as the container.
  return modifiedMs(paths.payload) >= modifiedMs(paths.container);
}

/** Whether the run belongs to the current user. Reading another user's run must not modify it. */
function isOwnedByUser({ paths }: StoredRun): boolean {
  const uid = statCached(paths.records)?.uid;
  return uid !== undefined && uid === (process.getuid?.() ?? uid);
}

/** Returns the modification time. For a folder, that is when a file was last added, renamed or removed. */
const modifiedMs = (path: string): number => statNow(path)?.mtimeMs ?? 0;

function isReadOnly(error: unknown): boolean {
  const code = error instanceof Hdf5Error ? error.fields.systemCode : systemErrorCode(error);
  return code === "EACCES" || code === "EROFS" || code === "EPERM";
}

/**
 * Makes the container hold a copy of every result. The result files are kept.
 * @throws RunInUseError; ArgumentError without a container, or if results are damaged; Hdf5Error
 */
export async function consolidateRun(storedRun: StoredRun, claim: Claim): Promise<void> {
  const { run, rules, paths } = storedRun;
  if (rules.kind === "serialized") {
    throw new ArgumentError(`${paths.folder} has no container: its results are serialized`);
  }
  if (isInContainer(run) && !(await needsFields(storedRun))) return;
  await withOwnership(storedRun, claim, async (state, owner) => {
    if ((await state.held())?.isWhole) await addFields(state, owner);
    else if (!isInContainer(state.storedRun.run))
      await copyResults(await securedContent(state, await verifiedCalls(state), owner));
  });
}

/**
 * Returns all calls after verifying their checksums.
 *
 * @throws ArgumentError if replacing the container would lose a result
 */
async function verifiedCalls(state: RunState): Promise<CallState[]> {
  const calls = await state.calls({ checksSinceMs: -1 });
  const advice = "resume the run, which computes them again";
  const damaged = damagedFiles(calls.filter(({ result }) => result === undefined));
  if (damaged.length > 0) {
    throw new ArgumentError(`some results cannot be read (${damagedText(damaged)}): ${advice}`);
  }
  const lostIds = await onlyInContainer(state, calls);
  if (lostIds.length === 0) return calls;
  throw new ArgumentError(
    `the files of ${pluralize(lostIds.length, "result")} are gone: ${advice}`,
  );
}

/** The names of the files whose content has changed since they were written. */
export const damagedFiles = (calls: readonly CallState[]): string[] =>
  calls.flatMap(({ broken }) =>
    broken?.problem === "checksum" ? (broken.packed ?? basename(broken.path)) : [],
  );

export const damagedText = (damaged: readonly string[]): string =>
  `damaged, with a wrong checksum: ${firstOf(damaged, ", ", storageLimits.fileNamesShown)}`;

async function needsFields({ paths }: StoredRun): Promise<boolean> {
  const hasFields = fieldsIn(await inspectFile(paths.container, [])) !== undefined;
  return lacksFields(hasFields, await namesIn(paths.payload));
}

/** Rewrites a container that lacks the fields of the results that are objects. Does nothing otherwise. */
async function addFields(state: RunState, owner: Ownership): Promise<void> {
  if (!(await needsFields(state.storedRun))) return;
  const calls = await state.calls({ checksSinceMs: -1 });
  // Keep the container if it has the only good copy of a result.
  if (calls.some(({ result }) => result === undefined || result.place === "container")) return;
  await copyResults(await securedContent(state, calls, owner));
}

/**
 * Copies all results into the container, and then deletes their files. Every call must have a result.
 *
 * @returns how many files were deleted
 * @throws ArgumentError if results are missing; RunFolderLostError, Hdf5Error
 */
export async function tidyRun(state: RunState, owner: Ownership): Promise<number> {
  const { run, rules, paths } = state.storedRun;
  if (rules.kind === "serialized") {
    throw new ArgumentError(
      `${paths.folder} has no container that could hold its serialized results`,
    );
  }
  await ((await state.held())?.isWhole ? addFields(state, owner) : copyIntoContainer(state, owner));
  const options = { replace: true, guard: owner.refuseUnlessHeld };
  if (!isInContainer(run)) await writeRunFile(paths.run, { ...run, tidied: true }, options);
  await removeStaging(owner, state);
  return dropCopied(owner, state.storedRun, { withRemoved: true });
}

async function copyIntoContainer(state: RunState, owner: Ownership): Promise<void> {
  const { run, paths } = state.storedRun;
  const calls = await verifiedCalls(state);
  const missingCount = calls.filter(({ result }) => result === undefined).length;
  if (missingCount > 0) {
    throw new ArgumentError(
      `${missingCount} of ${pluralize(calls.length, "call")} ${missingCount === 1 ? "has" : "have"} no result yet: ` +
        "tidy needs all, so correct or remove the calls that fail, and resume the run",
    );
  }
  // An earlier session may already have deleted result files, so the container cannot be rebuilt.
  if (isInContainer(run)) throw new ArgumentError(`${paths.container} is damaged`);
  if (await copyResults(await securedContent(state, calls, owner))) return;
  throw new ArgumentError(
    `some results of ${paths.payload} cannot be read: verify() names them, and resuming the ` +
      "run computes them again",
  );
}
