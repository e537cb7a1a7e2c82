// Controls a Python process (serve.py) that imports one function and executes its calls. The process receives calls
// in batches, runs them in order, and writes each answer as soon as it has it. Answers are read in groups. A process
// is used in this order: optionally `prepare` and `suits`, if it is started ahead of need (a "spare"); `load`; then
// `call` for each batch, and `takeAnswer` or `nextAnswer` for each further call of it; finally `exit`, or `unload`
// and `reset` to serve another map.

import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { PythonCrashError } from "../errors.js";
import { pythonLimits } from "../limits.js";
import { writePickle } from "../pickle/write-pickle.js";
import { keywordsExpression, type PythonImport } from "../python-programs.js";
import { type ExceptionDetails, PythonException } from "../values/exceptions.js";
import { valuePickleOptions } from "../values/write-value.js";
import { type Answer, awaitsLayout, CallAnswers, parseJson } from "./call-answers.js";
import { CallOutput } from "./call-output.js";
import type {
  BatchRules,
  Call,
  ProcessFiles,
  ProcessUsage,
  ServedFile,
  ServedFunction,
} from "./call-types.js";
import { type HeldArrays, HoldingProcess } from "./held-arrays.js";
import { type LineOptions, ProcessLine } from "./process-line.js";
import { PythonChild } from "./python-child.js";

interface CallProcessOptions {
  readonly executable: string;
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  /** The file to which the preloaded library writes, if the process is started with it. */
  readonly records?: string | undefined;
  /** Receives the process's stdout and stderr, unless it is attached. */
  readonly onOutput?: ((bytes: Buffer) => void) | undefined;
  /** Whether to debug: the process shares the terminal, opens pdb on exceptions, and returns `repr` strings. */
  readonly isAttached?: boolean | undefined;
}

/** How far Python has got with the last request. */
interface Progress {
  readonly startMs: number;
  readonly callCount: number;
  takenCount: number;
  /** The size of the answers and the output so far. */
  bytes: number;
}

const encodeJson = (value: unknown): Buffer => Buffer.from(JSON.stringify(value));

/**
 * A Python process that executes calls. Unless attached, it has its own process group. It keeps the Node
 * process alive only during a request.
 */
export class CallProcess {
  readonly #executable: string;
  readonly #isAttached: boolean;
  readonly #records: string | undefined;
  /** The last reported `ProcessFiles.hasLibrary`, which Python sends only after a load. */
  #hasLibrary = false;
  readonly #child: PythonChild;
  readonly #answers = new CallAnswers();
  readonly #holder: HoldingProcess;
  #progress: Progress = { startMs: 0, callCount: 0, takenCount: 0, bytes: 0 };
  #wake = (): void => {};
  /** Why the process ended, or undefined while it runs. */
  #endReason: string | undefined;
  #resolveEnded = (): void => {};
  /** Resolves when the process has ended. */
  readonly ended = new Promise<void>((resolve) => {
    this.#resolveEnded = resolve;
  });
  /** The resource usage reported in the last answer. */
  usage: ProcessUsage | undefined;
  /** Digests of the random states that calls drew from, by generator, as reported in the last answer. */
  copiedStates: Readonly<Record<string, string>> | undefined;
  /** The categories of the warnings that the last call showed. Undefined if it showed none, or crashed. */
  warned: readonly string[] | undefined;
  /** Whether the last request failed at repeating an import or a set-up of an earlier map. */
  isDueToReuse = false;
  /** Whether the process has asked to exit after its last call. */
  isRetiring = false;
  /** The file activity reported in the last answer. Undefined if the last request was not answered. */
  files: ProcessFiles | undefined;
  /** The arrays of the last result that are still in Python, if any. */
  held: HeldArrays | undefined;
  /** How long the last call itself has taken. */
  durationMs = 0;
  /** Whether batching is possible: output must arrive directly, so that markers can split it by call. */
  takesBatches = false;
  /** Whether more answers to the last request are expected. */
  hasMoreAnswers = false;
  readonly #output: CallOutput;
  readonly #log: (bytes: Buffer) => void;
  #line: ProcessLine | undefined;
  /** The previous call's arguments, which Python still has. */
  #previousArgs: readonly unknown[] = [];

