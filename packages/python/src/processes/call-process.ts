// A Python process that imports one function and makes its calls; serve.py is the other side. It is sent
// a batch of calls, makes them one after the other, and answers each as soon as it has ended.
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { Serialized } from "@acme/protocol";
import { PythonCrashError } from "../errors.js";
import { pythonLimits } from "../limits.js";
import { writePickle } from "../pickle/write-pickle.js";
import {
  keywordRule,
  type PythonCallRules,
  type PythonImport,
  type PythonSource,
} from "../python-programs.js";
import { type ExceptionFacts, PythonException } from "../values/exceptions.js";
import { readPython } from "../values/read-value.js";
import { valueWriting } from "../values/write-value.js";
import { CallOutput } from "./call-output.js";
import { HeldArrays, type HoldingProcess } from "./held-arrays.js";
import { PythonChild, splitPieces } from "./python-child.js";

/** The package around a Python file. */
export interface PackagePlace {
  /** The folder that holds the outermost package. */
  readonly root: string;
  /** The file is imported as a module of the package, and not as a script. */
  readonly isMember: boolean;
}

interface ServedFile extends PythonSource {
  readonly path?: string | undefined;
  readonly package?: PackagePlace | undefined;
}

/** The function of a process, and the form in which it gives its results. */
export type ServedFunction = (PythonImport | ServedFile) &
  Pick<PythonCallRules, "form"> & {
    /** By absolute path: texts that are imported in place of these files, also in child processes. */
    readonly texts?: Readonly<Record<string, string>> | undefined;
    /** The dimensions of one result, if results are stacked. */
    readonly rank?: number | undefined;
  };

interface ProcessUsage {
  /** Since the process started. */
  readonly cpuMs: number;
  /** During the request, and after it. */
  readonly peakBytes: number;
  readonly keptBytes: number;
}

/** What a process has done with files since its last answer, as `observe.py` reports it. */
interface ProcessFiles {
  readonly reads?: readonly {
    readonly path: string;
    readonly stats: Readonly<Record<"size" | "mtimeMs" | "ino" | "ctimeMs" | "dev", number>>;
  }[];
  /** When the request began and ended; only with `reads`. */
  readonly times?: { readonly startMs: number; readonly endMs: number };
  /** For each `lru_cache` that holds files: its hits, and the files that it has opened meanwhile. */
  readonly caches?: readonly {
    readonly id: number;
    readonly hits: number;
    readonly paths: readonly string[];
  }[];
  readonly writes?: readonly string[];
  readonly modules?: readonly (readonly [path: string, sha256?: string])[];
  readonly environment?: {
    readonly version: string;
    readonly prefix: string;
    readonly packages: Readonly<Record<string, string>>;
  };
  /** The request has failed, and all that the process wrote meanwhile was printed output. */
  readonly wroteNothing: boolean;
}

interface CallProcessOptions {
  readonly executable: string;
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  /** What it writes to its standard output and error, unless it is attached. */
  readonly onOutput?: ((bytes: Buffer) => void) | undefined;
  /** It has our terminal, opens pdb after an exception, and gives the `repr` of each value. */
  readonly isAttached?: boolean | undefined;
}

interface Call {
  readonly args: readonly unknown[];
  readonly keywords: Readonly<Record<string, unknown>>;
  /** Variables that are set for it. */
  readonly environment: Readonly<Record<string, string>>;
  /** Large arrays of the result may stay in Python; see {@link CallProcess.held}. */
  readonly holdsArrays?: boolean | undefined;
}

/** Python makes no further call of a batch once it has reached one of these. */
interface BatchLimits {
  readonly ms?: number;
  readonly answerBytes?: number;
  /** Memory that the process holds between calls. */
  readonly keptBytes?: number;
}

const json = (value: unknown): Buffer => Buffer.from(JSON.stringify(value));
const decoder = new TextDecoder();
const parsed = (bytes: Uint8Array | undefined) => JSON.parse(decoder.decode(bytes));

