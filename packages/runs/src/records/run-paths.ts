// The place of a run: where its files are, and the making of that place. Names are ACME's; the records lie
// in a hidden folder beside the results, because people look for results.

import { createHash } from "node:crypto";
import { access, constants, mkdir } from "node:fs/promises";
import { basename, join, resolve } from "node:path";
import { formatStamp, homeFolder } from "@acme/config";
import { makeFolder } from "@acme/credentials/process-space";
import { isTemporaryName } from "@acme/hdf5";
import { cleanUp, cleanUpIfEmpty, namesIn, systemCodeOf } from "@acme/runtime/files";
import { OutputFolderError } from "../errors.js";
import type { FileOutputKind } from "../files/result-values.js";
import { recordLimits, storageLimits } from "../limits.js";

/** The files of one run; all paths are absolute. */
export interface RunPaths {
  /** The function's name in file names. */
  readonly name: string;
  readonly folder: string;
  readonly container: string;
  /** Folder of the files of the calls. */
  readonly payload: string;
  /** The same as seen from the container. */
  readonly payloadName: string;
  /** `.acme`, or a folder in it for the second function whose results share a folder. */
  readonly records: string;
  readonly run: string;
  readonly inputs: string;
  /** The numbers of the calls and which are pending, once the plan has been revised. */
  readonly calls: string;
  /** The files that results were made from. */
  readonly files: string;
  /** What workers record of the files of their calls, and the stored texts of the user's modules. */
  readonly observed: string;
  readonly sources: string;
  /** The pickles of a function from Python, and of its arguments. */
  readonly objects: string;
  /**
   * Where workers write results: under the first plan that is `payload`, under later ones a folder in it.
   * Packs are always in `payload`, since each record names its revision.
   */
  readonly written: string;
  /** What the calls were given, where the inputs could be read only once. */
  readonly taken: string;
  /** The same in short, where the inputs are large. */
  readonly inputColumns: string;
  readonly attributes: string;
  readonly journal: string;
  readonly errors: string;
  /** What calls write; shared by all functions, whose names the files have. */
  readonly logs: string;
  /** Meant for people, so they are not hidden. */
  readonly provenance: string;
  readonly failures: string;
  readonly report: string;
}

/** What decides where the files of a run are, besides its folder. */
export interface PlaceInFolder {
  readonly name: string;
  readonly kind?: FileOutputKind | undefined;
  /** Another function was in the folder first. */
  readonly isGuest?: boolean;
  /** Of the accepted plan. Each revision has files of its own, so `run.json` switches all. */
  readonly revision?: number | undefined;
}

export function runPaths(folder: string, place: PlaceInFolder): RunPaths {
  const { name, kind, isGuest, revision = 0 } = place;
  const ofRevision = (title: string) =>
    join(records, `${title}${revision ? `-${revision}` : ""}.msgpack`);
  const main = mainRecords(folder);
  const records = isGuest ? join(main, guestFolder(name)) : main;
  const payloadName = kind === "serialized" ? "." : `${name}_payload`;
  const payload = join(folder, payloadName);
  const shown = (title: string, type = "json") =>
    join(folder, `${title}${isGuest ? `_${name}` : ""}.${type}`);
  return {
    name,
    folder,
    container: join(folder, `${name}.h5`),
    payload,
    payloadName,
    records,
    run: join(records, "run.json"),
    inputs: ofRevision("inputs"),
    calls: ofRevision("calls"),
    files: join(records, "files.json"),
    observed: join(records, ".observed"),
    sources: join(records, ".sources"),
    // Python writes them before it is known whether the run is a guest.
    objects: join(main, `.objects-${name}`),
    written:
      revision === 0 || kind === "packed" ? payload : stagingFolder({ payload, name }, revision),
    taken: join(records, "arguments.msgpack"),
    inputColumns: join(records, "input-columns.msgpack"),
    attributes: join(records, "attributes.msgpack"),
    journal: join(records, "manifest.ndjson"),
    errors: join(records, "errors"),
    logs: join(main, "logs"),
    provenance: shown("provenance"),
    failures: shown("failures"),
    report: shown("report", "html"),
  };
}

/** Where the workers of a revision write results, before they are moved to their names. */
export const stagingFolder = (
  paths: Pick<RunPaths, "payload" | "name">,
  revision: number,
): string => join(paths.payload, `.${paths.name}.next-${revision}`);

/** The revision whose staging folder has this name, if it is one. */
export function stagedRevisionIn(file: string, name: string): number | undefined {
  const prefix = `.${name}.next-`;
  const digits = file.startsWith(prefix) ? file.slice(prefix.length) : "";
  return /^(?:0|[1-9]\d*)$/.test(digits) ? Number(digits) : undefined;
}

/** The folder of the records of the function that was first here. */
export const mainRecords = (runFolder: string): string => join(runFolder, ".acme");

