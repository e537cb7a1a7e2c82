// Starting Python and importing packages is slow, so a process that has served one map is kept for the next if that
// is safe. `KeptProcess` decides this as far as the worker can see, and `KeptReads` tracks the files that the
// process may have cached. The process itself checks its packages, settings and modules; see `reuse.py`.
import { readlinkSync } from "node:fs";
import { resolve } from "node:path";
import type { ObservedFiles } from "@acme/changes/records";
import {
  type Dependency,
  type FileStamp,
  fileActivity,
  hasNamedEntry,
  isUntouched,
  ProcessReads,
  parseRecords,
  SeenFolders,
  stampOf,
  UserFiles,
} from "@acme/changes/records";
import type { CallProcess, ServedFunction } from "@acme/python";
import { namesInSync } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { pythonProcessLimits } from "../limits.js";
import { anyCode, callMemoryBytes, lineOf, type PythonSpec } from "./python-spec.js";

/**
 * Takes a process from one map to the next: `beginMap`, then `unload` when the map ends, and `reset` before the
 * next. The last two return why the process must be replaced, or undefined if it can stay.
 */
export class KeptProcess {
  readonly reads: KeptReads;
  readonly #python: CallProcess;
  readonly #graceMs: number;
  readonly #collectFiles: () => ObservedFiles;
  #spec!: PythonSpec;
  #checkedRound = -1;
  #isOutdated = false;
  #unloading: Promise<string | undefined> | undefined;

  /** @param collectFiles - returns the files of the last request */
  constructor(
    python: CallProcess,
    cwd: string,
    graceMs: number,
    collectFiles: () => ObservedFiles,
  ) {
    this.reads = new KeptReads(cwd);
    this.#python = python;
    this.#graceMs = graceMs;
    this.#collectFiles = collectFiles;
  }

  beginMap(spec: PythonSpec): void {
    this.#spec = spec;
    this.#checkedRound = -1;
    this.#unloading = undefined;
  }

