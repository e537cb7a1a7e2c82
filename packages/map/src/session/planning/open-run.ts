// `openRun` opens the run of a map: becomes its owner and computes a plan (what to keep and recompute), without any
// change visible to readers. The plan is accepted later, once the function and cluster have been checked, so that a
// rejected update loses no results. The coordinator of a detached run does not plan; it continues the plan that was
// accepted at submission.

import { isDeepStrictEqual } from "node:util";
import { taskIdAt } from "@acme/changes";
import {
  type CallState,
  closeRecords,
  earlierAttributes,
  isCopied,
  isInContainer,
  knownRun,
  NoRunError,
  type Ownership,
  ownAttributes,
  type RunFile,
  RunState,
  readRunFile,
  refuseLinks,
  releaseUnopened,
  removeIfEmpty,
  removeRecords,
  removeTemporaries,
  restoredResult,
  type StoredResult,
  type StoredRun,
} from "@acme/runs";
import { cleanUpIfEmpty } from "@acme/runtime/files";
import { awaitInForeground } from "../../control/await-stages.js";
import { takeOverRun } from "../../control/take-over.js";
import { recordStop } from "../../rerun/record-stop.js";
import { addSummaries } from "../../stored/stored-code.js";
import { defaultSizeWarnings } from "./default-sizes.js";
import { takeReservedOwner } from "./objects-folder.js";
import {
  loadAllCalls,
  type MapOnDisk,
  needsRevision,
  newRun,
  nextRun,
  type PackedMap,
  type ProposedPlan,
  packMap,
  planRun,
  resolveRunPaths,
} from "./plan-run.js";

/** As `checksSinceMs`, a time before any file was written, so that every result file is verified. */
const checkAllFiles = -1;

/** A run that this process owns. */
export interface OwnedRun {
  readonly owner: Ownership;
  /** The state of the folder when it was opened. `calls` includes removed calls. */
  readonly state: RunState;
  readonly calls: readonly CallState[];
  /** The run as it will be stored once the plan is accepted. */
  readonly storedRun: StoredRun;
  /** The serialized map and its plan. Undefined for a coordinator. */
  readonly planned: (PackedMap & Pick<ProposedPlan, "compared">) | undefined;
  /** The results that remain valid, by position. */
  readonly kept: ReadonlyMap<number, StoredResult>;
  /** Whether this session created the run. */
  readonly isNew: boolean;
  /** Warnings about resources that an earlier session requested and this session does not. */
  readonly sizeWarnings: readonly string[];
  /** True if the container holds all results and will not be rewritten. The per-call files may have been deleted. */
  readonly isContainerComplete: boolean;
  /** True if the container is complete and rewriting it would change nothing. */
  readonly isSettled: boolean;
}

/**
 * @throws OutputExistsError if there are results without records; RunInUseError, RunDetachedError,
 *   InputsChangedError, CodeChangedError, DeclaredFileError, FunctionShipError
 */
export async function openRun(map: MapOnDisk): Promise<OwnedRun> {
  const packed = map.coordinator === undefined ? await packMap(map) : undefined;
  const { paths, isGuest } = await resolveRunPaths(map);
  refuseLinks(paths);
  const owner = map.coordinator?.owner ?? takeReservedOwner(paths) ?? (await takeOverRun(paths));
  try {
    await removeTemporaries(owner, paths.records);
    await removeTemporaries(owner, map.folder, [paths.container, paths.provenance]);
    const existingRun = await readRunFile(paths.run);
    const run = existingRun ?? (packed && newRun(map, packed.inputs));
    if (run === undefined) throw new NoRunError(map.folder, "no longer holds the detached run");
    const storedRun = await knownRun(run, map.folder, isGuest);
    if (existingRun !== undefined) {
      await addSummaries(storedRun);
      await closeRecords(owner, paths);
    }
    if (map.foreground) await awaitInForeground(map, map.foreground, { storedRun, owner });
    const plannedRun = packed
      ? await openWithNewPlan(map, packed, storedRun)
      : await openWithAcceptedPlan(map, storedRun);
    const sizeWarnings = await defaultSizeWarnings(map, plannedRun.state, plannedRun.planned);
    return { ...plannedRun, owner, isNew: existingRun === undefined, sizeWarnings };
  } catch (error) {
    await releaseUnopened(owner, paths);
    throw error;
  }
}

type PlannedRun = Omit<OwnedRun, "owner" | "isNew" | "sizeWarnings">;

