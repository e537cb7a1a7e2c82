// Stores copies of the user's modules in `.acme/.sources/`, named by their SHA-256, when a plan is
// accepted. Calls run these copies, even if the original files change later. Only the user who stored a copy can
// read it: the original may be private, or become so, and the run folder may be moved to a public place.

import { join } from "node:path";
import { readSource, type Source } from "@acme/changes";
import { publishBytes } from "@acme/hdf5";
import { makeSubfolder, namesIn } from "@acme/runtime/files";
import { NoRunError } from "../../errors.js";
import { isOtherUsers, privateFile } from "../private-files.js";
import type { Ownership } from "../run-owner.js";
import { forEachFile, type RunPaths } from "../run-paths.js";

/** Stores the modules that this user has not stored yet. Another user's copy is unreadable, or may be forged. */
export async function storeSources(paths: RunPaths, sources: readonly Source[]): Promise<void> {
  const existing = new Set(await namesIn(paths.sources));
  const missing = sources.filter(
    ({ sha256 }) => !existing.has(sha256) || isOtherUsers(join(paths.sources, sha256)),
  );
  if (missing.length > 0) makeSubfolder(paths.sources);
  await forEachFile(missing, async ({ sha256, bytes }) => {
    await publishBytes(join(paths.sources, sha256), [bytes], privateFile);
  });
}

/** Removes all stored modules except those with the given hashes. */
export async function pruneSources(
  owner: Ownership,
  paths: RunPaths,
  keptHashes: ReadonlySet<string>,
): Promise<void> {
  for (const name of await namesIn(paths.sources)) {
    if (!keptHashes.has(name)) await owner.delete(join(paths.sources, name));
  }
}

/** @throws NoRunError if the stored copy is missing or damaged */
export function storedSource(paths: RunPaths, path: string, sha256: string): Source {
  const file = join(paths.sources, sha256);
  const source = readSource(file);
  if (source?.sha256 === sha256) return { ...source, path };
  throw new NoRunError(file, `is not the stored text of ${path}: delete it, and resume the run`);
}
