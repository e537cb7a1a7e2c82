// Runs Python clients' functions (`run_on_scheduler`), and the handlers that they register, in a process
// next to the scheduler. It uses the configured Python, or else a worker's Python, which should have the
// right packages, or else `python3`.
import { accessSync, constants } from "node:fs";
import { isAbsolute } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { RpcReply } from "@acme/comm";
import { AcmeError, decodeBytes, isAcmeError, Serialized, type WireValue } from "@acme/protocol";
import {
  FunctionProcess,
  type FunctionPython,
  PythonError,
  pyCall,
  writePickle,
} from "@acme/python";
import type { PythonFunctions, PythonSideServices } from "../shell/python-side.js";
import { materializeLimits } from "./limits.js";

/** Thrown when the scheduler was started with Python disabled. */
class NoPythonError extends AcmeError {
  readonly code = "NEEDS_PYTHON";
  readonly raises = "NotImplementedError";

  constructor() {
    super(
      "run_on_scheduler runs functions in a Python beside the scheduler, and this one was started " +
        "with --python none: start it without that, or run the function on the workers with client.run",
    );
  }
}

/** A Python interpreter to try. */
interface Candidate {
  readonly executable: string;
  /** The versions to verify, because a worker's path may be a different Python on this machine. */
  readonly expected?: FunctionPython;
}

const fallbackPython = "python3";
/** Python source that a worker evaluates. It returns three lines: the executable, and the Dask and Python versions. */
const versionProbe =
  "lambda: '\\n'.join([__import__('sys').executable, __import__('dask').__version__, " +
  "'%d.%d' % __import__('sys').version_info[:2]]).encode()";

/** Owns the Python process. It starts on the first `ask`, and again on the next one if it has exited. */
export class SchedulerFunctions implements PythonFunctions {
  readonly #services: PythonSideServices;
  readonly #python: string | null | undefined;
  readonly #files: () => readonly string[];
  #process: Promise<FunctionProcess> | undefined;
  #isClosed = false;
  #onHandler: (op: string) => void = () => {};

  /**
   * @param python - the executable, undefined to search for one, or null to disable Python
   * @param files - returns the files that clients have uploaded for import
   */
  constructor(
    parts: PythonSideServices,
    python: string | null | undefined,
    files: () => readonly string[],
  ) {
    this.#services = parts;
    this.#python = python;
    this.#files = files;
  }

  follow(onHandler: (op: string) => void): void {
    this.#onHandler = onHandler;
  }

  async ask(message: object): Promise<RpcReply> {
    if (this.#python === null) throw new NoPythonError();
    return (await this.#ensureRunning()).ask(message, this.#files());
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    // Do not wait for a process that is still starting. It exits when its stdin closes.
    void this.#process?.then(
      (functionProcess) => functionProcess.stop(),
      () => {},
    );
  }

  #ensureRunning(): Promise<FunctionProcess> {
    if (this.#isClosed) throw new PythonError("PYTHON_UNAVAILABLE", "the scheduler has ended");
    if (this.#process === undefined) {
      const clearProcess = () => {
        this.#process = undefined;
      };
      this.#process = this.#start();
      this.#process.then(
        (functionProcess) => functionProcess.ended.then(clearProcess),
        clearProcess,
      );
    }
    return this.#process;
  }

  async #start(): Promise<FunctionProcess> {
    const problems: string[] = [];
    const started = await this.#startFirstUsable(await this.#candidates(), problems);
    if (started !== undefined) return started;
    if (this.#python === undefined && (await this.#waitForWorker())) {
      const startedLater = await this.#startFirstUsable(await this.#candidates(), problems);
      if (startedLater !== undefined) return startedLater;
    }
    const reason = problems.join("; ");
    throw new PythonError(
      "PYTHON_UNAVAILABLE",
      `No Python beside the scheduler can run functions: ${reason}. Name one that has what your ` +
        "program imports: acme-scheduler --python EXECUTABLE",
    );
  }

  /** Waits for the first Python worker, since a client may connect before its workers do. */
  async #waitForWorker(): Promise<boolean> {
    const { pythonWorkers } = this.#services;
    if (pythonWorkers().length > 0) return false;
    const deadline = performance.now() + materializeLimits.pythonWaitMs;
    while (!this.#isClosed && pythonWorkers().length === 0 && performance.now() < deadline) {
      await setTimeout(materializeLimits.pythonPollMs, undefined, { ref: false });
    }
    return pythonWorkers().length > 0;
  }

  /** Tries the candidates in order, and appends the reason for each failure to `problems`. */
  async #startFirstUsable(
    candidates: readonly Candidate[],
    problems: string[],
  ): Promise<FunctionProcess | undefined> {
    for (const candidate of candidates) {
      const functionProcess = new FunctionProcess({
        ...this.#services.about(),
        executable: candidate.executable,
        onHandlers: (ops) => ops.forEach(this.#onHandler),
      });
      try {
        const actual = await functionProcess.ready;
        const { expected = actual } = candidate;
        if (actual.dask === expected.dask && actual.python === expected.python)
          return functionProcess;
        problems.push(`${candidate.executable} differs from the worker's Python version`);
        functionProcess.stop();
      } catch (error) {
        if (!isAcmeError(error)) throw error;
        problems.push(error.message);
      }
    }
    return undefined;
  }

  async #candidates(): Promise<readonly Candidate[]> {
    if (this.#python != null) return [{ executable: this.#python }];
    const { host } = new URL(this.#services.about().address.replace(/^\w+:/, "http:"));
    const sameHostScore = (address: string) => Number(address.includes(`//${host.split(":")[0]}:`));
    const workers = [...this.#services.pythonWorkers()].sort(
      (a, b) => sameHostScore(b) - sameHostScore(a),
    );
    const probes = workers
      .slice(0, materializeLimits.probedWorkers)
      .map((one) => this.#probeWorkerPython(one));
    const byExecutable = new Map<string, Candidate>();
    for (const one of await Promise.all(probes))
      if (one !== null) byExecutable.set(one.executable, one);
    return [...byExecutable.values(), { executable: fallbackPython }];
  }

  /** The interpreter of a worker, if there is one at the same path here. */
  async #probeWorkerPython(worker: string): Promise<Candidate | null> {
    const call = writePickle(pyCall("builtins", "eval", versionProbe)).bytes;
    const request = { op: "run", function: call, wait: true };
    try {
      const timeoutMs = materializeLimits.probeTimeoutMs;
      const reply = await this.#services.pool.call(worker, request, { timeoutMs });
      const output = new TextDecoder().decode(readRunResult(reply)).split("\n");
      const [executable = "", dask = "", python = ""] = output;
      if (!isAbsolute(executable)) return null;
      accessSync(executable, constants.X_OK);
      return { executable, expected: { dask, python } };
    } catch (error) {
      if (isAcmeError(error) || (error as NodeJS.ErrnoException).syscall === "access") return null;
      throw error;
    }
  }
}

/**
 * Extracts the returned bytes from a Python worker's reply to `run`.
 *
 * @throws PythonError if the reply is an error, or does not contain bytes
 */
export function readRunResult(reply: WireValue): Uint8Array {
  const result = reply instanceof Map ? reply.get("result") : undefined;
  const bytes = result instanceof Serialized ? decodeBytes(result) : undefined;
  if (bytes !== undefined) return bytes;
  const text = reply instanceof Map ? reply.get("exception_text") : undefined;
  throw new PythonError("PYTHON_FAILED", `it answered with an error: ${String(text)}`);
}
