// The public functions that update, consolidate and tidy a run's container (the HDF5 file with all
// results).
import {
  consolidateRun,
  dropObjects,
  findRun,
  findRunToRead,
  folderOf,
  type RunTarget,
  refreshContainer,
  tidyRun,
  type WhichRun,
  withOwnership,
} from "@acme/runs";
import { RunDetachedError } from "../errors/map-errors.js";
import { storedObjectFiles } from "../stored/stored-code.js";
import { claimIdleRun } from "./claim-idle.js";

/**
 * Brings the container up to date after a run was killed by `kill -9` or a power loss, which leaves its `completed`
 * dataset stale. `acme results` and resuming do this automatically.
 *
 * @param target - the run folder, or the map
 * @returns false if the container is up to date, or the run is in progress, another user's or read-only
 * @throws NoRunError if there is no run
 * @example
 * ```ts
 * await updateContainer("results");
 * ```
 */
export async function updateContainer(target: RunTarget, which: WhichRun = {}): Promise<boolean> {
  const storedRun = await findRunToRead(folderOf(target), which);
  return refreshContainer(storedRun, claimIdleRun).catch((error: unknown) => {
    if (error instanceof RunDetachedError) return false;
    throw error;
  });
}

/**
 * Copies the results of a run into its container in place of links, so that it reads faster and can be moved on its
 * own. Runs do this automatically unless their results are large or `container` is `"linked"`. Missing results are NaN
 * in the stacked array, or an extreme value for integers.
 *
 * @param target - the run folder, or the map
 * @returns the path of the container
 * @throws NoRunError, RunInUseError, RunDetachedError; ArgumentError without a container; Hdf5Error if
 *   the disk is full (no change)
 * @example
 * ```ts
 * const container = await consolidate("results");
 * ```
 */
export async function consolidate(target: RunTarget, which: WhichRun = {}): Promise<string> {
  const storedRun = await findRun(folderOf(target), which);
  await consolidateRun(storedRun, claimIdleRun);
  return storedRun.paths.container;
}

/**
 * Consolidates a run and deletes its per-call files to save space, as `cleanupPayload: true` does. Objects keep their
 * `.msgpack` files; results of inputs that an update removed are deleted. The run can still be resumed.
 *
 * @param target - the run folder, or the map
 * @returns the path of the container and the number of deleted files
 * @throws NoRunError, RunInUseError, RunDetachedError; ArgumentError if results or the container are missing;
 *   Hdf5Error if the disk is full (no change)
 * @example
 * ```ts
 * const { container, removed } = await tidy("results");
 * console.log(`${removed} files are gone, their results are in ${container}`);
 * ```
 */
export async function tidy(
  target: RunTarget,
  which: WhichRun = {},
): Promise<{ readonly container: string; readonly removed: number }> {
  return withOwnership(
    await findRun(folderOf(target), which),
    claimIdleRun,
    async (state, owner) => {
      const { paths } = state.storedRun;
      const removed = await tidyRun(state, owner);
      // Remove unused object files, which a rejected map may have left behind.
      const usedObjectFiles = await storedObjectFiles(state.storedRun);
      const removedObjectCount =
        usedObjectFiles === undefined ? 0 : await dropObjects(owner, paths, usedObjectFiles);
      return { container: paths.container, removed: removed + removedObjectCount };
    },
  );
}
