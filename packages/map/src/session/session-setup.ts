// Prepares a session (one start or resume of a run). `findMapFolder` finds or creates the run folder. Once the run
// is open, `readSessionSetup` gathers the container's attributes, the warnings, the files to watch and the records
// of earlier sessions.

import type { HashFiles } from "@acme/changes";
import { type Attributes, encodeFile, file } from "@acme/hdf5";
import {
  earlierAttributes,
  type GitState,
  givenFolder,
  makeRunFolder,
  provenanceAttributes,
  type RunWarning,
  readTaken,
  type SessionStart,
  type TakenEntries,
} from "@acme/runs";
import { namesIn } from "@acme/runtime/files";
import { removeOldRunFolders } from "../control/cleanup.js";
import type { MapDefinition } from "../options/compute-options.js";
import { checkAmbiguities } from "../rerun/ambiguities.js";
import { acceptedLines } from "../rerun/refusal.js";
import type { OwnedRun } from "./planning/open-run.js";
import { type MapOnDisk, toMapOnDisk } from "./planning/plan-run.js";
import { warningsOfPlan } from "./run-warnings.js";
import { SessionFiles } from "./session-files.js";

/** What is known of a run when it has been opened. */
export interface SessionSetup {
  readonly map: MapOnDisk;
  readonly run: OwnedRun;
  readonly files: SessionFiles;
  readonly warnings: RunWarning[];
  /** Warnings about the code, such as its batch-script habits. They are shown if calls remain, and are not stored. */
  readonly codeWarnings: readonly string[];
  readonly start: SessionStart;
  /** The state of the user's checkout. Git may still be running. */
  readonly git: Promise<GitState | undefined>;
  readonly attributes: Attributes;
  readonly errorFiles: readonly string[];
  readonly taken: TakenEntries | undefined;
}

/**
 * @param session - `own` holds the attributes that come from the map itself
 * @throws AmbiguityError; Hdf5Error for attributes that cannot be stored
 */
export async function readSessionSetup(
  map: MapOnDisk,
  run: OwnedRun,
  { start, git, own }: Pick<SessionSetup, "start" | "git"> & { readonly own: Attributes },
): Promise<SessionSetup> {
  const { paths } = run.storedRun;
  const { planned, isNew } = run;
  const codeWarnings = planned
    ? [
        ...checkAmbiguities(map, { compared: planned.compared, isNew }),
        ...acceptedLines(planned.compared.facts),
      ]
    : [];
  const storedAttributes = run.isNew ? {} : await earlierAttributes(paths.attributes);
  const { inputs_revision: _, ...keptAttributes } = storedAttributes;
  const attributes = {
    ...keptAttributes,
    ...provenanceAttributes(run.storedRun.run, start),
    ...own,
  };
  // Validate the attributes now, before the user has waited for a cluster.
  encodeFile(file({ attributes }));
  const errorFiles = await namesIn(paths.errors);
  const taken = await readTaken(paths);
  const files = await SessionFiles.create(map, run);
  const warnings = warningsOfPlan(map, run);
  return { map, run, files, warnings, codeWarnings, start, git, attributes, errorFiles, taken };
}

/** Finds or makes a map's folder. `notes` has the messages of the cleanup of old run folders. */
export async function findMapFolder(
  definition: MapDefinition,
  hashOnWorkers: HashFiles,
): Promise<{ readonly map: MapOnDisk; readonly notes: readonly string[] }> {
  const { outputDir, cleanupThresholdDays, advice } = definition.options;
  const partialMap = await toMapOnDisk(definition, hashOnWorkers);
  const notes =
    outputDir === undefined ? await removeOldRunFolders(cleanupThresholdDays, advice) : [];
  // A coordinator's folder exists, unless the user has just moved or deleted it.
  const isExisting = definition.coordinator !== undefined && outputDir !== undefined;
  const folder = isExisting ? givenFolder(outputDir) : await makeRunFolder(outputDir);
  return { map: { ...partialMap, folder }, notes };
}
