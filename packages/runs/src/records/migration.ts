// Supports the run folders of older releases (schemas 1 and 2). Their records are converted as they are
// read. A folder is upgraded to schema 3 only when a new plan for it is accepted.
import { basename, resolve } from "node:path";
import { boundArgument, formerCodeHash } from "@acme/serialize";
import type { FileEntries, FileStamp, FileVersion } from "../core/file-versions.js";
import type { StorageRules } from "../files/result-values.js";
import type { RunLocation } from "./project-move.js";
import { sessionsIn } from "./provenance.js";
import type { RunFile } from "./run-file.js";
import type { RunPaths } from "./run-paths.js";

const currentSchema = 3;

/** Schema 3 with results in packs, which older releases would consider missing. */
const packedSchema = 4;

/** Only packed runs get the newer schema, so that older releases can still resume all other runs. */
export const schemaFor = (output: RunFile["output"]): RunFile["schema"] =>
  output === "packed" ? packedSchema : currentSchema;

export const isReadableSchema = (schema: unknown): boolean =>
  schema === 1 || schema === 2 || schema === currentSchema || schema === packedSchema;

/** Whether the folder was last planned by an earlier version, whose workers recorded no files. */
export const isOlderRun = ({ schema }: RunFile): boolean => schema < currentSchema;

/** Upgrades a run's description to the current schema, as the basis for its next plan. */
export const migratedRun = (run: RunFile): RunFile =>
  isOlderRun(run) ? { ...run, schema: currentSchema, migratedAt: run.revision ?? 0 } : run;

/**
 * Returns the revision for journal lines that have none. Older releases wrote an `outdated` line for each
 * result that an update dropped, so all other results are valid for the last revision that they planned.
 */
export const revisionOfOlderLines = (run: RunFile): number =>
  run.migratedAt ?? (isOlderRun(run) ? (run.revision ?? 0) : 0);

/** Whether the results of a revision were made by an earlier version, which did not observe their calls. */
export const isOlderRevision = (run: RunFile, revision: number): boolean =>
  isOlderRun(run) || revision <= (run.migratedAt ?? -1);

/** A journal line from older releases. The call's file is invalid until a later `done` line. */
export interface OutdatedEntry {
  readonly state: "outdated";
  readonly t: number;
  readonly i: number;
}

/** `files.json` of schemas 1 and 2: one version of each file, and the revision in which it last changed. */
type LegacyFiles = readonly (readonly [string, FileStamp & { readonly since?: number }])[];

/** Stands for a version that was not recorded, and never matches a real file. */
const unknownVersion: FileVersion = { bytes: -1, mtimeMs: 0, sha256: "unknown", from: 0 };

export function readFileEntries(stored: {
  readonly versions?: FileEntries;
  readonly files?: LegacyFiles;
}): FileEntries {
  if (stored.versions !== undefined) return stored.versions;
  return (stored.files ?? []).map(([path, { bytes, mtimeMs, sha256, since = 0 }]) => {
    const version = { bytes, mtimeMs, sha256, from: since };
    return [path, since === 0 ? [version] : [unknownVersion, version]];
  });
}

/** Reads from the provenance where a run was started, if its `run.json` is too old to record that. */
export async function originalLocation({
  provenance,
  folder,
}: RunPaths): Promise<RunLocation | undefined> {
  const [{ folder: cwd, options } = {}] = await sessionsIn(provenance);
  if (cwd === undefined) return undefined;
  return { cwd, folder: resolve(cwd, options?.outputDir ?? basename(folder)) };
}

/** The first release stacked results as float64 by default. Runs that it started keep that type. */
export function rulesAsBegun(rules: StorageRules, { resultDtype }: RunFile): StorageRules {
  const hasLegacyDtype = rules.layout !== null && rules.dtype === null && resultDtype === "float64";
  return hasLegacyDtype ? { ...rules, dtype: "float64" } : rules;
}

/** Whether a container lacks the fields of object results, which earlier releases did not store in it. */
export const lacksFields = (hasFields: boolean, payloadNames: readonly string[]): boolean =>
  !hasFields && payloadNames.some((name) => /\.(?:msgpack|pickle)$/.test(name));

/** Returns a function's hash as the first release computed it, without the imported modules. */
export const olderCodeHash = (frames: readonly Uint8Array[]): string | undefined =>
  formerCodeHash(frames);

/** Extracts a command's frames from the older format, which bound them to that installation's `runCommand`. */
export const olderCommandFrames = (
  frames: readonly Uint8Array[],
): readonly Uint8Array[] | undefined => boundArgument(frames, "runCommand");