  /**
   * Whether a file that the process may have cached has changed. The user's program keeps running during a growing
   * map, so this is checked once for each round of submitted calls.
   */
  isOutdatedIn(round: number): boolean {
    if (round <= this.#checkedRound) return this.#isOutdated;
    this.#checkedRound = round;
    this.#isOutdated ||= this.reads.hasChangedData();
    const { served } = this.#spec;
    const goesOn = "pickled" in served && served.pickled?.pool?.keepsProcess === true;
    if (!this.#isOutdated || !goesOn) return this.#isOutdated;
    // Such a process only drops the state of the script.
    this.reads.startAnew();
    this.#isOutdated = false;
    return true;
  }

  get isUnloaded(): boolean {
    return this.#unloading !== undefined;
  }

  unload(): Promise<string | undefined> {
    this.#unloading ??= this.#unload();
    return this.#unloading;
  }

  async #unload(): Promise<string | undefined> {
    if (usesGpu(this.#python)) return "it holds a GPU";
    const { gap } = this.reads;
    if (gap !== undefined && this.#spec.reuse !== anyCode)
      return `not all its files were observed (${gap})`;
    // Finalizers run now, and get as long as they would at the exit.
    const isPatient = lineOf(this.#spec)?.isPool === true;
    const timer = isPatient ? undefined : setTimeout(() => this.#python.kill(), this.#graceMs);
    const reason = await this.#awaitAnswer(this.#python.unload(), this.#spec);
    clearTimeout(timer);
    return reason ?? this.#memoryBlocker(this.#spec);
  }

  /** @param isRecorded - whether the next map records its files */
  async reset(next: PythonSpec, isRecorded: boolean): Promise<string | undefined> {
    // Such a file would count for every call, and an edit would outdate more results than in one long map.
    if (isRecorded && next.reuse !== anyCode && this.reads.hasNamedUnrecorded)
      return "it has read the files of inputs for a map that stored no results";
    return (
      (await this.unload()) ??
      this.#memoryBlocker(next) ??
      this.reads.reuseBlocker() ??
      (await this.#awaitAnswer(this.#python.reset(next.served), next))
    );
  }

  async #awaitAnswer(
    answer: Promise<string | undefined>,
    { served }: PythonSpec,
  ): Promise<string | undefined> {
    const reason = await answer.catch(() => "it has died");
    this.reads.addFiles(this.#collectFiles(), served, true);
    return reason;
  }

  #memoryBlocker(spec: PythonSpec): string | undefined {
    const limitBytes = pythonProcessLimits.keptShare * callMemoryBytes(spec);
    return (this.#python.usage?.keptBytes ?? 0) > limitBytes ? "it uses much memory" : undefined;
  }
}

/** What one Python process has used in all its maps, including those without a run folder. */
export class KeptReads extends ProcessReads {
  readonly #cwd: string;
  /** The entries of maps without a run folder, until a map with one takes them. */
  #unrecorded: Dependency[] = [];
  #userFiles: UserFiles | undefined;
  /** The user's modules, which the process loads again for each map. */
  readonly #modules = new Set<string>();
  /** The files that it has read, and that no result depends on: those of caches, and what its calls wrote. */
  readonly #otherFiles = new Map<string, FileStamp>();
  /** Why `startAnew` was needed. */
  #forgotten: string | undefined;
  /** The first reason why the process may have read further files. */
  gap: string | undefined;
  /** Whether an entry of those maps is named by the arguments of its call. */
  hasNamedUnrecorded = false;

  constructor(cwd: string) {
    super();
    this.#cwd = cwd;
  }

  /**
   * @param isRecorded - whether a run records these files itself
   * @param inputs - those of the call that has used them
   */
  addFiles(
    { records, modules }: ObservedFiles,
    served: ServedFunction,
    isRecorded: boolean,
    inputs: readonly unknown[] = [],
  ): void {
    this.gap ??= records.unavailable;
    const { text, env, startMs, project } = records;
    for (const [path] of modules) this.#modules.add(path);
    if (project !== undefined || this.#userFiles === undefined)
      this.#userFiles = new UserFiles([this.#cwd, ...(project ?? [])], env, {
        folder: this.#cwd,
        lookedMs: startMs,
      });
    if (text === "" || this.isFull) return;
    // The archive with a map's function and arguments is used by that map alone, and may be temporary.
    const archive = "pickled" in served && served.pickled?.folder;
    const isExcluded = (path: string) =>
      this.#modules.has(path) ||
      served.texts?.[path] !== undefined ||
      (!!archive && `${path}/`.startsWith(`${resolve(this.#cwd, archive)}/`));
    const { used, loaded, outputs, gaps } = fileActivity(text, {
      userFiles: this.#userFiles,
      folders: new SeenFolders(),
      startMs,
      isExcluded,
    });
    this.gap ??= gaps[0];
    const newEntries = this.add([...used, ...loaded], startMs);
    if (!isRecorded) this.#unrecorded = this.#unrecorded.concat(newEntries);
    this.hasNamedUnrecorded ||= !isRecorded && hasNamedEntry(newEntries, inputs, this.#cwd);
    const known = new Set([...used, ...loaded].map(([, path]) => path));
    for (const [path] of outputs) this.#otherFiles.delete(path);
    for (const { kind, path } of parseRecords(text)) {
      if (kind !== "R" || known.has(path) || this.#otherFiles.has(path)) continue;
      // Python compares the sources of its modules.
      const stamp = isExcluded(path) || path.includes("/__pycache__/") ? undefined : stampOf(path);
      if (stamp !== undefined) this.#otherFiles.set(path, stamp);
    }
  }

  /** Within a map only data counts, since its calls may rewrite each other's scratch files. */
  hasChangedData(): boolean {
    return super.reuseBlocker() !== undefined;
  }

  /** Forgets the data that was read. A library may still hold it, so no other map gets the process. */
  startAnew(): void {
    this.#forgotten ??= super.reuseBlocker();
    this.forgetEntries();
    this.#otherFiles.clear();
  }

  override reuseBlocker(): string | undefined {
    const reason = this.#forgotten ?? super.reuseBlocker();
    if (reason !== undefined) return reason;
    for (const [path, stamp] of this.#otherFiles) {
      const now = stampOf(path);
      if (now === undefined || !isUntouched(stamp, now)) return `${path} has changed`;
    }
    return undefined;
  }

  protected override get fileCount(): number {
    return super.fileCount + this.#otherFiles.size;
  }

  takeUnrecorded(): Dependency[] {
    this.hasNamedUnrecorded = false;
    return this.#unrecorded.splice(0);
  }
}

export const usesGpu = ({ pid = 0 }: CallProcess): boolean => listOpenFiles(pid).some(isGpuDevice);

/** Whether a path is a device of CUDA, of ROCm, of Intel's oneAPI, or of a GPU under WSL. */
export const isGpuDevice = (path: string): boolean =>
  /^\/dev\/(?:nvidia|kfd$|dri\/|dxg$)/.test(path);

/** The paths of the files that a process has open. Empty on systems other than Linux. */
export function listOpenFiles(pid: number): string[] {
  const folder = `/proc/${pid}/fd`;
  const names = orElse(() => namesInSync(folder), []);
  return names.map((name) => orElse(() => readlinkSync(`${folder}/${name}`), ""));
}
