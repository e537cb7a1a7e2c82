// A run takes space that it can do without: for the early copy of its container, and for the earlier versions of
// results that an update has replaced. If the disk or a quota is full, `SessionRoom` frees first the one and then
// the other, so that the failed write can be retried and the run can continue.
import { deleteReplaced, type EarlyCopy, lacksRoom } from "@acme/runs";
import type { OwnedRun } from "./planning/open-run.js";

export class SessionRoom {
  /** Undefined once its space has been given back, or is needed for the container. */
  earlyCopy: EarlyCopy | undefined;
  readonly #run: OwnedRun;
  #freeing: Promise<boolean> | undefined;

  constructor(run: OwnedRun) {
    this.#run = run;
  }

  /** Frees space. Resolves to whether a retry may help. Calls that overlap share the answer. */
  make(): Promise<boolean> {
    this.#freeing ??= this.#free().finally(() => {
      this.#freeing = undefined;
    });
    return this.#freeing;
  }

  async #free(): Promise<boolean> {
    const copy = this.earlyCopy;
    this.earlyCopy = undefined;
    await copy?.drop();
    // A copy that has dropped itself counts too, since it may have filled the disk until then.
    if (copy?.hasBegun) return true;
    const { owner, state, storedRun } = this.#run;
    if ((storedRun.run.revision ?? 0) === 0) return false;
    state.replaced.stopKeeping();
    return deleteReplaced(owner, storedRun);
  }

  /** Runs a repeatable write. If the disk is full, makes room and retries once. */
  readonly write = async <T>(write: () => Promise<T>): Promise<T> => {
    try {
      return await write();
    } catch (error) {
      if (!lacksRoom(error) || !(await this.make())) throw error;
      return write();
    }
  };
}
