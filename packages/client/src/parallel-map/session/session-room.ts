// A run keeps the earlier versions of results that an update has replaced. If the disk or a quota is full,
// `SessionRoom` deletes those versions and retries the failed write, so that the run can continue.
import { deleteReplaced, lacksRoom } from "@acme/runs";
import type { OwnedRun } from "./open-run.js";

export class SessionRoom {
  readonly #run: OwnedRun;
  #deleting: Promise<boolean> | undefined;

  constructor(run: OwnedRun) {
    this.#run = run;
  }

  /** Whether there may be earlier versions to delete. */
  get hasReserve(): boolean {
    return (this.#run.storedRun.run.revision ?? 0) > 0;
  }

  /** Deletes the earlier versions. Resolves to whether there were any. Calls that overlap share the answer. */
  make(): Promise<boolean> {
    const { owner, state, storedRun } = this.#run;
    state.replaced.stopKeeping();
    this.#deleting ??= deleteReplaced(owner, storedRun).finally(() => {
      this.#deleting = undefined;
    });
    return this.#deleting;
  }

  /** Runs a repeatable write. If the disk is full, deletes the earlier versions and retries once. */
  readonly write = async <T>(write: () => Promise<T>): Promise<T> => {
    try {
      return await write();
    } catch (error) {
      if (!lacksRoom(error) || !this.hasReserve || !(await this.make())) throw error;
      return write();
    }
  };
}
