// Manages the scheduler's Python helper process, which materializes Dask graphs one request at a time. The helper
// starts on first use and is restarted if it dies, with a pause if it keeps dying. It is also replaced when its
// modules are out of date, since Python cannot unload them. `PythonHelper` does that management, and
// `PythonProcess` is one running process.
import { delimiter } from "node:path";
import { decodeMessage, encodeMessage } from "@acme/protocol";
import { type Deferred, deferred } from "@acme/runtime";
import { PythonError } from "../errors.js";
import type { MaterializeRequest } from "../graphs/materialize-request.js";
import { pythonLimits } from "../limits.js";
import { PythonChild, splitPieces } from "./python-child.js";

/** The package versions of a Python process. */
type PythonVersions = ReadonlyMap<string, string>;

/** A request, with what the helper needs to decide which files it may import; see `user_code.py`. */
type HelperRequest = MaterializeRequest & {
  /** When the oldest Python worker connected, in seconds since the epoch. */
  readonly workersSince?: number | null;
  /** The folder of uploaded files. */
  readonly uploads?: string | null;
};

/**
 * A Python process that materializes graphs.
 *
 * @example
 * ```ts
 * const helper = new PythonHelper("python3");
 * const versions = await helper.versions();
 * helper.close();
 * ```
 */
export class PythonHelper {
  readonly executable: string;
  readonly #getImportPaths: () => readonly string[];
  #process: PythonProcess | undefined;
  /** The start times of recent processes, except those stopped on purpose. Used to count crashes. */
  #recentStartsMs: number[] = [];
  #isClosed = false;
  /** Outdated processes that still have requests to answer. */
  readonly #retired = new Set<PythonProcess>();
  /** The last startup error, and when to try again. */
  #startFailure: { readonly error: PythonError; readonly untilMs: number } | undefined;

  /**
   * @param executable - a path, or a command on the PATH
   * @param getImportPaths - returns extra folders and archives for Python's import path
   */
  constructor(executable: string, getImportPaths: () => readonly string[] = () => []) {
    this.executable = executable;
    this.#getImportPaths = getImportPaths;
  }

  /** Makes later requests go to a new process, which imports all modules again. */
  renew(): void {
    const oldProcess = this.#process;
    if (oldProcess === undefined || oldProcess.hasEnded) return;
    this.#process = undefined;
    this.#recentStartsMs.pop();
    this.#retired.add(oldProcess);
    // A process that is still starting must not fail those who wait for it.
    const stop = () => this.#stopIfRetired(oldProcess);
    oldProcess.ready.then(stop, stop);
  }

  /**
   * Returns the process's package versions, starting it if necessary.
   *
   * @throws PythonError if it cannot be started, or cannot import Dask
   */
  async versions(): Promise<PythonVersions> {
    return this.#ensureRunning().ready;
  }

