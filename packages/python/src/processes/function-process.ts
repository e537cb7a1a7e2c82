// Controls the Python process that runs functions sent with `run_on_scheduler`. Unlike the process that
// materializes Dask graphs, it lives as long as the scheduler, because functions may leave state in it.
import { decodeMessage, encodeMessage, type WireValue } from "@acme/protocol";
import { type Deferred, deferred } from "@acme/runtime";
import { PythonError } from "../errors.js";
import { pythonLimits } from "../limits.js";
import { PythonChild, splitPieces } from "./python-child.js";

/** The versions that the process reports when it is ready. */
export interface FunctionPython {
  /** Release of dask. */
  readonly dask: string;
  /** Such as `"3.12"`. */
  readonly python: string;
}

export interface FunctionProcessOptions {
  /** A path, or a command of the PATH. */
  readonly executable: string;
  /** The scheduler's address, which functions can read, like its `id`. */
  readonly address: string;
  readonly id: string;
  /** Called with the names of the request handlers that a function has registered. */
  readonly onHandlers: (ops: readonly string[]) => void;
}

const decoder = new TextDecoder();
const encodeText = (value: string): Uint8Array => new TextEncoder().encode(value);

/**
 * A running function process. It is not restarted after it exits.
 *
 * @example
 * ```ts
 * const running = new FunctionProcess({ executable: "python3", address, id, onHandlers: () => {} });
 * await running.ready;
 * const reply = await running.ask({ op: "run_function", function: pickle });
 * ```
 */
export class FunctionProcess {
  /** Resolves when the process can run functions, and rejects if it fails to start. */
  readonly ready: Promise<FunctionPython>;
  readonly #end = deferred();
  /** Resolves when the process has exited or been asked to. */
  readonly ended = this.#end.promise;
  readonly #child: PythonChild;
  readonly #pendingRequests = new Map<string, Deferred<readonly Uint8Array[]>>();
  readonly #options: FunctionProcessOptions;
  #requestCount = 0;
  #hasEnded = false;

  constructor(options: FunctionProcessOptions) {
    this.#options = options;
    const { executable, address, id } = options;
    this.#child = new PythonChild({
      executable,
      role: "scheduler-functions",
      onAnswer: (answer) => this.#onReply(splitPieces(answer)),
      onEnd: (reason) => this.#onEnd(reason),
    });
    const timer = setTimeout(() => {
      this.#child.kill();
      this.#onEnd("did not start in time");
    }, pythonLimits.helperStartMs);
    // The greeting has an empty request id.
    this.ready = this.#waitForAnswer("")
      .then((pieces) => this.#readHello(pieces))
      .finally(() => clearTimeout(timer));
    this.ready.catch(() => this.stop());
    this.#child.write([encodeText(address), encodeText(id)]);
  }

  /**
   * Sends a Dask message and returns the reply, without a timeout.
   *
   * @param message - `run_function`, or a request for a handler that a function has registered
   * @param files - modules to import first, unless they are already imported
   * @throws PythonError if the process ends meanwhile
   */
  async ask(message: object, files: readonly string[] = []): Promise<WireValue> {
    if (this.#hasEnded) throw this.#unavailableError("has ended");
    const frames = encodeMessage(message);
    const requestId = `${++this.#requestCount}`;
    const answer = this.#waitForAnswer(requestId);
    this.#child.write([encodeText(requestId), encodeText(files.join("\n")), ...frames]);
    return decodeMessage(await answer);
  }

  /** Stops the process, including anything that functions have started in it. */
  stop(): void {
    this.#child.end();
    this.#onEnd("was stopped");
  }

  #waitForAnswer(requestId: string): Promise<readonly Uint8Array[]> {
    const answer = deferred<readonly Uint8Array[]>();
    this.#pendingRequests.set(requestId, answer);
    return answer.promise;
  }

  #readHello([problem, dask, python]: readonly Uint8Array[]): FunctionPython {
    if (dask === undefined)
      throw this.#unavailableError(`cannot import dask: ${decoder.decode(problem)}`);
    return { dask: decoder.decode(dask), python: decoder.decode(python) };
  }

  #onReply([name, ...pieces]: readonly Uint8Array[]): void {
    const requestId = decoder.decode(name);
    const pending = this.#pendingRequests.get(requestId);
    this.#pendingRequests.delete(requestId);
    if (requestId !== "") {
      const handlers = decoder.decode(pieces.shift());
      if (handlers !== "") this.#options.onHandlers(handlers.split("\n"));
    }
    pending?.resolve(pieces);
  }

  #onEnd(reason: string): void {
    this.#hasEnded = true;
    this.#end.resolve();
    const error = this.#unavailableError(reason);
    for (const pending of this.#pendingRequests.values()) pending.reject(error);
    this.#pendingRequests.clear();
  }

  #unavailableError(reason: string): PythonError {
    const message = `${this.#options.executable}, which runs functions beside the scheduler, ${reason}`;
    return new PythonError("PYTHON_UNAVAILABLE", message);
  }
}
