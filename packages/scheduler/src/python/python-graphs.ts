// Asks Python about graphs: a connected worker, through dask's own request, or the helper process.
// Where scheduler and Python are put together; who is asked, and how often, the core decides.

import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { extname, join } from "node:path";
import { Serialized, type UnfoldedGraph, type UploadedFile } from "@acme/protocol";
import {
  firstAnswers,
  layoutFields,
  PythonHelper,
  pythonException,
  quickUnfold,
  readLayout,
  standardWorkerPlugins,
  thinGraph,
  UnfoldedReader,
  type UnfoldFailure,
  type UnfoldQuestion,
  unfoldRequest,
} from "@acme/python";
import { cleanUpSync } from "@acme/runtime/files";
import type { PlanShuffle } from "../core/index.js";
import type { PythonSide, PythonSideParts, UnfoldOrder } from "../shell/python-side.js";
import { unfoldLimits } from "./limits.js";
import { bytesOfRun, SchedulerFunctions } from "./scheduler-functions.js";

type Outcome = UnfoldedGraph | UnfoldFailure;
type Ask = (question: UnfoldQuestion) => Promise<Uint8Array>;
type Message = Parameters<PythonSide["quick"]>[0];

const defaultPython = "python3";

export class PythonGraphs implements PythonSide {
  readonly #parts: PythonSideParts;
  readonly #helper: PythonHelper;
  readonly #known = new KnownNames();
  /** Names of graphs that Python is to read first. */
  readonly #unknown = new WeakMap<object, ReadonlySet<string>>();
  readonly #files = new UploadedFiles();
  readonly functions: SchedulerFunctions;
  readonly settings: PythonSide["settings"];
  readonly workerPlugins = standardWorkerPlugins();
  readonly exception = pythonException;

  /**
   * @param parts - of the scheduler that needs its graphs unfolded
   * @param python - executable of the helper, which is then preferred to workers; undefined:
   *   `python3`, when no worker is connected; null: no helper
   */
  constructor(parts: PythonSideParts, python: string | null | undefined) {
    this.#parts = parts;
    const helper = python === null ? null : (python ?? defaultPython);
    this.settings = { helper, isHelperFirst: python != null };
    this.functions = new SchedulerFunctions(parts, python, () => this.#files.paths);
    const importFrom = () => this.#files.importFrom;
    this.#helper = new PythonHelper(python ?? defaultPython, importFrom);
    const keep = (file: UploadedFile) => {
      this.#files.keep(file);
      this.#helper.renew();
    };
    for (const file of parts.uploads.follow(keep)) keep(file);
  }

  /** One task, if Python has read all names in it before. */
  quick(message: Message): UnfoldedGraph | null {
    const { expr_ser: folded } = message;
    if (folded instanceof Serialized) message.expr_ser = thinGraph(folded);
    const quick = quickUnfold(message);
    if (quick === null) return null;
    if (this.#known.knows(quick.names)) return quick.graph;
    this.#unknown.set(message, quick.names);
    return null;
  }

  async unfold({ messages, at, isWhole }: UnfoldOrder, signal: AbortSignal): Promise<Outcome[]> {
    const ask: Ask = (question) =>
      at === null ? this.#helper.ask(question, signal) : this.#askWorker(at, question, signal);
    const answers = await firstAnswers(messages, isWhole, ask);
    const outcomes: Outcome[] = [];
    for (const message of messages) {
      const answer = answers.shift();
      if (answer === undefined) break;
      const outcome = await readOn(message, answer, ask);
      if ("lacks" in outcome) break;
      const names = this.#unknown.get(message);
      if (names !== undefined && "keys" in outcome) this.#known.learn(names);
      outcomes.push(outcome);
    }
    return outcomes;
  }

  /** Has a P2P shuffle laid out by a connected Python worker, which the core has chosen. */
  async layOut(plan: PlanShuffle, at: string, signal: AbortSignal) {
    const request = { ...layoutFields(plan) };
    const options = { timeoutMs: unfoldLimits.layoutMs, signal };
    return readLayout(bytesOfRun(await this.#parts.pool.call(at, request, options)));
  }

  async helperDask(): Promise<string> {
    return String((await this.#helper.versions()).get("dask"));
  }

  async close(): Promise<void> {
    this.#helper.close();
    await this.functions.close();
    this.#files.remove();
  }

  async #askWorker(
    worker: string,
    question: UnfoldQuestion,
    signal: AbortSignal,
  ): Promise<Uint8Array> {
    const request = { ...unfoldRequest(question) };
    const timeoutMs = unfoldLimits.answerMs;
    return bytesOfRun(await this.#parts.pool.call(worker, request, { timeoutMs, signal }));
  }
}

async function readOn(message: Message, firstAnswer: Uint8Array, ask: Ask) {
  const reader = new UnfoldedReader(message.expr_ser?.frames);
  let taken = reader.take(firstAnswer);
  while ("token" in taken) taken = reader.take(await ask(taken));
  return taken;
}

// What Python has imported before, so that a graph without other names need not be shown to it first:
// a worker that cannot read what it is sent loses its connection.
export class KnownNames {
  readonly #names = new Set<string>();

  knows(names: ReadonlySet<string>): boolean {
    for (const name of names) if (!this.#names.has(name)) return false;
    return true;
  }

  /** Python has read a graph with these names. */
  learn(names: ReadonlySet<string>): void {
    if (this.#names.size + names.size > unfoldLimits.knownNames) this.#names.clear();
    for (const name of names) this.#names.add(name);
  }
}

// Files of clients where the helper process can import them: it unfolds graphs that may name what is
// in them, as workers do, which have them by a plugin. A folder of its own, gone with the scheduler.

/** Archives are imported from as a folder is. */
const archives = new Set([".egg", ".zip", ".pyz"]);

class UploadedFiles {
  readonly #archives = new Set<string>();
  readonly #modules = new Set<string>();
  #folder: string | undefined;

  keep({ filename, data, load }: UploadedFile): void {
    this.#folder ??= mkdtempSync(join(tmpdir(), "acme-uploads-"));
    const file = join(this.#folder, filename);
    writeFileSync(file, data);
    const isArchive = archives.has(extname(filename));
    if (isArchive) this.#archives.add(file);
    if (load && (isArchive || extname(filename) === ".py")) this.#modules.add(file);
  }

  /** What Python's path needs. */
  get importFrom(): readonly string[] {
    return this.#folder === undefined ? [] : [this.#folder, ...this.#archives];
  }

  /** What whoever imported it before is to import again when it has changed. */
  get paths(): readonly string[] {
    return [...this.#modules];
  }

  remove(): void {
    if (this.#folder !== undefined) cleanUpSync(this.#folder);
    this.#folder = undefined;
    this.#archives.clear();
  }
}
