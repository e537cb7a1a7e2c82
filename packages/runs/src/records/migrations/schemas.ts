// Supports the run folders of older releases (schemas 1 to 4). Their records are converted as they are read. A
// folder is upgraded only when a new plan for it is accepted.
//
// Schema 3 added the observations of workers, and schema 4 is the same with results in packs. Schema 5 has
// the dependencies of the package `changes`; `observations.ts` converts the others.
//
// Two terms differ here: an "older" run has schema 1 or 2 (`isOlderRun`), and an "earlier" revision was planned under
// any schema below the current one (`lastEarlierRevision`). The functions about schemas come first. Each of the rest
// handles one record or default that has changed.
import { basename, resolve } from "node:path";
import type { Acceptance } from "@acme/changes";
import { type FileEntries, type FileStamp, unknownFile } from "@acme/changes";
import { boundArgument, formerCodeHash } from "@acme/serialize";
import type { StorageRules } from "../../files/result-values.js";
import type { RunLocation } from "../project-move.js";
import type { sessionsIn } from "../provenance.js";
import type { RunFile } from "../run-file.js";
import type { RunPaths } from "../run-paths.js";

export const currentSchema = 5;

export const isReadableSchema = (schema: unknown): boolean =>
  Number.isInteger(schema) && Number(schema) >= 1 && Number(schema) <= currentSchema;

/** Whether the folder was last planned by a release whose workers recorded no files. */
export const isOlderRun = ({ schema }: RunFile): boolean => schema < 3;

/** The last revision that an earlier release planned, or -1 if there is none. */
export const lastEarlierRevision = (run: RunFile): number =>
  run.schema < currentSchema ? (run.revision ?? 0) : (run.earlierUntil ?? -1);

/** Upgrades a run's description to the current schema, as the basis for its next plan. */
export function migratedRun(run: RunFile): RunFile {
  if (run.schema === currentSchema) return run;
  const { revision = 0 } = run;
  return {
    ...run,
    schema: currentSchema,
    earlierUntil: revision,
    ...(isOlderRun(run) && { migratedAt: revision }),
  };
}

/**
 * Returns the revision for journal lines that have none. Older releases wrote an `outdated` line for each
 * result that an update dropped, so all other results are valid for the last revision that they planned.
 */
export const revisionOfOlderLines = (run: RunFile): number =>
  run.migratedAt ?? (isOlderRun(run) ? (run.revision ?? 0) : 0);

/** A journal line from older releases. The call's file is invalid until a later `done` line. */
export interface OutdatedEntry {
  readonly state: "outdated";
  readonly t: number;
  readonly i: number;
}

/** `files.json` of schemas 1 and 2: one version of each file, and the revision in which it last changed. */
type LegacyFiles = readonly (readonly [string, FileStamp & { readonly since?: number }])[];

export function readFileEntries(stored: {
  readonly versions?: FileEntries;
  readonly files?: LegacyFiles;
}): FileEntries {
  if (stored.versions !== undefined) return stored.versions;
  return (stored.files ?? []).map(([path, { bytes, mtimeMs, sha256, since = 0 }]) => {
    const version = { bytes, mtimeMs, sha256, from: since };
    return [path, since === 0 ? [version] : [{ ...unknownFile, from: 0 }, version]];
  });
}

/** Schemas 3 and 4 marked the versions of a code file that the user had accepted for earlier results. */
export const readEarlierAcceptances = (entries: FileEntries): Acceptance[] =>
  entries.flatMap(([path, versions]) =>
    versions.flatMap((version, at): Acceptance[] => {
      const { from = 0, isHarmless } = version as typeof version & { isHarmless?: boolean };
      // A result from before a version that was not accepted is outdated by that one.
      const isFirstChange = versions
        .slice(1, at)
        .every((one) => "isHarmless" in one || one.from === undefined);
      return isHarmless && isFirstChange
        ? [{ revision: from - 1, states: [["file", path, version]] }]
        : [];
    }),
  );

type Sessions = Awaited<ReturnType<typeof sessionsIn>>;

/** Tells from the provenance where a run was started, if its `run.json` is too old to record that. */
export function originalLocation(
  { folder }: RunPaths,
  sessions: Sessions,
): RunLocation | undefined {
  const [{ folder: cwd, options } = {}] = sessions;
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
