// The place for the pickles of a map from Python. They are written before the map is opened, and so before
// anybody owns its run. What is in them is not known here.
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, rm, rmdir } from "node:fs/promises";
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

/** @internal */
export interface ObjectsFolder {
  /** The run folder, and the function's name in it; null for a map whose results are no files. */
  readonly folder: string | null;
  readonly name: string | null;
  readonly objects: string;
  /** Deletes it after the map, unless a run needs it. */
  release(): Promise<void>;
}

/** @internal @throws OutputFolderError, RunFolderLinkError */
export async function makeObjectsFolder(request: PlaceRequest): Promise<ObjectsFolder> {
  const { outputDir, cleanupThresholdDays, isTemporary } = request;
  if (isTemporary) {
    // Not in /tmp, which workers on other nodes do not see.
    const prefix = ".acme-objects-";
    const objects = await mkdtemp(resolve(prefix)).catch(() => mkdtemp(join(homedir(), prefix)));
    return { folder: null, name: null, objects, release: () => remove(objects) };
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
    if (existsSync(run)) return;
    await remove(objects);
    await rmdir(dirname(objects)).catch(() => undefined);
    await removeIfEmpty(folder);
  };
  return { folder, name, objects, release };
}

const remove = (folder: string) => rm(folder, { recursive: true, force: true });
