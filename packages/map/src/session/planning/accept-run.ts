// `acceptRun` commits a run's plan, which says what to keep and what to recompute. Every existing result first gets
// its own file and journal entry, so that the container (the HDF5 file with all results) can be replaced without
// loss. Then the run's records are switched to the new plan.

import { rename } from "node:fs/promises";
import { basename } from "node:path";
import { missedUsageIn } from "@acme/calls";
import { taskIdAt } from "@acme/changes";
import type { PublishOptions } from "@acme/hdf5";
import {
  acceptPlan,
  deleteReplaced,
  dropObjects,
  Journal,
  mergeObservations,
  onlyInContainer,
  restoreResults,
  type StoredResult,
  type StoredRun,
  secureResults,
  writeFrames,
} from "@acme/runs";
import { makeSubfolder } from "@acme/runtime/files";
import { encodeValue } from "@acme/serialize";
import { storeProgram } from "../../options/program-state.js";
import { indexRun } from "../../status/run-index.js";
import { dropEarlierFunctions, encodeSummary } from "../../stored/stored-code.js";
import { storeRequests } from "../../stored/stored-requests.js";
import type { SessionSetup } from "../session-setup.js";
import type { OwnedRun } from "./open-run.js";

/** An old container that holds the only copy of some results. It is kept until they have been recomputed. */
export interface KeptContainer {
  readonly path: string;
  /** The numbers of the calls whose results exist only in this container. */
  readonly ids: readonly number[];
}

export interface AcceptedPlan {
  readonly journal: Journal;
  /** The newest result of each call that has one, by its number. */
  readonly results: ReadonlyMap<number, StoredResult>;
  readonly keptContainer: KeptContainer | undefined;
}

/**
 * @param nextRun - the run as it is to be written
 * @throws OutputExistsError if another process has begun a run here meanwhile; errors of the file system
 */
export async function acceptRun(
  run: OwnedRun,
  nextRun: StoredRun,
  { files, attributes }: Pick<SessionSetup, "files" | "attributes">,
): Promise<AcceptedPlan> {
  const { state, calls, planned, isContainerComplete, owner } = run;
  const journal = await Journal.open(nextRun.paths.journal, owner);
  try {
    // A detached run's coordinator removes only broken files. Other files may belong to workers that kept
    // running after the previous coordinator exited.
    const removes = planned === undefined ? "broken" : "left-over";
    const results = await secureResults(state, calls, journal, {
      owner,
      restores: !isContainerComplete,
      removes,
      metadataOf: missedUsageIn(nextRun.paths.records),
    });
    const keptContainer = await keepContainer(run);
    const { frames } = await encodeValue(attributes);
    const storeAttributes = (options?: PublishOptions) =>
      writeFrames(nextRun.paths.attributes, frames, { ...options, replace: true });
    if (planned === undefined) await storeAttributes();
    else {
      const { code, inputs } = planned;
      await mergeObservations(owner, nextRun.paths, files.ownerObservations);
      const followers = (after: Promise<unknown>) => [
        storeAttributes({ after, syncsFolder: false }),
        storeProgram(owner, nextRun, files.program, after),
      ];
      const codeSummary = await encodeSummary(code);
      const records = { code, codeSummary, inputs, ...files.texts, files: files.record, followers };
      await acceptPlan(owner, { before: state.storedRun, next: nextRun, ...records });
      const { restored } = planned.compared.plan;
      await restoreResults(restored, { state, journal, next: nextRun, results });
      state.replaced.prune();
      if (nextRun.run.output === "packed") {
        if (state.replaced.isTooLarge) await deleteReplaced(owner, nextRun);
        await dropEarlierFunctions(owner, nextRun);
      }
      await storeRequests(owner, nextRun, planned.requests);
      if (planned.objectFiles !== undefined)
        await dropObjects(owner, nextRun.paths, planned.objectFiles);
      // Not awaited: a slow home folder must not hold up the map.
      void indexRun(nextRun);
    }
    makeSubfolder(nextRun.paths.payload);
    if (run.kept.size !== nextRun.run.count) makeSubfolder(nextRun.paths.written);
    return { journal, results, keptContainer };
  } catch (error) {
    await journal.close();
    throw error;
  }
}

/** Renames the old container if it holds the only copy of some results, so that the new one does not replace it. */
async function keepContainer({
  state,
  calls,
  isContainerComplete,
  owner,
}: OwnedRun): Promise<KeptContainer | undefined> {
  const ids = isContainerComplete ? [] : await onlyInContainer(state, calls);
  if (ids.length === 0) return undefined;
  const { container } = state.storedRun.paths;
  const path = container.replace(/\.h5$/, `.before-${state.journal.sessions + 1}.h5`);
  owner.refuseUnlessHeld();
  await rename(container, path);
  return { path, ids };
}

/**
 * Deletes the old container if all its results have been recomputed. Otherwise returns a warning.
 *
 * @param done - the session's results, by position
 */
export async function dropKeptContainer(
  { storedRun, owner }: OwnedRun,
  keptContainer: KeptContainer | undefined,
  done: ReadonlyMap<number, unknown>,
): Promise<string | undefined> {
  if (keptContainer === undefined) return undefined;
  const recomputedIds = new Set([...done.keys()].map((at) => taskIdAt(storedRun.calls, at)));
  if (!keptContainer.ids.every((id) => recomputedIds.has(id)))
    return `the files of some results are gone: ${basename(keptContainer.path)} has what is left of them`;
  await owner.delete(keptContainer.path);
  return undefined;
}
