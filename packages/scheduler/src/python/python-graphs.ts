// Materializes Dask graphs and plans shuffles, either on a Python worker (through Dask's `run` request) or
// in the scheduler's Python helper process. core/features/python/python-work.ts chooses the process and
// handles retries.

import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { extname, join } from "node:path";
import { type MaterializedGraph, Serialized, type UploadedFile } from "@acme/protocol";
import {
  firstAnswers,
  layoutFields,
  MaterializedReader,
  type MaterializeRequest,
  type PythonGraphFailure,
  PythonHelper,
  pythonException,
  quickMaterialize,
  readLayout,
  requestToWorker,
  standardWorkerPlugins,
  thinGraph,
} from "@acme/python";
import { cleanUpSync } from "@acme/runtime/files";
import type { PlanShuffle } from "../core/index.js";
import type {
  MaterializeOrder,
  PythonSide,
  PythonSideServices,
  WorkerTimes,
} from "../shell/python-side.js";
import { materializeLimits } from "./limits.js";
import { readRunResult, SchedulerFunctions } from "./scheduler-functions.js";

type Outcome = MaterializedGraph | PythonGraphFailure;
type SendRequest = (request: MaterializeRequest) => Promise<Uint8Array>;
type Message = Parameters<PythonSide["quick"]>[0];

const defaultPython = "python3";

/**
 * The scheduler's access to Python, from its start until `close`. `quick` handles simple graphs without Python,
 * `materialize` expands any other pickled graph into tasks, and `layOut` plans a shuffle.
 */
export class PythonGraphs implements PythonSide {
  readonly #parts: PythonSideServices;
  readonly #helper: PythonHelper;
  #importedNames = new ImportedNames();
  /** When the oldest Python worker and the newest one connected, as of the previous graph. */
  #lastWorkerTimes: WorkerTimes | null = null;
  /** For each graph sent to Python to be checked, the functions and classes that its pickle imports. */
  readonly #unverifiedNames = new WeakMap<object, ReadonlySet<string>>();
  readonly #files = new UploadedFiles();
  readonly functions: SchedulerFunctions;
  readonly settings: PythonSide["settings"];
  readonly workerPlugins = standardWorkerPlugins();
  readonly exception = pythonException;

