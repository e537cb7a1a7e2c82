// Reads what a session needs to know once its run has been opened: attributes, warnings, the files to watch,
// and what earlier sessions have left. Changes nothing.
import { type Attributes, encodeFile, file } from "@acme/hdf5";
import {
  earlierAttributes,
  provenanceAttributes,
  type RunWarning,
  readTaken,
  type SessionStart,
  type TakenEntries,
} from "@acme/runs";
import { namesIn } from "@acme/runtime/files";
import { batchHabitWarnings } from "../rerun/batch-habits.js";
import type { OwnedRun } from "./open-run.js";
import type { MapOnDisk } from "./plan-run.js";
import { warningsOfPlan } from "./run-warnings.js";
import { SessionFiles } from "./session-files.js";

/** What is known of a run when it has been opened. */
export interface SessionSetup {
  readonly map: MapOnDisk;
  readonly run: OwnedRun;
  readonly files: SessionFiles;
  readonly warnings: RunWarning[];
  /** Warnings about the text of the code, which are shown while there are calls to make and not stored. */
  readonly habits: readonly string[];
  readonly start: SessionStart;
  readonly attributes: Attributes;
  readonly errorFiles: readonly string[];
  readonly taken: TakenEntries | undefined;
}

/**
 * @param session - `own`: the attributes that the map itself gives
 * @throws Hdf5Error for attributes that cannot be stored
 */
export async function readSessionSetup(
  map: MapOnDisk,
  run: OwnedRun,
  { start, own }: { readonly start: SessionStart; readonly own: Attributes },
): Promise<SessionSetup> {
  const { paths } = run.storedRun;
  const earlier = run.isNew ? {} : await earlierAttributes(paths.attributes);
  const { inputs_revision: _, ...kept } = earlier;
  const attributes = { ...kept, ...provenanceAttributes(run.storedRun.run, start), ...own };
  // Now, so that nobody waits for a cluster only to learn that they cannot be written.
  encodeFile(file({ attributes }));
  const errorFiles = await namesIn(paths.errors);
  const taken = await readTaken(paths);
  const files = await SessionFiles.of(map, run);
  const warnings = await warningsOfPlan(map, run);
  const { codeFiles } = run.planned?.compared ?? {};
  const habits =
    codeFiles && run.kept.size < map.inputs.count ? batchHabitWarnings(map, codeFiles) : [];
  return { map, run, files, warnings, habits, start, attributes, errorFiles, taken };
}
