// The process beside the scheduler that unfolds graphs: answers questions one after another, starts when
// first asked, starts again after it died, and is given up for a while when it dies all the time. Knows
// neither graphs nor workers.
import { delimiter } from "node:path";
import { decodeMessage, encodeMessage } from "@acme/protocol";
import { type Deferred, deferred } from "@acme/runtime";
import { PythonError } from "../errors.js";
import type { UnfoldQuestion } from "../graphs/unfold-question.js";
import { pythonLimits } from "../limits.js";
import { PythonChild, splitPieces } from "./python-child.js";

/** Versions of what a Python process runs, by package. */
type PythonVersions = ReadonlyMap<string, string>;

/**
 * A Python process that unfolds graphs.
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
  readonly #importFrom: () => readonly string[];
  #process: PythonProcess | undefined;
  /** When its latest processes ended badly. */
  #deathsMs: number[] = [];
  #isClosed = false;
  #isStale = false;
  /** Why there is none, and until when nobody tries again. */
  #refused: { readonly error: PythonError; readonly untilMs: number } | undefined;

  /**
   * @param executable - a path, or a command of the PATH
   * @param importFrom - folders and archives that it can import from, besides its own
   */
  constructor(executable: string, importFrom: () => readonly string[] = () => []) {
    this.executable = executable;
    this.#importFrom = importFrom;
  }

  /** What it can import has changed: the next question that finds it idle starts it anew. */
  renew(): void {
    this.#isStale = true;
  }

  /**
   * What the process runs; starts it if there is none.
   *
   * @throws PythonError if it cannot be started, or cannot import dask
   */
  async versions(): Promise<PythonVersions> {
    return this.#running().ready;
  }

  /**
   * One answer, after those asked for before.
   *
   * @param signal - nobody wants the answer any more: a process that is at nothing else is ended
   * @throws PythonError if the process ended or took too long; asking again starts another, which
   *   knows nothing of graphs that were begun
   */
  async ask(question: UnfoldQuestion, signal?: AbortSignal): Promise<Uint8Array> {
    const helper = this.#running();
    await helper.ready;
    if (signal?.aborted) throw new PythonError("PYTHON_UNAVAILABLE", "nobody wants the answer");
    const leave = () => {
      if (helper.questions === 1) this.#stop(helper);
    };
    signal?.addEventListener("abort", leave, { once: true });
    try {
      return await helper.ask(question);
    } finally {
      signal?.removeEventListener("abort", leave);
    }
  }

  /** Ends the process. */
  close(): void {
    this.#isClosed = true;
    this.#process?.stop();
  }

  /** Which is no death. */
  #stop(running: PythonProcess): void {
    running.stop();
    this.#deathsMs.pop();
  }

  #running(): PythonProcess {
    if (this.#process !== undefined && !this.#process.isOver) {
      if (!this.#isStale || this.#process.questions > 0) return this.#process;
      this.#stop(this.#process);
    }
    if (this.#isClosed) throw new PythonError("PYTHON_UNAVAILABLE", "the helper was closed");
    const nowMs = performance.now();
    if (this.#refused !== undefined && nowMs < this.#refused.untilMs) throw this.#refused.error;
    const since = nowMs - pythonLimits.helperDeathsMs;
    this.#deathsMs = this.#deathsMs.filter((atMs) => atMs > since);
    if (this.#deathsMs.length >= pythonLimits.helperDeaths) {
      const message = `the helper process ${this.executable} has died ${this.#deathsMs.length} times`;
      throw new PythonError("PYTHON_UNAVAILABLE", message);
    }
    this.#isStale = false;
    this.#process = new PythonProcess(this.executable, this.#importFrom());
    this.#deathsMs.push(nowMs);
    this.#process.ready.then(
      () => {
        this.#refused = undefined;
      },
      (error: PythonError) => {
        this.#refused = { error, untilMs: performance.now() + pythonLimits.helperRetryMs };
      },
    );
    return this.#process;
  }
}

/** A running process; over once it has ended or was told to. */
export class PythonProcess {
  /** Resolves once it can answer; rejects if it never will. */
  readonly ready: Promise<PythonVersions>;
  readonly #executable: string;
  readonly #child: PythonChild;
  readonly #waiting: Deferred<Uint8Array>[] = [];
  #said = "";
  #isOver = false;

  /** @param importFrom - folders and archives that it can import from, besides its own */
  constructor(executable: string, importFrom: readonly string[] = []) {
    this.#executable = executable;
    this.#child = new PythonChild({
      executable,
      role: "dask-graphs",
      env: { ...process.env, PYTHONPATH: pathOf(importFrom) },
      onAnswer: (answer) => this.#waiting.shift()?.resolve(answer),
      onEnd: (why) => this.#over(why),
      onSaid: (bytes) => {
        this.#said = (this.#said + bytes.toString()).slice(-pythonLimits.lastWords);
      },
    });
    this.ready = this.#next(pythonLimits.helperStartMs).then(versionsOf);
    this.ready.catch(() => this.stop());
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** That wait for their answers. */
  get questions(): number {
    return this.#waiting.length;
  }

  /** Asks after all that was asked before. @throws PythonError if the process ends over it */
  ask(question: UnfoldQuestion): Promise<Uint8Array> {
    const { frames, ...about } = { frames: [], ...question };
    const answer = this.#next(pythonLimits.helperAnswerMs);
    this.#child.write([...encodeMessage(about), ...frames]);
    return answer;
  }

  /** Ends it at once; whoever waits is told. */
  stop(): void {
    this.#child.kill();
    this.#over("was stopped");
  }

  #next(timeoutMs: number): Promise<Uint8Array> {
    if (this.#isOver) return Promise.reject(this.#failure("has ended"));
    const timer = setTimeout(() => {
      this.#over(`gave no answer within ${timeoutMs / 1000} s`);
      this.#child.kill();
    }, timeoutMs);
    const answer = deferred<Uint8Array>();
    this.#waiting.push(answer);
    return answer.promise.finally(() => clearTimeout(timer));
  }

  #over(why: string): void {
    this.#isOver = true;
    const error = this.#failure(why);
    for (const one of this.#waiting.splice(0)) one.reject(error);
  }

  #failure(why: string): PythonError {
    const lastLine = this.#said.trim().split("\n").at(-1) ?? "";
    const said = lastLine === "" ? "" : `; it said: ${lastLine}`;
    const message = `the helper process ${this.#executable} ${why}${said}`;
    return new PythonError("PYTHON_UNAVAILABLE", message);
  }
}

/** An empty entry, as `$PYTHONPATH:/more` often leaves one, would be the working directory. */
function pathOf(importFrom: readonly string[]): string {
  const given = (process.env.PYTHONPATH ?? "").split(delimiter);
  return [...given.filter((folder) => folder !== ""), ...importFrom].join(delimiter);
}

function versionsOf(hello: Uint8Array): PythonVersions {
  const [first = new Uint8Array(0)] = splitPieces(hello);
  const about = decodeMessage([first]);
  const versions = about instanceof Map ? about.get("versions") : undefined;
  return versions instanceof Map ? (versions as unknown as PythonVersions) : new Map();
}
