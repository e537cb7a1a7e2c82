// Stores a run's new plan (which results to keep and which calls to compute), without touching any result.
// Replacing `run.json` is the atomic commit, so after a crash the folder holds either the old plan or the
// new one.

import { isDeepStrictEqual } from "node:util";
import type { Source } from "@acme/changes";
import { syncFolder } from "@acme/hdf5";
import { existsNow } from "@acme/runtime/files";
import { encodeValue } from "@acme/serialize";
import { OutputExistsError } from "../errors.js";
import { writeFrames } from "../files/frame-files.js";
import type { FileRecord } from "../records/dependencies/file-record.js";
import { stopsPath } from "../records/dependencies/stops.js";
import { pruneSources, storeSources } from "../records/dependencies/stored-sources.js";
import { privateFile } from "../records/private-files.js";
import { writeRunFile } from "../records/run-description.js";
import type { StoredRun } from "../records/run-file.js";
import type { Ownership } from "../records/run-owner.js";
import { codePath, codeSummaryPath } from "../records/run-paths.js";
import type { EncodedInputs } from "../records/stored-inputs.js";

/** Everything that belongs to a plan. */
export interface PlanRecords {
  readonly before: StoredRun;
  readonly next: StoredRun;
  /** The serialized function, and the hash in the name of its file. */
  readonly code: { readonly hash: string; readonly frames: readonly Uint8Array[] };
  /** What other users may know about the function. */
  readonly codeSummary: readonly Uint8Array[];
  readonly inputs: EncodedInputs;
  readonly sources: readonly Source[];
  /** The hashes of the module texts that stay, because results were computed with them. */
  readonly earlierTexts: ReadonlySet<string>;
  readonly files: FileRecord;
  /** Writes further records, which get their names once the plan is committed. The folder is synced for them. */
  followers(committed: Promise<unknown>): Promise<unknown>[];
}

/** @throws OutputExistsError if another process has begun a run here meanwhile; errors of the file system */
export async function acceptPlan(owner: Ownership, records: PlanRecords): Promise<void> {
  const { before, next, code, inputs, sources, files } = records;
  const { run, paths, calls } = next;
  const isNew = before.run.code.length === 0;
  const isRevised = run.revision !== before.run.revision;
  // All files are flushed at the same time, and then named in order. One sync of their folder covers all names.
  const guard = owner.refuseUnlessHeld;
  const options = { replace: true, syncsFolder: false, guard };
  const writes = [
    writeFrames(codePath(paths, code.hash), code.frames, { ...options, ...privateFile }),
    writeFrames(codeSummaryPath(paths, code.hash), records.codeSummary, options),
    storeSources(paths, sources),
    files.save(paths.files, options),
  ];
  if ((isNew || isRevised) && run.inputs.stored) {
    writes.push(writeFrames(paths.inputs, inputs.frames, options));
  }
  if (isRevised || (isNew && calls.keys !== undefined)) {
    writes.push(encodeValue(calls).then(({ frames }) => writeFrames(paths.calls, frames, options)));
  }
  const allWritten = Promise.all(writes);
  const commit = async () => {
    if (isDeepStrictEqual(JSON.parse(JSON.stringify(run)), before.run)) return allWritten;
    if (await writeRunFile(paths.run, run, { ...options, replace: !isNew, after: allWritten }))
      return;
    throw new OutputExistsError(paths.run);
  };
  const committed = commit();
  await Promise.all([committed, ...records.followers(committed)]);
  await syncFolder(paths.records);
  if (existsNow(stopsPath(paths))) await owner.delete(stopsPath(paths));
  for (const oldPath of isRevised ? [before.paths.inputs, before.paths.calls] : []) {
    await owner.delete(oldPath);
  }
  const texts = new Set([...records.earlierTexts, ...sources.map(({ sha256 }) => sha256)]);
  await pruneSources(owner, paths, texts);
}