/** Folders in that of the records that belong to no function. */
const taken = ["errors", "logs"];

/** Of a function of such a name. */
const guestFolder = (name: string): string => (taken.includes(name) ? `${name}~` : name);

/** The function whose records are in a folder of that name; undefined: none. */
export const guestIn = (folder: string): string | undefined =>
  taken.includes(folder) || folder.startsWith(".") ? undefined : folder.replace("~", "");

/** The function of the first so many hexadecimal digits of its hash. */
export const codePath = ({ records }: RunPaths, hash: string): string =>
  join(records, `code-${hash.slice(0, 16)}.msgpack`);

/** Looks at files, a limited number at a time. */
export async function forEachFile<T>(
  files: Iterable<T>,
  look: (file: T) => Promise<void>,
): Promise<void> {
  const waiting = [...files];
  const lookOn = async () => {
    for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) await look(next);
  };
  await Promise.all(Array.from({ length: recordLimits.filesAtOnce }, lookOn));
}

/**
 * A function's name as it may stand in file names; `anonymous` for one without. Names that differ stay
 * different: where characters were replaced or left out, the end is made of all of them.
 */
export function fileNameOf(fn: { readonly name: string }): string {
  const name = plainFileNameOf(fn);
  // Names with spaces are ordinary, as those that `bind` gives.
  const isItself = name === fn.name.replaceAll(" ", "_") || fn.name === "";
  return isItself ? name : markedFileNameOf(fn);
}

/** The same without a mark, as earlier versions had it: `größe` and `grüße` are one. */
export function plainFileNameOf(fn: { readonly name: string }): string {
  const name = fn.name.replaceAll(/[^A-Za-z0-9_.-]/g, "_").slice(0, storageLimits.nameChars);
  // A leading dot would hide the files, a leading dash looks like an option.
  return name.replace(/^[.-]/, "_") || "anonymous";
}

/** The same with a mark that no other name has. */
export function markedFileNameOf(fn: { readonly name: string }): string {
  const mark = createHash("sha256").update(fn.name).digest("hex").slice(0, storageLimits.markChars);
  return `${plainFileNameOf(fn).slice(0, storageLimits.nameChars - mark.length - 1)}-${mark}`;
}

/**
 * What a crash left in a folder where nobody else writes now.
 *
 * @param of - only what would have become one of these files: others may use the folder too
 */
export async function removeTemporaries(folder: string, of?: readonly string[]): Promise<void> {
  const ours = of?.map((path) => `.${basename(path)}.`);
  for (const name of await namesIn(folder)) {
    if (!isTemporaryName(name)) continue;
    if (ours === undefined || ours.some((start) => name.startsWith(start))) {
      await cleanUp(join(folder, name));
    }
  }
}

/**
 * Makes the folder of a run, unless it is there; that of its results is made with its records.
 *
 * @param outputDir - relative to the working folder of this process; undefined: `./ACME_<stamp>`
 * @throws OutputFolderError if it cannot be made, or written to
 */
export const makeRunFolder = (outputDir: string | undefined): Promise<string> =>
  outputDir === undefined ? makeStamped() : makeGiven(outputDir);

/** Removes an empty payload folder, and a run folder that was made for it. */
export async function discardRunFolder(
  { folder, payload, container }: RunPaths,
  { withContainer }: { readonly withContainer: boolean },
): Promise<void> {
  if (withContainer) await cleanUp(container);
  // Others may have put files there meanwhile; then it stays.
  if (payload !== folder) await cleanUpIfEmpty(payload);
  await removeIfEmpty(folder);
}

/** Removes a run folder that was made for a run and holds nothing. */
export async function removeIfEmpty(folder: string): Promise<void> {
  if (isRunFolderName(basename(folder))) await cleanUpIfEmpty(folder);
}

/** Whether we made up this name: what others call `ACME_…` is theirs. */
export const isRunFolderName = (name: string): boolean => /^ACME_\d{8}-\d{6}-\d{6}$/.test(name);

/** Absolute; `~` is the home folder, as shells have it. */
export const givenFolder = (path: string): string =>
  resolve(path.replace(/^~(?=\/|$)/, homeFolder()));

async function makeGiven(outputDir: string): Promise<string> {
  const folder = givenFolder(outputDir);
  try {
    makeFolder(folder, 0o777);
    await access(folder, constants.W_OK);
    return folder;
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    throw new OutputFolderError(folder, why, error);
  }
}

async function makeStamped(): Promise<string> {
  for (let tries = 1; ; tries++) {
    const path = resolve(
      `ACME_${preciseStamp(new Date(), Math.floor(performance.now() * 1000) % 1000)}`,
    );
    try {
      await mkdir(path);
      return path;
    } catch (error) {
      if (systemCodeOf(error) !== "EEXIST" || tries === storageLimits.namesTried) throw error;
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
