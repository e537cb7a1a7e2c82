// Controls a Python process (serve.py) that imports one function and executes its calls. The process receives calls
// in batches, runs them in order, and answers each as soon as it ends. `CallProcess` is the class; the types before
// it describe its requests and answers. A process is used in this order: optionally `prepare` and `suits`, if it is
// started ahead of need (a "spare"); `load`; then `call` for each batch and `nextAnswer` for each further call of
// it; finally `exit`, or `unload` and `reset` to serve another map.

import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import type { CodeUse } from "@acme/protocol";
import { Serialized } from "@acme/protocol";
import { PythonCrashError } from "../errors.js";
import { pythonLimits } from "../limits.js";
import { writePickle } from "../pickle/write-pickle.js";
import {
  keywordsExpression,
  type PythonCallRules,
  type PythonImport,
  type PythonSource,
} from "../python-programs.js";
import { type ExceptionDetails, PythonException } from "../values/exceptions.js";
import { readPython } from "../values/read-value.js";
import { valuePickleOptions } from "../values/write-value.js";
import { CallOutput } from "./call-output.js";
import { HeldArrays, type HoldingProcess } from "./held-arrays.js";
import { PythonChild, splitPieces } from "./python-child.js";

/** The package around a Python file. */
export interface PackagePlace {
  /** The folder that holds the outermost package. */
  readonly root: string;
  /** Whether the file is imported as a module of the package, rather than as a script. */
  readonly isMember: boolean;
}

interface ServedFile extends PythonSource {
  readonly path?: string | undefined;
  readonly package?: PackagePlace | undefined;
}

/** The function that a process calls, and the format of its results. */
export type ServedFunction = (PythonImport | ServedFile) &
  Pick<PythonCallRules, "form"> & {
    /** Sources by absolute path, which are imported instead of those files, in child processes too. */
    readonly texts?: Readonly<Record<string, string>> | undefined;
    /** What becomes `sys.argv`. Without `script`, its first item is the function's file. */
    readonly commandLine?: {
      readonly args: readonly string[];
      readonly script?: string | undefined;
    };
    /** The dimensions of one result, if results are stacked. */
    readonly rank?: number | undefined;
  };

interface ProcessUsage {
  /** The CPU time since the process started. */
  readonly cpuMs: number;
  /** The peak memory during the request. `keptBytes` is the memory in use afterwards. */
  readonly peakBytes: number;
  readonly keptBytes: number;
}

/** What a process has done with files since its last answer, as `reports.py` describes it. */
export interface ProcessFiles {
  /** The unfiltered records of the preloaded library, followed by those of Python's hooks. */
  readonly records: string;
  /** Whether the process runs with that library. If not, Python's hooks record the files that it opens. */
  readonly hasLibrary: boolean;
  /** When the request began and ended. Present after a load, and whenever there are records. */
  readonly times?: { readonly startMs: number; readonly endMs: number };
  /** The folders that certainly hold the user's files. Present only after a load. */
  readonly project?: readonly string[];
  /** The version of Python. Present only after a load. */
  readonly version?: string;
  /** For each `lru_cache` that holds file contents, its hits and the files opened since the last answer. */
  readonly caches?: readonly {
    readonly id: number;
    readonly hits: number;
    readonly paths: readonly string[];
  }[];
  /** The newly loaded modules of the user's. Those that were not stored have a hash. */
  readonly modules?: readonly (readonly [path: string, sha256?: string])[];
  /** What it has newly done with the code of those modules. */
  readonly uses?: readonly CodeUse[];
  /** The newly imported packages whose versions differ from those that a notebook's kernel has loaded. */
  readonly mismatches?: readonly Readonly<Record<"name" | "inCall" | "inKernel", string>>[];
  /** Whether the request failed without writing anything except printed output. */
  readonly wroteNothing: boolean;
}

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

interface Call {
  readonly args: readonly unknown[];
  readonly keywords: Readonly<Record<string, unknown>>;
  /** How many earlier calls of the map have equal arguments. It varies the call's random streams. */
  readonly repeat?: number | undefined;
  /** The environment variables to set for the call. */
  readonly environment: Readonly<Record<string, string>>;
  /** Large arrays of the result may stay in Python; see {@link CallProcess.held}. */
  readonly holdsArrays?: boolean | undefined;
  /** If set, Python's hooks write their records to the library's file at once, since no answer may come. */
  readonly mayBeKilled?: boolean | undefined;
}

