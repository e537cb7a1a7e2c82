// Creates the folder for the pickles of a Python map. They are written before the map is opened, when its
// run has no owner yet.

import { mkdir, mkdtemp } from "node:fs/promises";
import { homedir } from "node:os";
import { dirname, join, resolve } from "node:path";
import type { PlaceRequest } from "@acme/protocol";
import {
  makeRunFolder,
  recordedName,
  refuseLinks,
  removeIfEmpty,
  runPaths,
  tidyRunFolders,
} from "@acme/runs";
import { standardError } from "@acme/runtime";
import { cleanUp, cleanUpIfEmpty, entryAt, existsNow, namesIn } from "@acme/runtime/files";

const prefix = ".acme-objects-";

/** A folder that has been empty for this long is not about to be filled by another map. */
const leftoverAgeMs = 3_600_000;

/** @internal */
export interface ObjectsFolder {
  /** The run folder and the function's name in it. Both are null if results are not stored in files. */
  readonly folder: string | null;
  readonly name: string | null;
  readonly objects: string;
  /** Deletes the objects folder, unless a stored run needs it. */
  release(): Promise<void>;
}

/** @internal @throws OutputFolderError, RunFolderLinkError */
export async function makeObjectsFolder(request: PlaceRequest): Promise<ObjectsFolder> {
  const { outputDir, cleanupThresholdDays, isTemporary } = request;
  if (isTemporary) {
    // Avoid /tmp, which workers on other nodes cannot see.
    const objects = await mkdtemp(resolve(prefix)).catch(() => mkdtemp(join(homedir(), prefix)));
    await removeEmptyLeftovers(dirname(objects));
    return {
      folder: null,
      name: null,
      objects,
      release: async () => void (await cleanUp(objects)),
    };
  }
  const notes = outputDir ? [] : await tidyRunFolders(cleanupThresholdDays, "python");
  for (const note of notes) standardError.write(`acme: ${note}\n`);
  const folder = await makeRunFolder(outputDir);
  const name = await recordedName({ name: request.function }, folder);
  const paths = runPaths(folder, { name });
  refuseLinks(paths);
  const { objects, run } = paths;
  await mkdir(objects, { recursive: true });
  const release = async () => {
    if (existsNow(run)) return;
    await cleanUp(objects);
    await cleanUpIfEmpty(dirname(objects));
    await removeIfEmpty(folder);
  };
  return { folder, name, objects, release };
}

/** Removes empty folders of earlier maps. On NFS these remain if a worker still had an array memory-mapped. */
async function removeEmptyLeftovers(parent: string): Promise<void> {
  for (const name of await namesIn(parent).catch(() => [])) {
    const found = name.startsWith(prefix) ? entryAt(join(parent, name)) : undefined;
    if (found && Date.now() - found.mtimeMs > leftoverAgeMs)
      await cleanUpIfEmpty(join(parent, name));
  }
}
