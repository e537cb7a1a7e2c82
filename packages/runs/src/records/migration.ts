// Everything that is known of the run folders of earlier versions (schemas 1 and 2). Their records are
// translated as they are read; a folder becomes schema 3 only when a map's plan for it is accepted.
import { basename, resolve } from "node:path";
import { boundArgument, formerCodeHash } from "@acme/serialize";
import type { FileEntries, FileStamp, FileVersion } from "../core/file-versions.js";
import type { StorageRules } from "../files/result-values.js";
import type { RunPlace } from "./project-move.js";
import { sessionsIn } from "./provenance.js";
import type { RunFile } from "./run-file.js";
import type { RunPaths } from "./run-paths.js";

const currentSchema = 3;

/** Schema 3 with results in packs, which earlier versions would take for missing. */
const packedSchema = 4;

/** Only packed runs get the newer schema, so that earlier versions can go on with all others. */
export const schemaFor = (output: RunFile["output"]): RunFile["schema"] =>
  output === "packed" ? packedSchema : currentSchema;

export const isReadableSchema = (schema: unknown): boolean =>
  schema === 1 || schema === 2 || schema === currentSchema || schema === packedSchema;

/** Whether the folder was last planned by an earlier version, whose workers recorded no files. */
export const isOlderRun = ({ schema }: RunFile): boolean => schema < currentSchema;

/** What a run of any schema becomes with its next plan, before that plan's own changes. */
export const migratedRun = (run: RunFile): RunFile =>
  isOlderRun(run) ? { ...run, schema: currentSchema, migratedAt: run.revision ?? 0 } : run;

/**
 * The revision of a journal line that names none. Earlier versions wrote a line `outdated` for each result
 * that an update did not keep, so all others are valid for their last revision.
 */
export const revisionOfOlderLines = (run: RunFile): number =>
  run.migratedAt ?? (isOlderRun(run) ? (run.revision ?? 0) : 0);

/** Whether the results of a revision were made by an earlier version, which did not observe their calls. */
export const isOlderRevision = (run: RunFile, revision: number): boolean =>
  isOlderRun(run) || revision <= (run.migratedAt ?? -1);

/** Such a line: whatever file has the name of this call is no result, until a later line says so. */
export interface OutdatedEntry {
  readonly state: "outdated";
  readonly t: number;
  readonly i: number;
}

/** `files.json` of schemas 1 and 2: one version of each file, and the revision in which it last changed. */
type OlderFiles = readonly (readonly [string, FileStamp & { readonly since?: number }])[];

/** Differs from every file. */
const lostVersion: FileVersion = { bytes: -1, mtimeMs: 0, sha256: "unknown", from: 0 };

export function fileEntriesOf(stored: {
  readonly versions?: FileEntries;
  readonly files?: OlderFiles;
}): FileEntries {
  if (stored.versions !== undefined) return stored.versions;
  return (stored.files ?? []).map(([path, { bytes, mtimeMs, sha256, since = 0 }]) => {
    const version = { bytes, mtimeMs, sha256, from: since };
    return [path, since === 0 ? [version] : [lostVersion, version]];
  });
}

/** Where a run was begun whose `run.json` is too old to say so. */
export async function firstPlace({ provenance, folder }: RunPaths): Promise<RunPlace | undefined> {
  const [{ folder: cwd, options } = {}] = await sessionsIn(provenance);
  if (cwd === undefined) return undefined;
  return { cwd, folder: resolve(cwd, options?.outputDir ?? basename(folder)) };
}

/** The first version stacked results as float64 unless it was told otherwise; such a run goes on as it began. */
export function rulesAsBegun(rules: StorageRules, { resultDtype }: RunFile): StorageRules {
  const isOlder = rules.layout !== null && rules.dtype === null && resultDtype === "float64";
  return isOlder ? { ...rules, dtype: "float64" } : rules;
}

/** Earlier versions left objects out of a container that holds all other results. */
export const lacksFields = (hasFields: boolean, payloadNames: readonly string[]): boolean =>
  !hasFields && payloadNames.some((name) => /\.(?:msgpack|pickle)$/.test(name));

/** What the first version recorded of a function: a hash without the modules that it imports. */
export const olderCodeHash = (frames: readonly Uint8Array[]): string | undefined =>
  formerCodeHash(frames);

/** Earlier versions packed a command as a function of their own installation, bound to these frames. */
export const olderCommandFrames = (
  frames: readonly Uint8Array[],
): readonly Uint8Array[] | undefined => boundArgument(frames, "runCommand");
