// Ensures that every result has its own file and a journal entry, so that none is lost when the container
// is replaced or a new plan is accepted. Only the run's owner may do this.
//
// `secureResults` does that. `onlyInContainer` finds the results that it cannot save, so that a caller can keep the
// old container.

import { join } from "node:path";
import { inspectFile, syncFolder } from "@acme/hdf5";
import { existsNow, makeSubfolder, removeFileSync } from "@acme/runtime/files";
import { fieldsIn } from "../container/container.js";
import type { CallMetadata, DoneEntry, Journal } from "../records/journal.js";
import type { Ownership } from "../records/run-owner.js";
import type { CallState, RunState, StoredResult } from "../state/run-state.js";
import { promote } from "./staged-results.js";
import { unpackContainer } from "./unpack-container.js";

interface SecureOptions {
  readonly owner: Ownership;
  /** Whether to write back the results that only the container holds, because it is about to be replaced. */
  readonly restores: boolean;
  /**
   * `broken` removes damaged result files before their calls are rerun. `left-over` also removes temporary
   * files and staging folders, which is safe only while no worker is running.
   */
  readonly removes: "nothing" | "broken" | "left-over";
  /** Returns what else is known of a call whose result has no journal entry. */
  readonly metadataOf?: ((id: number, revision: number) => CallMetadata | undefined) | undefined;
}

/**
 * Moves staged results into the payload folder, unpacks results from the container if asked to, and adds the
 * missing journal entries.
 *
 * @param calls - the calls as found by `state`
 * @returns each call's newest result, by call number
 */
export async function secureResults(
  state: RunState,
  calls: readonly CallState[],
  journal: Journal,
  { owner, restores, removes, metadataOf }: SecureOptions,
): Promise<Map<number, StoredResult>> {
  const { paths } = state.storedRun;
  const results = new Map<number, StoredResult>();
  const containerCalls = restores
    ? calls.filter(({ newest }) => newest?.place === "container")
    : [];
  owner.refuseUnlessHeld();
  if (containerCalls.length > 0) makeSubfolder(paths.payload);
  const restoredResults =
    containerCalls.length === 0 ? undefined : await unpackContainer(state, containerCalls);
  let isChanged = false;
  for (const { id, newest, entry: oldEntry } of calls) {
    if (newest === undefined) continue;
    const written = restoredResults?.get(id) ?? newest.written;
    const staysInContainer = newest.place === "container" && !restoredResults?.has(id);
    if (staysInContainer || (newest.place === "payload" && newest.entry !== undefined)) {
      results.set(id, newest);
      continue;
    }
    const metadata = newest.entry === undefined && metadataOf?.(id, newest.revision);
    const entry = { ...metadata, ...toDoneEntry(id, { ...newest, written }) };
    if (newest.place !== "staging") journal.add(entry);
    // An attempt that ran out of room may have moved it already.
    else if (existsNow(join(newest.folder, entry.file)))
      promote(state, journal, { folder: newest.folder, entry, older: oldEntry });
    results.set(id, { ...newest, written, entry, place: "payload", folder: paths.payload });
    isChanged = true;
  }
  if (isChanged) await Promise.all([journal.sync(), syncFolder(paths.payload)]);
  if (removes !== "nothing") removeBroken(owner, calls, results);
  if (removes === "left-over") await removeLeftovers(owner, state, results);
  return results;
}

function toDoneEntry(
  i: number,
  { written, entry, revision, codeHash, endedMs }: StoredResult,
): DoneEntry {
  const { codeHash: _, packed: __, ...file } = written;
  return {
    ...entry,
    state: "done",
    t: endedMs,
    i,
    ...file,
    code: codeHash,
    revision,
    adopted: true,
  };
}

/** Removes damaged files, which a worker would mistake for an earlier attempt's result or fail to replace. */
function removeBroken(
  owner: Ownership,
  calls: readonly CallState[],
  results: ReadonlyMap<number, StoredResult>,
): void {
  for (const { id, broken } of calls) {
    if (broken !== undefined && !broken.packed && results.get(id)?.place !== "payload") {
      owner.refuseUnlessHeld();
      removeFileSync(broken.path);
    }
  }
}

async function removeLeftovers(
  owner: Ownership,
  state: RunState,
  results: ReadonlyMap<number, unknown>,
) {
  const { payload } = state;
  const files = [...payload.temporaries, ...payload.partsWithout((id) => results.has(id))];
  for (const file of files) await owner.delete(join(payload.folder, file));
  await removeStaging(owner, state);
}

/** Removes the staging folders and their remaining contents. */
export async function removeStaging(owner: Ownership, { staging }: RunState): Promise<void> {
  for (const [, { folder }] of staging) await owner.delete(folder);
}

/**
 * Returns the numbers of the calls whose results exist only in the container and cannot be restored from
 * it. There are two cases: the result is an object, of which the container has only the fields; or the
 * container is from an earlier plan, in which calls had different positions.
 */
export async function onlyInContainer(state: RunState, calls: readonly CallState[]) {
  const { run, paths } = state.storedRun;
  const lostCalls = calls.filter(({ at, newest, entry }) => at !== undefined && !newest && entry);
  const summary = lostCalls.length === 0 ? undefined : await inspectFile(paths.container, []);
  if (summary?.attributes.get("run_id") !== run.runId) return [];
  const containerResults = await state.held();
  const hasFields = fieldsIn(summary) !== undefined;
  const hasArrays = containerResults === undefined && !summary.attributes.has("results_are_in");
  const pending = new Set(state.storedRun.calls.pending);
  // An earlier plan's container cannot hold the result of a call that was still pending when the current
  // plan was accepted.
  const isStoredInContainer = ({ id, at, entry }: CallState) =>
    entry?.shapes
      ? hasArrays && !pending.has(id)
      : hasFields && (containerResults?.shows(at as number) ?? true);
  return lostCalls.filter(isStoredInContainer).map(({ id }) => id);
}
