// Converts what earlier releases have recorded of a run into the evidence that a plan compares. This happens in memory,
// each time that the run is opened. The folder changes only when a plan is accepted.

import {
  type Evidence,
  mayBeCredential,
  type ObservedLine,
  type ResultInfo,
  softwareVersion,
  variableState,
} from "@acme/changes";
import { getPickled } from "@acme/futures";
import {
  adoptEarlierResults,
  adoptUnrecorded,
  type FileRecord,
  type StoredResult,
  type StoredRun,
  withEarlierResults,
} from "@acme/runs";
import { codeText } from "../../dependencies/acme-files.js";
import type { CodeFiles } from "../../dependencies/code-files.js";
import { hasStreams } from "../../dependencies/settings.js";
import type { MapInFolder } from "../../options/compute-options.js";
import { RepeatedDraws } from "../../report/repeated-draws.js";
import { adoptedSettings } from "../../stored/migrations/former-map.js";
import { storedCommand } from "../../stored/stored-code.js";

interface OpenedRun {
  readonly map: MapInFolder;
  readonly storedRun: StoredRun;
  readonly results: ReadonlyMap<number, ResultInfo & Partial<StoredResult>>;
  readonly record: FileRecord;
  readonly code: CodeFiles;
}

export function migratedEvidence(
  run: OpenedRun,
  evidence: Evidence,
  facts: Parameters<typeof withEarlierResults>[2],
): Evidence {
  const earlier = withEarlierResults(run, evidence, facts);
  const generator = copiedGenerator(run);
  const revisionOf: Evidence["revisionOf"] = (revision) => {
    const record = earlier.revisionOf(revision);
    if (!record || !generator || record.settings.some(([kind]) => kind === "streams"))
      return record;
    return { ...record, settings: [...record.settings, ["streams", generator, ""]] };
  };
  return {
    ...evidence,
    ...earlier,
    revisionOf,
    // A migration may add to them.
    get acceptances() {
      return evidence.acceptances;
    },
  };
}

/**
 * Up to 0.5.0, the calls of a Python map could get copies of one random generator, and so draw the same numbers. This
 * returns the name of one whose numbers the stored results may share. Only draws from the generators of modules were
 * recorded.
 */
function copiedGenerator({ map, results }: OpenedRun): string | undefined {
  if (!hasStreams(map) || results.size < 2) return undefined;
  const draws = new RepeatedDraws();
  for (const [id, { entry }] of results) draws.add(id, entry?.randomStates);
  return draws.repeat?.generator ?? getPickled(map.fn)?.streams?.generators[0];
}

/** Completes the run's record with today's state, and returns the observations to add once a plan is accepted. */
export async function adoptedLines(run: OpenedRun, evidence: Evidence): Promise<ObservedLine[]> {
  const { map, storedRun, results, code } = run;
  const present = {
    softwareVersion,
    variableState,
    isSecret: mayBeCredential,
    readScriptVariables: async () =>
      (await storedCommand(storedRun).catch(() => undefined))?.script?.inherited,
  };
  return [
    ...(await adoptEarlierResults(run, evidence, present)),
    ...adoptedSettings(map.fn, results.values(), map.cwd),
    ...adoptUnrecorded(run, evidence, () => codeText(map, { ...code, helpers: [] })),
  ];
}
