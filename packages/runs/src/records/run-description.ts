// Reads and writes the description of a run, which is stored before its first call: `run.json` and the call
// numbers.
//
// `readRunFile` and `writeRunFile` handle `run.json` itself. To get a `StoredRun` from it, use `knownRun`, which reads
// the call numbers from the folder, or `describedRun` if they are already in memory.

import type { CallList } from "@acme/changes";
import type { PublishOptions } from "@acme/hdf5";
import { readTextNow, systemErrorCode } from "@acme/runtime/files";
import { decodeValue } from "@acme/serialize";
import { NoRunError } from "../errors.js";
import { publishRecord, readFrames } from "../files/frame-files.js";
import { isFileName } from "../files/result-names.js";
import type { ResultLayout, StorageRules } from "../files/result-values.js";
import { isReadableSchema, originalLocation } from "./migrations/schemas.js";
import { sessionsIn } from "./provenance.js";
import type { RunFile, StoredRun } from "./run-file.js";
import { fileNameOf, runPaths, toHashedFileName, toPlainFileName } from "./run-paths.js";
import { isNonNegativeInteger } from "./run-trust.js";

/**
 * Loads a run's call list and builds its description.
 *
 * @param isGuest - whether another function used the folder first
 * @throws NoRunError
 */
export async function knownRun(run: RunFile, folder: string, isGuest: boolean): Promise<StoredRun> {
  const { name, output: kind, revision } = run;
  const paths = runPaths(folder, { name, kind, isGuest, revision });
  const location = run.place ?? originalLocation(paths, await sessionsIn(paths.provenance));
  let calls: CallList = { removed: [] };
  try {
    calls = (await decodeValue(readFrames(paths.calls), { onlyData: true })) as CallList;
  } catch (error) {
    if (revision)
      throw new NoRunError(paths.calls, `cannot be read: ${(error as Error).message}`, error);
  }
  // Validate the numbers, because they become parts of file names.
  if (![...(calls.ids ?? []), ...calls.removed.map(({ id }) => id)].every(isNonNegativeInteger)) {
    throw new NoRunError(paths.calls, "is damaged: the number of a call is not valid");
  }
  return describedRun({ ...run, place: location }, folder, isGuest, calls);
}

/** Builds a run's description from records in memory, which may not have been written yet. */
export function describedRun(
  run: RunFile,
  folder: string,
  isGuest: boolean,
  calls: CallList,
): StoredRun {
  const { name, output: kind, revision } = run;
  const paths = runPaths(folder, { name, kind, isGuest, revision });
  return { run, rules: parseStorageRules(run), paths, calls };
}

/** Reads and validates `run.json`. Returns undefined if it does not exist. */
export async function readRunFile(path: string): Promise<RunFile | undefined> {
  let text: string | undefined;
  try {
    text = readTextNow(path);
  } catch (error) {
    if (systemErrorCode(error) !== "ENOTDIR") throw error;
  }
  if (text === undefined) return undefined;
  let run: RunFile;
  try {
    run = JSON.parse(text) as RunFile;
  } catch (error) {
    throw new NoRunError(
      path,
      (spell) => `is damaged: give another folder (${spell("outputDir")})`,
      error,
    );
  }
  if (!isReadableSchema(run.schema)) {
    const reason = `was written by a newer version (schema ${run.schema}): use that one`;
    throw new NoRunError(path, reason);
  }
  // These values become parts of paths, and must not lead out of the folder.
  const isHash = (hash: unknown) => hash === undefined || isFileName(hash);
  const hasCode =
    Array.isArray(run.code) &&
    run.code.every((one) => one && isHash(one.sha256) && isHash(one.stored));
  if (!isNonNegativeInteger(run.revision ?? 0) || !hasCode) {
    throw new NoRunError(path, "is damaged: its revision or the hash of its code is not valid");
  }
  if (fileNameOf({ name: String(run.name) }) === run.name) return run;
  throw new NoRunError(
    path,
    `has files named ${JSON.stringify(run.name)}, which is not a valid name`,
  );
}

/**
 * Chooses the name for a function's files in a folder. Reuses the name of its existing run, which an older
 * release may have chosen differently, and avoids the names of other functions.
 */
export async function recordedName(
  fn: { readonly name: string },
  runFolder: string,
): Promise<string> {
  const defaultName = fileNameOf(fn);
  const legacyName = toPlainFileName(fn);
  const functionName = fn.name || "anonymous";
  // Ignore errors here. They are reported when the run is opened.
  const read = (name: string, isGuest: boolean) =>
    readRunFile(runPaths(runFolder, { name, isGuest }).run).catch(() => undefined);
  const main = await read(defaultName, false);
  for (const name of new Set([defaultName, legacyName])) {
    const guest = await read(name, true);
    const existingRun = [main, guest].find((run) => run?.name === name);
    if (existingRun?.function === functionName) return name;
    if (existingRun !== undefined && name === defaultName) return toHashedFileName(fn);
  }
  return defaultName;
}

/**
 * @param after - the file gets its final name only once this promise has resolved
 * @returns false if the file already exists and `replace` is false
 */
export async function writeRunFile(
  path: string,
  run: RunFile,
  options: Pick<PublishOptions, "replace" | "after" | "guard" | "syncsFolder">,
): Promise<boolean> {
  const content = Buffer.from(`${JSON.stringify(run, null, 2)}\n`);
  return (await publishRecord(path, [content], options)).published;
}

/** Whether the results are stored in the container instead of per-call files. */
export const isInContainer = ({ output, tidied }: RunFile): boolean =>
  output === "single" || tidied === true;

/** Converts storage rules to their form in `run.json`. */
export function storedRules({ layout, dtype, kind = "files" }: StorageRules) {
  const slot = layout?.slot.map((size) => (size === Number.POSITIVE_INFINITY ? "inf" : size));
  const resultShape = layout === null || slot === undefined ? null : { slot, at: layout.stackAt };
  return { resultShape, resultDtype: dtype, output: kind } as const;
}

function parseStorageRules(run: RunFile): StorageRules {
  const { resultShape, resultDtype: dtype, output: kind } = run;
  if (resultShape === null) return { layout: null, dtype, kind };
  const slot = resultShape.slot.map((size) => (size === "inf" ? Number.POSITIVE_INFINITY : size));
  const layout: ResultLayout = { slot, stackAt: resultShape.at, dtype };
  return { layout, dtype, kind };
}

/** Returns a run's stored warnings without control characters, since they are untrusted and shown on terminals. */
export const warningsOf = ({ warnings }: RunFile): string[] =>
  Array.isArray(warnings) ? warnings.map((one) => `${one?.text}`.replaceAll(/\p{Cc}/gu, " ")) : [];