  /**
   * Sends a request and returns its answer. Requests are answered in order.
   *
   * @param signal - when aborted, kills the process if this is its only request
   * @throws PythonError if the process exits or times out. The next request starts a new process, which
   *   cannot continue partly materialized graphs
   */
  async ask(request: HelperRequest, signal?: AbortSignal): Promise<Uint8Array> {
    for (;;) {
      const helper = this.#ensureRunning();
      await helper.ready;
      if (helper !== this.#process) continue;
      const answer = await this.#requestFrom(helper, request, signal);
      if (splitPieces(answer).length > 0) return answer;
      // The process has imported a file that has changed since.
      if (helper === this.#process) this.renew();
    }
  }

  async #requestFrom(helper: PythonProcess, request: HelperRequest, signal?: AbortSignal) {
    if (signal?.aborted) throw new PythonError("PYTHON_UNAVAILABLE", "the request was cancelled");
    const onAbort = () => {
      if (helper.pendingRequests === 1) this.#stop(helper);
    };
    signal?.addEventListener("abort", onAbort, { once: true });
    try {
      return await helper.request(request);
    } finally {
      signal?.removeEventListener("abort", onAbort);
      this.#stopIfRetired(helper);
    }
  }

  #stopIfRetired(helper: PythonProcess): void {
    if (helper.pendingRequests === 0 && this.#retired.delete(helper)) helper.stop();
  }

  /** Ends the process. */
  close(): void {
    this.#isClosed = true;
    for (const helperProcess of [this.#process, ...this.#retired]) helperProcess?.stop();
  }

  /** Stops the process without counting this as a crash. */
  #stop(helperProcess: PythonProcess): void {
    helperProcess.stop();
    if (helperProcess === this.#process) this.#recentStartsMs.pop();
  }

  #ensureRunning(): PythonProcess {
    if (this.#process !== undefined && !this.#process.hasEnded) return this.#process;
    if (this.#isClosed) throw new PythonError("PYTHON_UNAVAILABLE", "the helper was closed");
    const nowMs = performance.now();
    if (this.#startFailure !== undefined && nowMs < this.#startFailure.untilMs)
      throw this.#startFailure.error;
    const cutoffMs = nowMs - pythonLimits.helperDeathsMs;
    this.#recentStartsMs = this.#recentStartsMs.filter((atMs) => atMs > cutoffMs);
    if (this.#recentStartsMs.length >= pythonLimits.helperDeaths) {
      const message = `the helper process ${this.executable} has died ${this.#recentStartsMs.length} times`;
      throw new PythonError("PYTHON_UNAVAILABLE", message);
    }
    this.#process = new PythonProcess(this.executable, this.#getImportPaths());
    this.#recentStartsMs.push(nowMs);
    this.#process.ready.then(
      () => {
        this.#startFailure = undefined;
      },
      (error: PythonError) => {
        this.#startFailure = { error, untilMs: performance.now() + pythonLimits.helperRetryMs };
      },
    );
    return this.#process;
  }
}

/** A single helper process. It cannot be used after it has exited or been stopped. */
export class PythonProcess {
  /** Resolves when the process is ready, and rejects if it fails to start. */
  readonly ready: Promise<PythonVersions>;
  readonly #executable: string;
  readonly #child: PythonChild;
  readonly #pendingAnswers: Deferred<Uint8Array>[] = [];
  #stderrTail = "";
  #hasEnded = false;

  /** @param importPaths - extra folders and archives for Python's import path */
  constructor(executable: string, importPaths: readonly string[] = []) {
    this.#executable = executable;
    this.#child = new PythonChild({
      executable,
      role: "dask-graphs",
      env: { ...process.env, PYTHONPATH: buildPythonPath(importPaths) },
      onAnswer: (answer) => this.#pendingAnswers.shift()?.resolve(answer),
      onEnd: (reason) => this.#onEnd(reason),
      onStderr: (bytes) => {
        this.#stderrTail = (this.#stderrTail + bytes.toString()).slice(
          -pythonLimits.stderrTailChars,
        );
      },
    });
    this.ready = this.#nextAnswer(pythonLimits.helperStartMs).then(parseVersions);
    this.ready.catch(() => this.stop());
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** The number of unanswered requests. */
  get pendingRequests(): number {
    return this.#pendingAnswers.length;
  }

  /** Queues a request. @throws PythonError if the process ends before answering */
  request(request: HelperRequest): Promise<Uint8Array> {
    const { frames, ...header } = { frames: [], ...request };
    const answer = this.#nextAnswer(pythonLimits.helperAnswerMs);
    this.#child.write([...encodeMessage(header), ...frames]);
    return answer;
  }

  /** Kills the process and rejects the pending requests. */
  stop(): void {
    this.#child.kill();
    this.#onEnd("was stopped");
  }

  #nextAnswer(timeoutMs: number): Promise<Uint8Array> {
    if (this.#hasEnded) return Promise.reject(this.#unavailableError("has ended"));
    const timer = setTimeout(() => {
      this.#onEnd(`gave no answer within ${timeoutMs / 1000} s`);
      this.#child.kill();
    }, timeoutMs);
    const answer = deferred<Uint8Array>();
    this.#pendingAnswers.push(answer);
    return answer.promise.finally(() => clearTimeout(timer));
  }

  #onEnd(reason: string): void {
    this.#hasEnded = true;
    const error = this.#unavailableError(reason);
    for (const pending of this.#pendingAnswers.splice(0)) pending.reject(error);
  }

  #unavailableError(reason: string): PythonError {
    const lastLine = this.#stderrTail.trim().split("\n").at(-1) ?? "";
    const output = lastLine === "" ? "" : `; it said: ${lastLine}`;
    const message = `the helper process ${this.#executable} ${reason}${output}`;
    return new PythonError("PYTHON_UNAVAILABLE", message);
  }
}

/**
 * Builds PYTHONPATH, in which uploaded files come first, as on Dask's workers. Drops empty entries, as in
 * `:/more`, which would add the working directory.
 */
function buildPythonPath(importPaths: readonly string[]): string {
  const inheritedPaths = (process.env.PYTHONPATH ?? "").split(delimiter);
  return [...importPaths, ...inheritedPaths.filter((folder) => folder !== "")].join(delimiter);
}

function parseVersions(hello: Uint8Array): PythonVersions {
  const [first = new Uint8Array(0)] = splitPieces(hello);
  const header = decodeMessage([first]);
  const versions = header instanceof Map ? header.get("versions") : undefined;
  return versions instanceof Map ? (versions as unknown as PythonVersions) : new Map();
}
