// `FolderWatch` signals to the owner of a run that it has lost its folder.

import { statNow } from "@acme/runtime/files";
import { RunFolderLostError } from "../errors.js";
import { recordLimits } from "../limits.js";
import type { Ownership } from "./run-owner.js";

/** Watches the run folder during a session, and signals when it is deleted, moved or taken over. */
export class FolderWatch {
  readonly #owner: Ownership;
  /** Undefined until the payload folder has been created. */
  #payload: string | undefined;
  readonly #controller = new AbortController();
  readonly #timer: NodeJS.Timeout;
  #checkTimer: NodeJS.Timeout | undefined;
  #checking: Promise<void> = Promise.resolve();

  constructor(owner: Ownership) {
    this.#owner = owner;
    this.#timer = setInterval(() => this.#checkOwnership(), recordLimits.heartbeatMs).unref();
  }

  /** Starts watching the payload folder too. */
  add(payload: string): void {
    this.#payload = payload;
  }

  /** Aborts when the folder is lost. Its reason is the error to throw. */
  get lost(): AbortSignal {
    return this.#controller.signal;
  }

  /** Schedules a check. Requests that arrive in the meantime share it. */
  lookSoon(): void {
    this.#checkTimer ??= setTimeout(() => {
      this.#checkTimer = undefined;
      this.#checkOwnership();
    }, recordLimits.folderCheckMs).unref();
  }

  /** Checks the folder immediately. */
  async lookNow(): Promise<void> {
    this.#checkOwnership();
    await this.#checking;
  }

  /** Stops watching after a final check. */
  async end(): Promise<void> {
    clearInterval(this.#timer);
    clearTimeout(this.#checkTimer);
    await this.lookNow();
  }

  #checkOwnership(): void {
    this.#checking = this.#checking.then(async () => {
      if (this.lost.aborted) return;
      try {
        await this.#owner.refresh();
        if (this.#payload !== undefined && statNow(this.#payload) === undefined) {
          throw new RunFolderLostError(this.#payload, "it was deleted or moved");
        }
      } catch (error) {
        if (error instanceof RunFolderLostError) this.#controller.abort(error);
        // Other errors, such as a full disk or a brief server outage, must not end the run.
      }
    });
  }
}
