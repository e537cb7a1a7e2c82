// A Python process that imports one function and makes its calls, one at a time; serve.py is the other
// side. Must not know of tasks, nor when it is to be stopped.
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

const json = (value: unknown): Buffer => Buffer.from(JSON.stringify(value));
const parsed = (bytes: Uint8Array | undefined) => JSON.parse(new TextDecoder().decode(bytes));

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
  /** Since the last request. */
  #printedBytes = 0;
  /** The arguments of the call before, which Python still has. */
  #sent: readonly unknown[] = [];

  constructor({ executable, cwd, env, onOutput, isAttached = false }: CallProcessOptions) {
    this.#executable = executable;
    this.#isAttached = isAttached;
    const onSaid = (bytes: Buffer) => {
      this.#printedBytes += bytes.byteLength;
      onOutput?.(bytes);
    };
    this.#child = new PythonChild({
      executable,
      env,
      group: { cwd },
      isAttached,
      onSaid: isAttached ? undefined : onSaid,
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

  get hasEnded(): boolean {
    return this.#end !== undefined;
  }

  /** Imports the function. @throws PythonException, PythonCrashError */
  async load(served: ServedFunction): Promise<void> {
    await this.#ask([json({ ...served, by_name: keywordRule(), isAttached: this.#isAttached })]);
  }

  /** @throws PythonException, PythonCrashError; PythonValueError for an argument without a form there */
  call({ args, keywords, environment, holdsArrays = false }: Call): Promise<unknown> {
    this.files = undefined;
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
    return this.#ask([json(head), ...pickles.flat()]);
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

  #ask(request: readonly Uint8Array[]): Promise<unknown> {
    this.#printedBytes = 0;
    return this.#exchange(request, async () => {
      const [head, body] = splitPieces(await this.#next());
      const { outcome, buffers, usage, randomStates, files } = parsed(head);
      this.usage = usage;
      this.randomStates = randomStates ?? undefined;
      const frames = [body as Uint8Array];
      const held: Uint8Array[] = [];
      for (const heldBytes of buffers as readonly (number | null)[]) {
        const frame = heldBytes === null ? await this.#next() : this.#placeholder(heldBytes);
        if (heldBytes !== null) held.push(frame);
        frames.push(frame);
      }
      if (held.length > 0) this.held = new HeldArrays(this.#holding, held);
      // What it printed before it answered comes through another pipe, in the same turn at the latest.
      await nextTurn();
      if (files) this.files = { ...files, wroteNothing: files.writtenBytes === this.#printedBytes };
      if (outcome === "failed") throw exceptionOf(parsed(body));
      return readPython(new Serialized({ serializer: "pickle", writeable: [] }, frames));
    });
  }

  /** Reused, because even untouched memory makes the garbage collector run when it is allocated. */
  #placeholder(bytes: number): Uint8Array {
    const at = this.#placeholders.findIndex(({ byteLength }) => byteLength === bytes);
    // Not filled with zeros, which could make the system provide its pages.
    if (at < 0) return Buffer.allocUnsafeSlow(bytes);
    return Buffer.from(this.#placeholders.splice(at, 1)[0] as ArrayBufferLike);
  }

  readonly #holding: HoldingProcess = {
    ask: (request) =>
      this.#exchange([json(request)], async () => parsed(splitPieces(await this.#next())[0])),
    askInto: (request, memory) =>
      this.#exchange([json(request)], async () => {
        this.#memory = [...memory];
        for (const _ of memory) await this.#next();
      }),
    tell: (request) => this.#child.write([json(request)]),
  };

  async #exchange<T>(request: readonly Uint8Array[], read: () => Promise<T>): Promise<T> {
    this.#child.keepAlive(true);
    try {
      this.#child.write(request);
      return await read();
    } finally {
      this.#child.keepAlive(false);
    }
  }

  #woken(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  async #next(): Promise<Uint8Array> {
    while (this.#answers.length === 0 && this.#end === undefined) await this.#woken();
    const answer = this.#answers.shift();
    if (answer !== undefined) return answer;
    await sleep(pythonLimits.lastWordsMs);
    throw new PythonCrashError(this.#executable, this.#end as string);
  }
}

function exceptionOf({ cause, ...facts }: ExceptionFacts): PythonException {
  return new PythonException(cause ? { ...facts, cause: exceptionOf(cause as never) } : facts);
}