/** The process leads a group of its own unless it is attached, and keeps this one alive only during a request. */
export class CallProcess {
  readonly #executable: string;
  readonly #isAttached: boolean;
  readonly #child: PythonChild;
  readonly #answers: Uint8Array[] = [];
  #wake = (): void => {};
  /** Why it has ended. */
  #end: string | undefined;
  /** As of the last answer. */
  usage: ProcessUsage | undefined;
  /** With the last answer: digests of the states from which calls drew random numbers, by generator. */
  randomStates: Readonly<Record<string, string>> | undefined;
  /** With the last answer; undefined if the last request got none. */
  files: ProcessFiles | undefined;
  /** The arrays of the last result that have stayed in Python; undefined: none. */
  held: HeldArrays | undefined;
  /** What stood for the held arrays of the call before, and was never written to. */
  #placeholders: ArrayBufferLike[] = [];
  /** For the answers that come next. */
  #memory: Uint8Array[] = [];
  /** How long Python took for the last answer. */
  durationMs = 0;
  /** Whether its output comes straight to us, so that markers can divide it among calls. */
  takesBatches = false;
  /** Further answers to the last request are to come. */
  hasMoreAnswers = false;
  readonly #output: CallOutput;
  /** The arguments of the call before, which Python still has. */
  #sent: readonly unknown[] = [];

