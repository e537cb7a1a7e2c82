// Tracks the performance reports being recorded. While any is active, workers are asked for profiles
// periodically, because they stop sampling soon after the last request.
import type { RpcContext } from "@acme/comm";
import { shellLimits } from "../limits.js";
import { PythonNamedError } from "../requests/python-replies.js";

export class Recordings {
  readonly #requestSamples: () => Promise<unknown>;
  /** The start of each recording, in milliseconds since the epoch. */
  readonly #startMs = new Map<number, number>();
  #lastId = 0;
  #timer: NodeJS.Timeout | undefined;

  /** @param requestSamples - makes the workers profile for a while */
  constructor(requestSamples: () => Promise<unknown>) {
    this.#requestSamples = requestSamples;
  }

  /** Starts a recording, and returns its id once profiling is on. It ends if the connection closes. */
  async begin({ signal }: RpcContext): Promise<number> {
    if (this.#startMs.size >= shellLimits.recordings) {
      const reason = `${shellLimits.recordings} performance reports are being recorded already`;
      throw new PythonNamedError("RuntimeError", reason);
    }
    this.#lastId += 1;
    const recordingId = this.#lastId;
    this.#startMs.set(recordingId, Date.now());
    this.#timer ??= setInterval(
      () => void this.#requestSamples(),
      shellLimits.profileRenewMs,
    ).unref();
    if (signal.aborted) this.end(recordingId);
    else signal.addEventListener("abort", () => this.end(recordingId), { once: true });
    await this.#requestSamples();
    return recordingId;
  }

  /** Ends a recording. Returns its start time on this machine's clock, or undefined if it is not active. */
  end(recordingId: number): number | undefined {
    const startMs = this.#startMs.get(recordingId);
    this.#startMs.delete(recordingId);
    if (this.#startMs.size === 0) {
      clearInterval(this.#timer);
      this.#timer = undefined;
    }
    return startMs;
  }
}
