// Earlier releases left a run's function, modules and private options readable by others. `closeRecords` corrects
// that in a folder whose run this process owns. Each step can be repeated after a crash.

import { chmodSync, constants } from "node:fs";
import { open } from "node:fs/promises";
import { basename, join } from "node:path";
import { inspectFile } from "@acme/hdf5";
import { namesIn, tryLstat } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { encodeValue } from "@acme/serialize";
import { writeFrames } from "../../files/frame-files.js";
import { recordLimits } from "../../limits.js";
import { isOtherUsers, privateFile } from "../../records/private-files.js";
import { firstPrivateAt } from "../../records/private-values.js";
import {
  earlierAttributes,
  hidePrivateValues,
  showsPrivateValues,
} from "../../records/provenance.js";
import type { Ownership } from "../../records/run-owner.js";
import type { RunPaths } from "../../records/run-paths.js";

/** @throws RunFolderLostError; errors of the file system */
export async function closeRecords(owner: Ownership, paths: RunPaths): Promise<void> {
  const files = [
    ...(await filesIn(paths.records, (name) => name.startsWith("code-"))),
    ...(await filesIn(paths.sources)),
    ...(await filesIn(paths.objects)),
    paths.detachOptions,
    join(paths.records, "coordinator.log"),
  ];
  for (const path of files) makePrivate(path);
  if (!isOtherUsers(paths.provenance)) await hideInDescriptions(owner, paths);
}

const filesIn = async (folder: string, isWanted = (_name: string) => true): Promise<string[]> =>
  (await namesIn(folder)).filter(isWanted).map((name) => join(folder, name));

function makePrivate(path: string): void {
  const stats = tryLstat(path);
  if (!stats?.isFile() || (stats.mode & 0o077) === 0 || isOtherUsers(path)) return;
  // Some file systems have no permissions.
  orElse(() => chmodSync(path, privateFile.mode), undefined);
}

/** Removes private values from the containers, their attributes and the provenance, which stay public. */
async function hideInDescriptions(owner: Ownership, paths: RunPaths): Promise<void> {
  const attributes = await earlierAttributes(paths.attributes);
  const command = String(attributes.command ?? "");
  const privateAt = firstPrivateAt(command);
  const isInProvenance = await showsPrivateValues(paths);
  if (privateAt < 0 && !isInProvenance) return;
  const isLog = (name: string) => name.startsWith(`ACME_${paths.name}_`) && name.endsWith(".log");
  // Messages may have quoted the prologue.
  for (const log of await filesIn(paths.folder, isLog)) makePrivate(log);
  const isContainer = (name: string) =>
    name.replace(/\.before-\d+\.h5$/, ".h5") === basename(paths.container);
  for (const path of await filesIn(paths.folder, isContainer)) await hideInContainer(path);
  const guard = owner.refuseUnlessHeld;
  if (privateAt >= 0) {
    const { frames } = await encodeValue({ ...attributes, command: cutAt(command, privateAt) });
    await writeFrames(paths.attributes, frames, { replace: true, guard });
  }
  if (isInProvenance) await hidePrivateValues(paths, guard);
}

/** Where a value ends cannot be told once the words are joined, so all that follows its start goes. */
const cutAt = (command: string, at: number): string => `${command.slice(0, at)}…`;

/**
 * Overwrites the attribute `command` in place, since the container may hold the only copy of the results. HDF5 keeps
 * strings in a heap that has no checksum.
 */
async function hideInContainer(path: string): Promise<void> {
  if (!tryLstat(path)?.isFile() || isOtherUsers(path)) return;
  const command = String((await inspectFile(path, []))?.attributes.get("command") ?? "");
  const privateAt = firstPrivateAt(command);
  if (privateAt < 0) return;
  const before = Buffer.from(command);
  const after = Buffer.alloc(before.length, " ");
  after.write(cutAt(command, privateAt));
  await using file = await open(path, constants.O_RDWR | constants.O_NOFOLLOW);
  const { size, atime, mtimeMs } = await file.stat();
  const chunk = Buffer.alloc(recordLimits.searchedBytes + before.length - 1);
  for (let start = 0; start < size; start += recordLimits.searchedBytes) {
    const bytes = chunk.subarray(0, (await file.read(chunk, 0, chunk.length, start)).bytesRead);
    for (let at = bytes.indexOf(before); at >= 0; at = bytes.indexOf(before, at + 1))
      await file.write(after, 0, after.length, start + at);
  }
  // Its time tells whether the container is older than the results.
  await file.utimes(atime, mtimeMs / 1_000);
  await file.sync();
}