/** Python ends a batch early when it reaches one of these limits. */
interface BatchLimits {
  readonly ms?: number;
  readonly answerBytes?: number;
  /** Memory that the process holds between calls. */
  readonly keptBytes?: number;
}

const encodeJson = (value: unknown): Buffer => Buffer.from(JSON.stringify(value));
const decoder = new TextDecoder();
const parseJson = (bytes: Uint8Array | undefined) => JSON.parse(decoder.decode(bytes));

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
  readonly #answers: Uint8Array[] = [];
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
  /** The file activity reported in the last answer. Undefined if the last request was not answered. */
  files: ProcessFiles | undefined;
  /** The arrays of the last result that are still in Python, if any. */
  held: HeldArrays | undefined;
  /** The untouched placeholder buffers of the previous call's held arrays, kept for reuse. */
  #placeholders: ArrayBufferLike[] = [];
  /** The buffers into which the next answers are read. */
  #receiveBuffers: Uint8Array[] = [];
  /** How long Python took for the last answer. */
  durationMs = 0;
  /** Whether batching is possible: output must arrive directly, so that markers can split it by call. */
  takesBatches = false;
  /** Whether more answers to the last request are expected. */
  hasMoreAnswers = false;
  readonly #output: CallOutput;
  /** The previous call's arguments, which Python still has. */
  #previousArgs: readonly unknown[] = [];

  constructor({ executable, cwd, env, records, onOutput, isAttached = false }: CallProcessOptions) {
    this.#records = records;
    this.#executable = executable;
    this.#isAttached = isAttached;
    this.#output = new CallOutput((bytes) => onOutput?.(bytes));
    this.#child = new PythonChild({
      executable,
      env,
      group: { cwd },
      isAttached,
      onStderr: isAttached ? undefined : (bytes) => this.#output.push(bytes),
      role: "calls",
      onAnswer: (answer) => {
        this.#answers.push(answer);
        this.#wake();
      },
      memoryFor: () => this.#receiveBuffers.shift(),
      onEnd: (reason) => {
        this.#endReason ??= reason;
        this.#resolveEnded();
        this.#wake();
      },
    });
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
    this.#placeholders = [];
    return ((await this.#request({ op: "unload" })) as string | null) ?? undefined;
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
      marker: this.#output.marker,
      records: this.#records,
    };
    this.takesBatches = (await this.#request({ ...served, ...rules, op: "load" })) === true;
  }

  /**
   * Sends a batch, and returns the result of its first call. Python may end the batch after any call.
   *
   * @throws PythonException, PythonCrashError; PythonValueError for an unconvertible argument
   */
  call(first: Call, laterCalls: readonly Call[] = [], limits: BatchLimits = {}): Promise<unknown> {
    this.files = undefined;
    this.warned = undefined;
    const calls = [this.#encode(first)];
    try {
      for (const call of laterCalls) calls.push(this.#encode(call));
    } catch {
      // End the batch before a call that cannot be encoded. It fails later, as the first of its own batch.
    }
    const heads = calls.map(({ head }) => head);
    return this.#request(
      { op: "call", calls: heads, limits },
      calls.flatMap(({ pieces }) => pieces),
    );
  }

  #encode({ args, keywords, environment, repeat = 0, holdsArrays = false, mayBeKilled }: Call) {
    const keywordEntries = Object.entries(keywords).filter(([, value]) => value !== undefined);
    const values = [...args, ...keywordEntries.map(([, value]) => value)];
    // Skip objects that the previous call also received, since shared arguments may be large.
    const pickles = values.map((value, at) => {
      if (typeof value === "object" && value === this.#previousArgs[at]) return [];
      const { bytes, buffers } = writePickle(value as never, valuePickleOptions);
      return [bytes, ...buffers];
    });
    this.#previousArgs = values;
    const pieces = pickles.map(({ length }) => length);
    const head = {
      pieces,
      keywords: keywordEntries.map(([name]) => name),
      environment,
      repeat,
      holdsArrays,
      mayBeKilled,
    };
    return { head, pieces: pickles.flat() };
  }

  /** Frees the arrays that Python holds. This must happen before the next call. */
  release(): void {
    this.#placeholders = [...(this.held?.buffers ?? [])];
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

  #request(head: object, pieces: readonly Uint8Array[] = []): Promise<unknown> {
    this.#child.write([encodeJson(head), ...pieces]);
    return this.nextAnswer();
  }

  /** The value of the next call of the batch. @throws PythonException, PythonCrashError */
  async nextAnswer(): Promise<unknown> {
    this.files = undefined;
    this.warned = undefined;
    this.isDueToReuse = false;
    this.durationMs = 0;
    this.#output.next();
    const [head, body] = splitPieces(this.#answers.shift() ?? (await this.#nextMessage()));
    const answer = parseJson(head);
    const { outcome, buffers, usage, copiedStates, warned, files, ms, isLast } = answer;
    this.isDueToReuse = answer.isDueToReuse === true;
    this.usage = usage;
    this.copiedStates = copiedStates ?? undefined;
    this.warned = warned ?? undefined;
    this.durationMs = ms;
    this.hasMoreAnswers = !isLast;
    const frames = [body as Uint8Array];
    const held: Uint8Array[] = [];
    for (const heldBytes of buffers as readonly (number | null)[]) {
      const frame = heldBytes === null ? await this.#nextMessage() : this.#placeholder(heldBytes);
      if (heldBytes !== null) held.push(frame);
      frames.push(frame);
    }
    if (held.length > 0) this.held = new HeldArrays(this.#arrayHolder, held);
    // Printed output arrives on a separate pipe. Wait up to two turns of the event loop for it, since the
    // current turn may already have polled that pipe.
    for (let turn = 0; turn < 2 && !this.#output.isComplete; turn++) await nextTurn();
    if (isLast) this.#output.end();
    if (files) this.files = this.#withDefaults(files);
    if (outcome === "failed") throw toException(parseJson(body));
    return readPython(new Serialized({ serializer: "pickle", writeable: [] }, frames));
  }

  /** Adds the fields that Python omits, which keeps the answers of short calls small. */
  #withDefaults(report: Partial<ProcessFiles> & { readonly writtenBytes?: number }): ProcessFiles {
    const { writtenBytes, ...files } = report;
    this.#hasLibrary = files.hasLibrary ?? this.#hasLibrary;
    const wroteNothing = writtenBytes === this.#output.bytes;
    return { records: "", ...files, hasLibrary: this.#hasLibrary, wroteNothing };
  }

  /** Returns a placeholder for a held array. Reuses old ones, because allocations trigger garbage collection. */
  #placeholder(bytes: number): Uint8Array {
    const at = this.#placeholders.findIndex(({ byteLength }) => byteLength === bytes);
    // Do not zero the buffer, which could make the OS commit its pages.
    if (at < 0) return Buffer.allocUnsafeSlow(bytes);
    return Buffer.from(this.#placeholders.splice(at, 1)[0] as ArrayBufferLike);
  }

  readonly #arrayHolder: HoldingProcess = {
    ask: async (request) => {
      this.#child.write([encodeJson(request)]);
      return parseJson(splitPieces(await this.#nextMessage())[0]);
    },
    askInto: async (request, memory) => {
      this.#receiveBuffers = [...memory];
      this.#child.write([encodeJson(request)]);
      for (const _ of memory) await this.#nextMessage();
    },
    tell: (request) => this.#child.write([encodeJson(request)]),
  };

  #waitForWake(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  async #nextMessage(): Promise<Uint8Array> {
    this.#child.keepAlive(true);
    while (this.#answers.length === 0 && this.#endReason === undefined) await this.#waitForWake();
    // The end of a process can be noticed before its last answers and output have been read.
    if (this.#answers.length === 0) await sleep(pythonLimits.finalOutputMs).then(() => nextTurn());
    this.#child.keepAlive(false);
    const answer = this.#answers.shift();
    if (answer !== undefined) return answer;
    this.hasMoreAnswers = false;
    this.#output.end();
    throw new PythonCrashError(this.#executable, this.#endReason as string);
  }
}

function toException({ cause, ...details }: ExceptionDetails): PythonException {
  return new PythonException(cause ? { ...details, cause: toException(cause as never) } : details);
}
