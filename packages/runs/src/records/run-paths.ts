// Defines the paths of a run's files, and creates its folder. The names follow ACME. Internal records are
// in a hidden folder, so that users see only the results.
//
// Start at `runPaths`. `fileNameOf` converts a function's name for use in those paths, and `makeRunFolder` creates the
// folder.

import { createHash } from "node:crypto";
import { access, constants, mkdir } from "node:fs/promises";
import { basename, join, resolve } from "node:path";
import { formatStamp, homeFolder } from "@acme/config";
import { makeFolder } from "@acme/credentials/process-space";
import { cleanUpIfEmpty, systemErrorCode } from "@acme/runtime/files";
import { OutputFolderError } from "../errors.js";
import type { FileOutputKind } from "../files/result-values.js";
import { recordLimits, storageLimits } from "../limits.js";

/** The files of one run; all paths are absolute. */
export interface RunPaths {
  /** The function's name in file names. */
  readonly name: string;
  readonly folder: string;
  readonly container: string;
  /** The folder of the per-call result files. */
  readonly payload: string;
  /** The payload folder's path relative to the container. */
  readonly payloadName: string;
  /** `.acme`, or a subfolder of it for each additional function that shares the run folder. */
  readonly records: string;
  readonly run: string;
  readonly inputs: string;
  /** The numbers of the calls and which are pending, once the plan has been revised. */
  readonly calls: string;
  /** The record of the input files' versions. */
  readonly files: string;
  /** The folder of the workers' file observations. `sources` holds the stored copies of the user's modules. */
  readonly observed: string;
  readonly sources: string;
  /** The folder in which calls note what they overwrite, and leave their trails. It exists only during a session. */
  readonly overwrites: string;
  /** The results that updates have replaced. */
  readonly replaced: string;
  /** The pickles of a function from Python, and of its arguments. */
  readonly objects: string;
  /**
   * Where workers write results: `payload` in revision 0, and a staging folder inside it in later
   * revisions. Packs are always in `payload`, since each record names its revision.
   */
  readonly written: string;
  /** The recorded arguments of the calls, if the inputs can be read only once. */
  readonly taken: string;
  /** The hashes of those arguments, by which a resume compares them. */
  readonly takenKeys: string;
  /** The calls of a growing map. */
  readonly submitted: string;
  /** A shortened record of the arguments, if the inputs are large. */
  readonly inputColumns: string;
  readonly attributes: string;
  /** The commands and options of the sessions in full, where `provenance` leaves something out. */
  readonly privateSessions: string;
  /** The options of the last detached start. */
  readonly detachOptions: string;
  readonly journal: string;
  readonly errors: string;
  /** The folder of the calls' logs. All functions share it, and each file name includes the function's name. */
  readonly logs: string;
  /** These three files are meant for users, so they are not hidden. */
  readonly provenance: string;
  readonly failures: string;
  readonly report: string;
}

/** The properties of a run, besides its folder, that determine its paths. */
export interface RunPathOptions {
  readonly name: string;
  readonly kind?: FileOutputKind | undefined;
  /** True if another function used the folder first. */
  readonly isGuest?: boolean;
  /**
   * The accepted revision. Each revision has its own record files, so replacing `run.json` switches them
   * all at once.
   */
  readonly revision?: number | undefined;
}

export function runPaths(folder: string, location: RunPathOptions): RunPaths {
  const { name, kind, isGuest, revision = 0 } = location;
  const revisionPath = (baseName: string) =>
    join(records, `${baseName}${revision ? `-${revision}` : ""}.msgpack`);
  const main = mainRecords(folder);
  const records = isGuest ? join(main, guestFolder(name)) : main;
  const payloadName = kind === "serialized" ? "." : `${name}_payload`;
  const payload = join(folder, payloadName);
  const visiblePath = (baseName: string, type = "json") =>
    join(folder, `${baseName}${isGuest ? `_${name}` : ""}.${type}`);
  return {
    name,
    folder,
    container: join(folder, `${name}.h5`),
    payload,
    payloadName,
    records,
    run: join(records, "run.json"),
    inputs: revisionPath("inputs"),
    calls: revisionPath("calls"),
    files: join(records, "files.json"),
    observed: join(records, ".observed"),
    overwrites: join(records, ".overwrites"),
    sources: join(records, ".sources"),
    replaced: join(records, ".replaced"),
    // Always in the main records folder, because Python writes the pickles before it is known whether this
    // function's records go in a subfolder.
    objects: join(main, `.objects-${name}`),
    written:
      revision === 0 || kind === "packed" ? payload : stagingFolder({ payload, name }, revision),
    taken: join(records, "arguments.msgpack"),
    takenKeys: join(records, "argument-keys.ndjson"),
    submitted: join(records, "submitted.ndjson"),
    inputColumns: join(records, "input-columns.msgpack"),
    attributes: join(records, "attributes.msgpack"),
    privateSessions: join(records, "private-sessions.json"),
    detachOptions: join(records, "detach-options.json"),
    journal: join(records, "manifest.ndjson"),
    errors: join(records, "errors"),
    logs: join(main, "logs"),
    provenance: visiblePath("provenance"),
    failures: visiblePath("failures"),
    report: visiblePath("report", "html"),
  };
}

/** Whether an entry of a run folder is one that acme writes for the run of this name. */
export function isRunFile(entry: string, name: string): boolean {
  const rest = entry.startsWith(name) ? entry.slice(name.length) : "";
  if (/^(?:(?:\.before-\d+)?\.h5|_payload|_\d+\.(?:\w+\.)?(?:h5|msgpack|pickle))$/.test(rest))
    return true;
  return /^(?:(?:provenance|failures)\.json|report\.html)$/.test(entry.replace(`_${name}.`, "."));
}