  /**
   * @param parts - the scheduler's services
   * @param python - the helper's executable, which is then preferred to workers. If undefined, `python3` is
   *   used when no worker is connected. If null, there is no helper.
   */
  constructor(parts: PythonSideServices, python: string | null | undefined) {
    this.#parts = parts;
    const helper = python === null ? null : (python ?? defaultPython);
    this.settings = { helper, isHelperFirst: python != null };
    this.functions = new SchedulerFunctions(parts, python, () => this.#files.paths);
    const importFrom = () => this.#files.importFrom;
    this.#helper = new PythonHelper(python ?? defaultPython, importFrom);
    const storeUpload = (file: UploadedFile) => {
      this.#files.keep(file);
      this.#resetImports();
    };
    for (const file of parts.uploads.follow(storeUpload)) storeUpload(file);
  }

  /**
   * Materializes a single-task graph without Python, provided that Python has already imported all
   * functions and classes that it uses. Returns null otherwise.
   */
  quick(message: Message): MaterializedGraph | null {
    this.#resetIfWorkersReplaced();
    const { expr_ser: expression } = message;
    if (expression instanceof Serialized) message.expr_ser = thinGraph(expression);
    const quickResult = quickMaterialize(message);
    if (quickResult === null) return null;
    if (this.#importedNames.hasAll(quickResult.names)) return quickResult.graph;
    this.#unverifiedNames.set(message, quickResult.names);
    return null;
  }

  async materialize(
    { messages, at, isWhole }: MaterializeOrder,
    signal: AbortSignal,
  ): Promise<Outcome[]> {
    this.#resetIfWorkersReplaced();
    const importedNames = this.#importedNames;
    const ask: SendRequest = (request) =>
      at === null
        ? this.#requestFromHelper(request, signal)
        : this.#requestFromWorker(at, request, signal);
    const answers = await firstAnswers(messages, isWhole, ask);
    const outcomes: Outcome[] = [];
    for (const message of messages) {
      const answer = answers.shift();
      if (answer === undefined) break;
      const outcome = await readAllReplies(message, answer, ask);
      if ("lacks" in outcome) break;
      // Such a graph is sent again as the first of its batch, so that another process can try it.
      if ("error" in outcome && outcome.lacksCode && outcomes.length > 0) break;
      const names = this.#unverifiedNames.get(message);
      if (names !== undefined && "keys" in outcome) importedNames.addAll(names);
      outcomes.push(outcome);
    }
    return outcomes;
  }

  /** Asks the Python worker at the given address to plan a P2P shuffle. */
  async layOut(plan: PlanShuffle, at: string, signal: AbortSignal) {
    const request = { ...layoutFields(plan) };
    const options = { timeoutMs: materializeLimits.layoutMs, signal };
    return readLayout(readRunResult(await this.#parts.pool.call(at, request, options)));
  }

  async helperDask(): Promise<string> {
    return String((await this.#helper.versions()).get("dask"));
  }

  async close(): Promise<void> {
    this.#helper.close();
    await this.functions.close();
    this.#files.remove();
  }

  /** Forgets what Python has imported if all workers have been replaced, as by `client.restart()`. */
  #resetIfWorkersReplaced(): void {
    const [previous, current] = [this.#lastWorkerTimes, this.#parts.workerTimes()];
    this.#lastWorkerTimes = current;
    if (previous !== null && (current === null || current.oldestMs > previous.newestMs))
      this.#resetImports();
  }

  #resetImports(): void {
    this.#helper.renew();
    this.#importedNames = new ImportedNames();
  }

  #requestFromHelper(request: MaterializeRequest, signal: AbortSignal): Promise<Uint8Array> {
    const times = this.#parts.workerTimes();
    const workersSince = times && times.oldestMs / 1000;
    const uploads = this.#files.folder ?? null;
    return this.#helper.ask({ ...request, workersSince, uploads }, signal);
  }

  async #requestFromWorker(
    worker: string,
    pythonRequest: MaterializeRequest,
    signal: AbortSignal,
  ): Promise<Uint8Array> {
    const request = { ...requestToWorker(pythonRequest) };
    const timeoutMs = materializeLimits.answerMs;
    return readRunResult(await this.#parts.pool.call(worker, request, { timeoutMs, signal }));
  }
}

async function readAllReplies(message: Message, firstAnswer: Uint8Array, ask: SendRequest) {
  const reader = new MaterializedReader(message.expr_ser?.frames);
  let parsed = reader.take(firstAnswer);
  while ("token" in parsed) parsed = reader.take(await ask(parsed));
  return parsed;
}

// The functions and classes that Python has imported successfully. A worker drops its connection if it
// cannot unpickle a task, so graphs are normally checked in Python first. A graph that uses only these
// names can skip that check.
export class ImportedNames {
  readonly #names = new Set<string>();

  hasAll(names: ReadonlySet<string>): boolean {
    for (const name of names) if (!this.#names.has(name)) return false;
    return true;
  }

  /** Records the names in a graph that Python has materialized. */
  addAll(names: ReadonlySet<string>): void {
    if (this.#names.size + names.size > materializeLimits.knownNames) this.#names.clear();
    for (const name of names) this.#names.add(name);
  }
}

// Uploaded files are stored in a temporary folder, so that the helper can import them when it materializes
// graphs. Workers receive them through a plugin. The folder is removed when the scheduler closes.

/** Python can import from these archives as it does from a folder. */
const archiveExtensions = new Set([".egg", ".zip", ".pyz"]);

class UploadedFiles {
  readonly #archives = new Set<string>();
  readonly #modules = new Set<string>();
  #folder: string | undefined;

  keep({ filename, data, load }: UploadedFile): void {
    this.#folder ??= mkdtempSync(join(tmpdir(), "acme-uploads-"));
    const file = join(this.#folder, filename);
    writeFileSync(file, data);
    // Python would reuse the bytecode of an upload of the same size within the same second.
    cleanUpSync(join(this.#folder, "__pycache__"));
    const isArchive = archiveExtensions.has(extname(filename));
    if (isArchive) this.#archives.add(file);
    if (load && (isArchive || extname(filename) === ".py")) this.#modules.add(file);
  }

  get folder(): string | undefined {
    return this.#folder;
  }

  /** The entries to add to Python's import path. */
  get importFrom(): readonly string[] {
    return this.#folder === undefined ? [] : [this.#folder, ...this.#archives];
  }

  /** The files that Python must reload when they change. */
  get paths(): readonly string[] {
    return [...this.#modules];
  }

  remove(): void {
    if (this.#folder !== undefined) cleanUpSync(this.#folder);
    this.#folder = undefined;
    this.#archives.clear();
  }
}