async function openWithNewPlan(
  map: MapOnDisk,
  packed: PackedMap,
  storedRun: StoredRun,
): Promise<PlannedRun> {
  let proposal = await planRun(map, packed, storedRun);
  const { state, compared } = proposal;
  if (compared.refusal !== undefined) {
    await recordStop(compared);
    throw compared.refusal;
  }
  const isComplete = (one: ProposedPlan) =>
    !needsRevision(one) && one.compared.plan.pending.length === 0;
  const isSettled =
    isComplete(proposal) && !map.inputs.isLazy && (await isContainerCurrent(map, state));
  if (!isSettled && copiesResults(map, storedRun, proposal.calls)) {
    // Verify every result file, so that a damaged file is not copied over a good result in the container.
    const calls = await loadAllCalls(state, checkAllFiles);
    const isIntact = calls.every(({ broken }) => broken === undefined);
    const isSame = isIntact && calls.every((one, k) => !one.newest === !proposal.calls[k]?.newest);
    const plan = isSame ? compared.plan : await compared.planFor(calls);
    proposal = { ...proposal, calls, compared: { ...compared, plan } };
  }
  const isContainerComplete =
    isComplete(proposal) && !map.inputs.growing && (await holdsAllResults(state));
  const next = nextRun(map, packed, proposal, isContainerComplete);
  const pending = new Set(proposal.compared.plan.pending);
  const newestById = new Map(proposal.calls.map((call) => [call.id, call.newest]));
  const kept = new Map<number, StoredResult>();
  for (let at = 0; newestById.size > 0 && at < (next.run.count ?? state.count); at++) {
    const id = taskIdAt(next.calls, at);
    const restored = proposal.compared.plan.restored.get(id);
    const result = restored
      ? restoredResult(restored, newestById.get(id), state, next)
      : !pending.has(id) && newestById.get(id);
    if (result) kept.set(at, result);
  }
  const { calls } = proposal;
  const packedPlan = { ...packed, compared: proposal.compared };
  return {
    state,
    calls,
    storedRun: next,
    planned: packedPlan,
    kept,
    isContainerComplete,
    isSettled,
  };
}

async function openWithAcceptedPlan(map: MapOnDisk, storedRun: StoredRun): Promise<PlannedRun> {
  const state = await RunState.load(storedRun);
  let calls = await loadAllCalls(state, state.lastWriteMs);
  if (copiesResults(map, storedRun, calls)) calls = await loadAllCalls(state, checkAllFiles);
  const kept = new Map<number, StoredResult>();
  for (const { at, result } of calls) if (at !== undefined && result) kept.set(at, result);
  const isContainerComplete = kept.size === state.count && (await holdsAllResults(state));
  return {
    state,
    calls,
    storedRun,
    planned: undefined,
    kept,
    isContainerComplete,
    isSettled: false,
  };
}

const holdsAllResults = async (state: RunState): Promise<boolean> =>
  isInContainer(state.storedRun.run) && (await state.held())?.isWhole === true;

/** Whether the per-call files are deleted once the container holds all results. */
export const deletesPayload = ({ options }: MapOnDisk, { output }: RunFile): boolean =>
  options.cleanupPayload === true || output === "single";

/** Whether finishing the container will copy the existing results into it, instead of linking to their files. */
function copiesResults(map: MapOnDisk, { run }: StoredRun, calls: readonly CallState[]): boolean {
  const results = calls.flatMap(({ newest }) => newest?.written ?? []);
  const isLinked = map.options.container === "linked";
  return results.length > 0 && (deletesPayload(map, run) || isCopied(run, results, isLinked));
}

/** Whether the container is whole and has this map's attributes, apart from those that vary with each session. */
async function isContainerCurrent(map: MapOnDisk, state: RunState): Promise<boolean> {
  const { run, paths } = state.storedRun;
  if (deletesPayload(map, run) || !(await state.held())?.isWhole) return false;
  const storedAttributes = await earlierAttributes(paths.attributes);
  const sessionAttributeNames = ["started", "acme_version", "node_version"];
  return Object.entries(ownAttributes(map.fn, map.inputs, map.options)).every(
    ([name, value]) =>
      sessionAttributeNames.includes(name) || isDeepStrictEqual(storedAttributes[name], value),
  );
}

/** Releases a run whose session failed to start, and deletes the run if that session created it. */
export async function discardRun(
  { owner, storedRun: { paths }, isNew }: OwnedRun,
  options: { readonly withContainer: boolean },
): Promise<void> {
  // The folder may hold another run by now.
  if (owner.check() !== "held") return owner.abandon();
  if (!isNew) return owner.release();
  await owner.delete(paths.provenance);
  if (options.withContainer) await owner.delete(paths.container);
  // Keep the folders if another process has put files there in the meantime.
  if (paths.payload !== paths.folder) await cleanUpIfEmpty(paths.payload);
  await removeRecords(owner, paths);
  await removeIfEmpty(paths.folder);
}