  constructor({ executable, cwd, env, records, onOutput, isAttached = false }: CallProcessOptions) {
    this.#records = records;
    this.#executable = executable;
    this.#isAttached = isAttached;
    this.#log = (bytes) => onOutput?.(bytes);
    this.#output = new CallOutput((bytes) => {
      this.#log(bytes);
      this.#line?.fromStderr(bytes);
    });
    this.#child = new PythonChild({
      executable,
      env,
      group: { cwd },
      isAttached,
      onStderr: isAttached ? undefined : (bytes) => this.#onOutput(bytes),
      role: "calls",
      onAnswer: (message) => {
        this.#progress.bytes += message.length;
        if (!this.#holder.receive(message)) this.#answers.push(message);
        this.#wake();
      },
      onLineFrame: (kind, data) => this.#line?.fromProcess(kind, data),
      memoryFor: () => this.#holder.nextMemory(),
      onEnd: (reason) => {
        this.#endReason ??= reason;
        this.#resolveEnded();
        this.#wake();
      },
    });
    this.#holder = new HoldingProcess(
      (request) => this.#child.write([encodeJson(request)]),
      (isDone) => this.#waitUntil(isDone),
    );
  }

  #onOutput(bytes: Buffer): void {
    this.#progress.bytes += bytes.length;
    this.#output.push(bytes);
  }

  /** The process id, which is also its group id. Undefined if the process could not be started. */
  get pid(): number | undefined {
    return this.#child.pid;
  }

  /** Whether the process has ended. Stays false until the answers that it did send have been consumed. */
  get hasEnded(): boolean {
    return this.#endReason !== undefined && !this.hasMoreAnswers;
  }

  /**
   * Warms up this process as a spare, ready to load a function similar to `similar`.
   *
   * @param packages - the installed modules to import in advance
   * @throws PythonException, PythonCrashError
   */
  async prepare(similar: PythonImport | ServedFile, packages: readonly string[]): Promise<void> {
    await this.#request({ ...similar, op: "prepare", packages, records: this.#records });
  }

  /**
   * Whether this spare is equivalent to a fresh process for the function.
   *
   * @throws PythonException, PythonCrashError
   */
  async suits({ texts: _, ...served }: ServedFunction): Promise<boolean> {
    return (await this.#request({ ...served, op: "suits" })) === true;
  }

  /**
   * Unloads the function of a map that has ended.
   *
   * @returns why the process must end with that map, or undefined if it may stay
   * @throws PythonException, PythonCrashError
   */
  async unload(): Promise<string | undefined> {
    this.#previousArgs = [];
    this.#holder.dropPlaceholders();
    const reason = (await this.#request({ op: "unload" })) as string | null;
    if (reason === null) await this.endLine();
    return reason ?? undefined;
  }

  /** Gives the process a line to the program, for the function that it loads next. */
  async openLine(options: LineOptions): Promise<void> {
    this.#line = new ProcessLine(this.#child, options, this.#log);
    await Promise.race([this.#line.opened, this.ended]);
  }

  /** Ends the line, if there is one. Call this once the process and its children have exited. */
  async endLine(): Promise<void> {
    const line = this.#line;
    await line?.end();
    if (this.#line === line) this.#line = undefined;
  }

  /**
   * Prepares the process, after {@link unload}, to load the function of another map.
   *
   * @returns why it cannot, or undefined if it can
   * @throws PythonException, PythonCrashError
   */
  async reset(next: ServedFunction): Promise<string | undefined> {
    return ((await this.#request({ ...next, op: "reset" })) as string | null) ?? undefined;
  }

  /**
   * Imports the function.
   *
   * @param keptFor - which maps the process may be {@link reset} for, if any
   * @throws PythonException, PythonCrashError
   */
  async load(served: ServedFunction, keptFor?: "same code" | "any code"): Promise<void> {
    const rules = {
      keptFor,
      by_name: keywordsExpression(),
      isAttached: this.#isAttached,
      hasLine: this.#line !== undefined,
      marker: this.#output.marker,
      records: this.#records,
    };
    this.takesBatches = (await this.#request({ ...served, ...rules, op: "load" })) === true;
    if (this.#line !== undefined) this.#line.isLoaded = true;
  }

  /**
   * Sends a batch, and returns the result of its first call. Python may end the batch after any call.
   *
   * @throws PythonException, PythonCrashError; PythonValueError for an unconvertible argument
   */
  call(first: Call, laterCalls: readonly Call[] = [], rules: BatchRules = {}): Promise<unknown> {
    this.files = undefined;
    this.warned = undefined;
    const pieces: Uint8Array[] = [];
    const calls = [this.#encode(first, pieces)];
    try {
      for (const call of laterCalls) calls.push(this.#encode(call, pieces));
    } catch {
      // End the batch before a call that cannot be encoded. It fails later, as the first of its own batch.
    }
    return this.#request({ op: "call", calls, ...rules }, pieces, calls.length);
  }

  /** Returns a call's head, and appends its pickles to `allPieces`. */
  #encode({ args, keywords, environment, repeat = 0 }: Call, allPieces: Uint8Array[]) {
    const names = Object.keys(keywords).filter((name) => keywords[name] !== undefined);
    const values = names.length === 0 ? args : [...args, ...names.map((name) => keywords[name])];
    // Skip objects that the previous call also received, since shared arguments may be large.
    const pickles = values.map((value, at) =>
      typeof value === "object" && value === this.#previousArgs[at]
        ? undefined
        : writePickle(value as never, valuePickleOptions),
    );
    this.#previousArgs = values;
    const pieces = pickles.map((pickle) => {
      if (pickle === undefined) return 0;
      allPieces.push(pickle.bytes);
      for (const buffer of pickle.buffers) allPieces.push(buffer);
      return 1 + pickle.buffers.length;
    });
    let variables = "";
    for (const name in environment) variables += `${name}\0${environment[name]}\0`;
    return { pieces, keywords: names, environment: variables, repeat };
  }

  /** Frees the arrays that Python holds. This must happen before the next call. */
  release(): void {
    this.held?.release();
    this.held = undefined;
  }

  /** Closes the process's stdin, so that it exits. */
  close(): void {
    this.#child.end();
  }

  /** Closes the process and waits for it to exit. */
  async exit(): Promise<void> {
    this.close();
    this.#child.keepAlive(true);
    await this.ended;
  }

  kill(signal?: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  #request(head: object, pieces: readonly Uint8Array[] = [], callCount = 1): Promise<unknown> {
    this.#child.write([encodeJson(head), ...pieces]);
    this.#progress = { startMs: performance.now(), callCount, takenCount: 0, bytes: 0 };
    return this.nextAnswer();
  }

  /** Whether the next call of the batch has ended, and Python has gone on to the one after it. */
  get hasAnswer(): boolean {
    const answer = this.#answers.next;
    return !!answer && !answer.isLast && !awaitsLayout(answer) && this.#output.isNextComplete;
  }

  /** Like {@link nextAnswer}, if {@link hasAnswer} is true. @throws PythonException */
  takeAnswer(): unknown {
    this.#output.next();
    return this.#read(this.#answers.shift() as Answer);
  }

  /** The value of the next call of the batch. @throws PythonException, PythonCrashError */
  async nextAnswer(): Promise<unknown> {
    this.files = undefined;
    this.warned = undefined;
    this.isDueToReuse = false;
    this.durationMs = 0;
    this.#output.next();
    if (this.#answers.next === undefined) {
      const restMs = this.#restMs();
      if (restMs >= 1) await this.#child.restFor(restMs);
      await this.#waitUntil(() => this.#answers.next !== undefined);
    }
    // Printed output arrives on a separate pipe. Wait up to two turns of the event loop for it, since the
    // current turn may already have polled that pipe.
    for (let turn = 0; turn < 2 && !this.#output.isComplete; turn++) await nextTurn();
    return this.#read(this.#answers.shift() as Answer);
  }

  /**
   * Returns for how long to let answers collect, since waking up for one costs more than a quick call does. The rest
   * ends before the batch does, and before the pipes are full.
   */
  #restMs(): number {
    const { startMs, callCount, takenCount, bytes } = this.#progress;
    if (takenCount === 0 || this.#holder.wasAsked) return 0;
    const { restMs, restCalls, restBytes } = pythonLimits;
    const callMs = (performance.now() - startMs) / takenCount;
    const calls = Math.min(
      (callCount - takenCount) / 2,
      restCalls,
      (restBytes * takenCount) / bytes,
    );
    return calls < 2 || 2 * callMs > restMs ? 0 : Math.min(restMs, calls * callMs);
  }

  #read(answer: Answer): unknown {
    const { details, isLast } = answer;
    this.#progress.takenCount += 1;
    this.isDueToReuse = details.isDueToReuse === true;
    this.isRetiring = details.isRetiring === true;
    this.usage = { cpuMs: answer.cpuMs, peakBytes: answer.peakBytes, keptBytes: answer.keptBytes };
    this.copiedStates = details.copiedStates;
    this.warned = details.warned;
    this.durationMs = answer.ms;
    this.hasMoreAnswers = !isLast;
    const { callCount, takenCount } = this.#progress;
    this.held = this.#holder.arraysOf(answer, isLast ? 0 : callCount - takenCount);
    if (isLast) this.#output.end();
    this.files = this.#withDefaults(details.files);
    if (details.failed) throw toException(parseJson(answer.body));
    return this.#answers.valueOf(answer);
  }

  /** Adds the fields that Python omits, which keeps the answers of short calls small. */
  #withDefaults(report: Answer["details"]["files"]): ProcessFiles {
    if (report === undefined)
      return { records: "", hasLibrary: this.#hasLibrary, wroteNothing: false };
    const { writtenBytes, ...files } = report;
    this.#hasLibrary = files.hasLibrary ?? this.#hasLibrary;
    const wroteNothing = writtenBytes === this.#output.bytes;
    return { records: "", ...files, hasLibrary: this.#hasLibrary, wroteNothing };
  }

  /** Waits for messages until the condition holds. @throws PythonCrashError */
  async #waitUntil(isDone: () => boolean): Promise<void> {
    this.#child.keepAlive(true);
    while (!isDone() && this.#endReason === undefined) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    // The end of a process can be noticed before its last answers and output have been read.
    if (!isDone()) await sleep(pythonLimits.finalOutputMs).then(() => nextTurn());
    this.#child.keepAlive(false);
    if (isDone()) return;
    this.hasMoreAnswers = false;
    this.#output.end();
    throw new PythonCrashError(this.#executable, this.#endReason as string);
  }
}

function toException({ cause, ...details }: ExceptionDetails): PythonException {
  return new PythonException(cause ? { ...details, cause: toException(cause as never) } : details);
}