  constructor({ executable, cwd, env, onOutput, isAttached = false }: CallProcessOptions) {
    this.#executable = executable;
    this.#isAttached = isAttached;
    this.#output = new CallOutput((bytes) => onOutput?.(bytes));
    this.#child = new PythonChild({
      executable,
      env,
      group: { cwd },
      isAttached,
      onSaid: isAttached ? undefined : (bytes) => this.#output.push(bytes),
      role: "calls",
      onAnswer: (answer) => {
        this.#answers.push(answer);
        this.#wake();
      },
      memoryFor: () => this.#memory.shift(),
      onEnd: (why) => {
        this.#end ??= why;
        this.#wake();
      },
    });
  }

  /** Also that of its group; undefined if it could not be started. */
  get pid(): number | undefined {
    return this.#child.pid;
  }

  /** An end in the middle of a batch shows only at the call that it has cut short. */
  get hasEnded(): boolean {
    return this.#end !== undefined && !this.hasMoreAnswers;
  }

  /**
   * Makes it a spare for a function like this one, which may be loaded later.
   *
   * @param packages - installed modules to import meanwhile
   * @throws PythonException, PythonCrashError
   */
  async prepare(like: PythonImport | ServedFile, packages: readonly string[]): Promise<void> {
    await this.#ask({ ...like, op: "prepare", packages });
  }

  /** Whether a spare is still as a new process for this function would be. @throws as {@link prepare} */
  async suits({ texts: _, ...served }: ServedFunction): Promise<boolean> {
    return (await this.#ask({ ...served, op: "suits" })) === true;
  }

  /** Imports the function. @throws PythonException, PythonCrashError */
  async load(served: ServedFunction): Promise<void> {
    const rules = {
      by_name: keywordRule(),
      isAttached: this.#isAttached,
      marker: this.#output.marker,
    };
    this.takesBatches = (await this.#ask({ ...served, ...rules, op: "load" })) === true;
  }

  /**
   * Sends a batch, and returns the value of its first call. Python may end the batch after any call.
   *
   * @throws PythonException, PythonCrashError; PythonValueError for an argument without a form there
   */
  call(first: Call, following: readonly Call[] = [], limits: BatchLimits = {}): Promise<unknown> {
    this.files = undefined;
    const calls = [this.#encode(first)];
    try {
      for (const call of following) calls.push(this.#encode(call));
    } catch {
      // That call will be the first of its own batch, and fail there.
    }
    const heads = calls.map(({ head }) => head);
    return this.#ask(
      { op: "call", calls: heads, limits },
      calls.flatMap(({ pieces }) => pieces),
    );
  }

  #encode({ args, keywords, environment, holdsArrays = false }: Call) {
    const named = Object.entries(keywords).filter(([, value]) => value !== undefined);
    const values = [...args, ...named.map(([, value]) => value)];
    // What all calls share may be large, and is sent once.
    const pickles = values.map((value, at) => {
      if (typeof value === "object" && value === this.#sent[at]) return [];
      const { bytes, buffers } = writePickle(value as never, valueWriting);
      return [bytes, ...buffers];
    });
    this.#sent = values;
    const pieces = pickles.map(({ length }) => length);
    const head = { pieces, keywords: named.map(([name]) => name), environment, holdsArrays };
    return { head, pieces: pickles.flat() };
  }

  /** Lets it free the arrays that it holds, which it must before another call. */
  release(): void {
    this.#placeholders = [...(this.held?.buffers ?? [])];
    this.held?.release();
    this.held = undefined;
  }

  /** Lets it end by itself. */
  close(): void {
    this.#child.end();
  }

  /** The same, and waits for its end. */
  async exit(): Promise<void> {
    this.close();
    this.#child.keepAlive(true);
    while (this.#end === undefined) await this.#woken();
  }

  kill(signal?: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  #ask(head: object, pieces: readonly Uint8Array[] = []): Promise<unknown> {
    this.#child.write([json(head), ...pieces]);
    return this.nextAnswer();
  }

  /** The value of the next call of the batch. @throws PythonException, PythonCrashError */
  async nextAnswer(): Promise<unknown> {
    this.files = undefined;
    this.durationMs = 0;
    this.#output.next();
    const [head, body] = splitPieces(this.#answers.shift() ?? (await this.#next()));
    const { outcome, buffers, usage, randomStates, files, ms, isLast } = parsed(head);
    this.usage = usage;
    this.randomStates = randomStates ?? undefined;
    this.durationMs = ms;
    this.hasMoreAnswers = !isLast;
    const frames = [body as Uint8Array];
    const held: Uint8Array[] = [];
    for (const heldBytes of buffers as readonly (number | null)[]) {
      const frame = heldBytes === null ? await this.#next() : this.#placeholder(heldBytes);
      if (heldBytes !== null) held.push(frame);
      frames.push(frame);
    }
    if (held.length > 0) this.held = new HeldArrays(this.#holding, held);
    // What it printed before it answered comes through another pipe. That may have been polled just before.
    for (let turn = 0; turn < 2 && !this.#output.isComplete; turn++) await nextTurn();
    if (isLast) this.#output.end();
    if (files) this.files = { ...files, wroteNothing: files.writtenBytes === this.#output.bytes };
    if (outcome === "failed") throw exceptionOf(parsed(body));
    return readPython(new Serialized({ serializer: "pickle", writeable: [] }, frames));
  }

  /** Reused, because even untouched memory makes the garbage collector run when it is allocated. */
  #placeholder(bytes: number): Uint8Array {
    const at = this.#placeholders.findIndex(({ byteLength }) => byteLength === bytes);
    // Not filled with zeros, which could make the system provide its pages.
    if (at < 0) return Buffer.allocUnsafeSlow(bytes);
    return Buffer.from(this.#placeholders.splice(at, 1)[0] as ArrayBufferLike);
  }

  readonly #holding: HoldingProcess = {
    ask: async (request) => {
      this.#child.write([json(request)]);
      return parsed(splitPieces(await this.#next())[0]);
    },
    askInto: async (request, memory) => {
      this.#memory = [...memory];
      this.#child.write([json(request)]);
      for (const _ of memory) await this.#next();
    },
    tell: (request) => this.#child.write([json(request)]),
  };

  #woken(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  async #next(): Promise<Uint8Array> {
    this.#child.keepAlive(true);
    while (this.#answers.length === 0 && this.#end === undefined) await this.#woken();
    // The end of a process can be noticed before its last answers and output have been read.
    if (this.#answers.length === 0) await sleep(pythonLimits.lastWordsMs).then(() => nextTurn());
    this.#child.keepAlive(false);
    const answer = this.#answers.shift();
    if (answer !== undefined) return answer;
    this.hasMoreAnswers = false;
    this.#output.end();
    throw new PythonCrashError(this.#executable, this.#end as string);
  }
}

function exceptionOf({ cause, ...facts }: ExceptionFacts): PythonException {
  return new PythonException(cause ? { ...facts, cause: exceptionOf(cause as never) } : facts);
}
