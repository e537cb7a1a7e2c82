// `makeObjectsFolder` creates the folder for the pickles of a Python map. They are written before the map is
// opened, so the run is claimed here already. Otherwise `tidy` or another map could delete them as unused. A map
// without a run folder gets a temporary folder instead.

import { mkdir, mkdtemp } from "node:fs/promises";
import { homedir, tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import type { PlaceRequest } from "@acme/protocol";
import {
  isAbandoned,
  isTokenName,
  makeRunFolder,
  type Ownership,
  OwnerToken,
  type RunPaths,
  recordedName,
  refuseLinks,
  releaseUnopened,
  removeIfEmpty,
  runPaths,
} from "@acme/runs";
import { standardError } from "@acme/runtime";
import { cleanUp, cleanUpIfEmpty, namesIn, tryLstat } from "@acme/runtime/files";
import { removeOldRunFolders } from "../../control/cleanup.js";
import { takeOverRun } from "../../control/take-over.js";
import { isSecondaryRunIn } from "./plan-run.js";

const prefix = ".acme-objects-";

/** A folder that has been empty for this long is not about to be filled by another map. */
const leftoverAgeMs = 3_600_000;

/** An owner on another host may only be suspended, so its folder stays until it has been silent for two weeks. */
const silentOwnerMs = 14 * 86_400_000;

/** The runs that were claimed, as for their pickles, and have not been opened yet, by records folder. */
const reservedOwners = new Map<string, Ownership>();

/** Lets the next map that opens this run use an ownership that this process has already. */
export function reserveOwner({ records }: Pick<RunPaths, "records">, owner: Ownership): void {
  reservedOwners.set(records, owner);
}

/** Hands over the ownership that was reserved, or returns undefined if there is none. */
export function takeReservedOwner({ records }: RunPaths): Ownership | undefined {
  const owner = reservedOwners.get(records);
  reservedOwners.delete(records);
  return owner;
}

/** @internal */
export interface ObjectsFolder {
  /** The run folder and the function's name in it. Both are null if results are not stored in files. */
  readonly folder: string | null;
  readonly name: string | null;
  readonly objects: string;
  /** Releases the run unless a map has opened it. Deletes the objects folder unless a stored run needs it. */
  release(): Promise<void>;
}

/** @internal @throws OutputFolderError, RunFolderLinkError, RunInUseError, RunDetachedError */
export async function makeObjectsFolder(request: PlaceRequest): Promise<ObjectsFolder> {
  const { outputDir, cleanupThresholdDays, isTemporary } = request;
  if (isTemporary) return makeTemporaryFolder(request.isLocal ? tmpdir() : (request.parent ?? "."));
  const notes = outputDir ? [] : await removeOldRunFolders(cleanupThresholdDays, "python");
  for (const note of notes) standardError.write(`acme: ${note}\n`);
  const folder = await makeRunFolder(outputDir);
  const name = await recordedName({ name: request.function }, folder);
  const paths = runPaths(folder, { name, isGuest: await isSecondaryRunIn(folder, name) });
  refuseLinks(paths);
  reserveOwner(paths, await takeOverRun(paths));
  const release = async () => {
    const owner = takeReservedOwner(paths);
    if (owner !== undefined) await releaseUnopened(owner, paths);
    await removeIfEmpty(folder);
  };
  await mkdir(paths.objects, { recursive: true }).catch(async (error: unknown) => {
    await release();
    throw error;
  });
  return { folder, name, objects: paths.objects, release };
}

async function makeTemporaryFolder(parent: string): Promise<ObjectsFolder> {
  const objects = await mkdtemp(resolve(parent, prefix)).catch(() =>
    mkdtemp(join(homedir(), prefix)),
  );
  const owner = await OwnerToken.claim(objects).catch(async (error: unknown) => {
    await cleanUp(objects);
    throw error;
  });
  await removeLeftovers(dirname(objects));
  const release = async () => {
    await owner.abandon();
    await removeTemporaryFolder(objects);
  };
  return { folder: null, name: null, objects, release };
}

/** Removes the owner token last, so that a half-removed folder can still be recognized as abandoned. */
async function removeTemporaryFolder(folder: string): Promise<void> {
  for (const name of await namesIn(folder).catch(() => []))
    if (!isTokenName(name)) await cleanUp(join(folder, name));
  await cleanUp(folder);
}

/**
 * Removes the folders of maps that were killed, and empty ones. On NFS those remain if a worker still had an
 * array memory-mapped.
 */
async function removeLeftovers(parent: string): Promise<void> {
  const isPublic = parent === resolve(tmpdir());
  for (const name of await namesIn(parent).catch(() => [])) {
    const folder = join(parent, name);
    const stats = name.startsWith(prefix) ? tryLstat(folder) : undefined;
    // Another user could replace their folder by a link while it is emptied.
    if (!stats?.isDirectory() || (isPublic && stats.uid !== process.getuid?.())) continue;
    if (await isAbandoned(folder, silentOwnerMs).catch(() => false))
      await removeTemporaryFolder(folder);
    else if (Date.now() - stats.mtimeMs > leftoverAgeMs) await cleanUpIfEmpty(folder);
  }
}