/** The folder where workers write a revision's results before they are moved to their final names. */
export const stagingFolder = (
  paths: Pick<RunPaths, "payload" | "name">,
  revision: number,
): string => join(paths.payload, `.${paths.name}.next-${revision}`);

/** Returns the revision in a staging folder's name, or undefined for any other name. */
export function parseStagedRevision(file: string, name: string): number | undefined {
  const prefix = `.${name}.next-`;
  const digits = file.startsWith(prefix) ? file.slice(prefix.length) : "";
  return /^(?:0|[1-9]\d*)$/.test(digits) ? Number(digits) : undefined;
}

/** The records folder of the first function that used this run folder. */
export const mainRecords = (runFolder: string): string => join(runFolder, ".acme");

/** Reserved subfolders of `.acme`, which are not a function's records. */
const reservedFolders = ["errors", "logs"];

/** Returns the name of a guest function's records folder, avoiding the reserved names. */
const guestFolder = (name: string): string => (reservedFolders.includes(name) ? `${name}~` : name);

/** Returns the function that a subfolder of `.acme` belongs to, if any. */
export const guestFunctionName = (folder: string): string | undefined =>
  reservedFolders.includes(folder) || folder.startsWith(".") ? undefined : folder.replace("~", "");

/** Returns the path of a stored function, which is named after the first 16 digits of its hash. */
export const codePath = ({ records }: RunPaths, hash: string): string =>
  join(records, `code-${hash.slice(0, 16)}.msgpack`);

/** Returns the path of what other users may know about a stored function. */
export const codeSummaryPath = ({ records }: RunPaths, hash: string): string =>
  join(records, `summary-${hash.slice(0, 16)}.msgpack`);

/** Runs `visit` for each file, with limited concurrency. */
export async function forEachFile<T>(
  files: Iterable<T>,
  visit: (file: T) => Promise<void>,
): Promise<void> {
  const queue = [...files];
  const visitRemaining = async () => {
    for (let next = queue.pop(); next !== undefined; next = queue.pop()) await visit(next);
  };
  await Promise.all(Array.from({ length: recordLimits.filesAtOnce }, visitRemaining));
}

/**
 * Converts a function's name for use in file names, or returns `anonymous`. If characters are replaced or
 * cut off, a hash of the full name is appended to keep different names distinct.
 */
export function fileNameOf(fn: { readonly name: string }): string {
  const name = toPlainFileName(fn);
  // Spaces need no hash, because they are common, as in the names that `bind` creates.
  const isUnchanged = name === fn.name.replaceAll(" ", "_") || fn.name === "";
  return isUnchanged ? name : toHashedFileName(fn);
}

/** The file name without a hash, which a stored run may have. `größe` and `grüße` get the same name. */
export function toPlainFileName(fn: { readonly name: string }): string {
  const name = fn.name.replaceAll(/[^A-Za-z0-9_.-]/g, "_").slice(0, storageLimits.nameChars);
  // A leading dot would hide the files, a leading dash looks like an option.
  return name.replace(/^[.-]/, "_") || "anonymous";
}

/** The file name with a hash of the function's full name appended. */
export function toHashedFileName(fn: { readonly name: string }): string {
  const hashSuffix = createHash("sha256")
    .update(fn.name)
    .digest("hex")
    .slice(0, storageLimits.markChars);
  return `${toPlainFileName(fn).slice(0, storageLimits.nameChars - hashSuffix.length - 1)}-${hashSuffix}`;
}

/**
 * Creates the run folder if it does not exist. The payload folder is created later, with the records.
 *
 * @param outputDir - relative to this process's working directory; defaults to `./ACME_<stamp>`
 * @throws OutputFolderError if the folder cannot be created or written to
 */
export const makeRunFolder = (outputDir: string | undefined): Promise<string> =>
  outputDir === undefined ? createTimestampedFolder() : createNamedFolder(outputDir);

/** Removes an automatically named run folder if it is empty. */
export async function removeIfEmpty(folder: string): Promise<void> {
  if (isRunFolderName(basename(folder))) await cleanUpIfEmpty(folder);
}

/** Whether acme generated this folder name. Other folders that start with `ACME_` belong to the user. */
export const isRunFolderName = (name: string): boolean => /^ACME_\d{8}-\d{6}-\d{6}$/.test(name);

/** Resolves a path, expanding `~` as a shell does. */
export const givenFolder = (path: string): string =>
  resolve(path.replace(/^~(?=\/|$)/, homeFolder()));

async function createNamedFolder(outputDir: string): Promise<string> {
  const folder = givenFolder(outputDir);
  try {
    makeFolder(folder, 0o777);
    await access(folder, constants.W_OK);
    return folder;
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new OutputFolderError(folder, reason, error);
  }
}

async function createTimestampedFolder(): Promise<string> {
  for (let tries = 1; ; tries++) {
    const path = resolve(
      `ACME_${preciseStamp(new Date(), Math.floor(performance.now() * 1000) % 1000)}`,
    );
    try {
      await mkdir(path);
      return path;
    } catch (error) {
      if (systemErrorCode(error) !== "EEXIST" || tries === storageLimits.namesTried) throw error;
    }
  }
}

/** `20260131-142501-123456`: local time down to the microsecond. */
function preciseStamp(now: Date, micros: number): string {
  const pad = (value: number) => String(value).padStart(3, "0");
  return `${formatStamp(now)}-${pad(now.getMilliseconds())}${pad(micros)}`;
}

/** The file with the error and stack of a failed call. */
export const errorFilePath = ({ errors, name }: RunPaths, id: number): string =>
  join(errors, `${name}_${id}.json`);
