// Gives up the earlier versions of results when a session finds the disk or a quota full, so that it can go on.
import { deleteReplaced, lacksRoom } from "@acme/runs";
import type { OwnedRun } from "./open-run.js";

export class SessionRoom {
  readonly #run: OwnedRun;
  #deleting: Promise<boolean> | undefined;

  constructor(run: OwnedRun) {
    this.#run = run;
  }

  /** Whether there may be anything to give up. */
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

  /** Runs a write that can be repeated, and runs it again if it lacked room that could be made. */
  readonly write = async <T>(write: () => Promise<T>): Promise<T> => {
    try {
      return await write();
    } catch (error) {
      if (!lacksRoom(error) || !this.hasReserve || !(await this.make())) throw error;
      return write();
    }
  };
}
