// Decides, as far as the worker can see, whether a Python process that has served one map may serve the next.
// The process itself checks its packages, settings and modules; see `reuse.py`.
//
// An installed library may still hold the content of any file that the process has read. So a change of one
// replaces the process, and the files count for the calls of later maps as they do within one map.
import { readlinkSync } from "node:fs";
import { resolve } from "node:path";
import type { ServedFunction } from "@acme/python";
import { type FileRead, stampFrom, statOf } from "@acme/runs/write";
import { namesInSync } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { pythonProcessLimits } from "../limits.js";
import { type FileVersionRead, fileActivity } from "../observe/file-activity.js";
import { UserFiles } from "../observe/user-files.js";
import type { NativeRecords, ObservedFiles } from "../task-context.js";

const secondMs = 1_000;

interface TrackedRead extends FileVersionRead {
  /** Whether the file could have changed again without getting another timestamp. */
  readonly isAmbiguous: boolean;
}

/** The files that one process has read in all its maps. */
export class ProcessReads {
  readonly #cwd: string;
  /** The first version that was read, by path. */
  readonly #reads = new Map<string, TrackedRead>();
  /** The reads of maps without a run folder, until a map with one takes them. */
  #unrecorded: FileRead[] = [];
  #userFiles: UserFiles | undefined;

  constructor(cwd: string) {
    this.#cwd = cwd;
  }

  /** @param isRecorded - whether a run records these files itself */
  add(observed: ObservedFiles, served: ServedFunction, isRecorded: boolean): void {
    // The archive with a map's function and arguments is used by that map alone, and may be temporary.
    const archive = "pickled" in served && served.pickled?.folder;
    const nativeReads = observed.native?.text ? this.#nativeReads(observed.native) : [];
    for (const read of [...observed.reads, ...nativeReads]) {
      const { path, stats } = read;
      if (this.#reads.has(path) || this.#isFull) continue;
      if (archive && path.startsWith(`${resolve(this.#cwd, archive)}/`)) continue;
      const isRecent = stats.ctimeMs > (observed.times?.startMs ?? 0) - 2 * secondMs;
      this.#reads.set(path, { ...read, isAmbiguous: isRecent && stats.ctimeMs % secondMs === 0 });
      if (!isRecorded) this.#unrecorded.push([path, stampFrom(path, stats)]);
    }
  }

  takeUnrecorded(): FileRead[] {
    return this.#unrecorded.splice(0);
  }

  /** Returns why these files keep the process from serving another map, or undefined if they do not. */
  reuseBlocker(): string | undefined {
    if (this.#isFull) return `it has read ${pythonProcessLimits.keptFiles} files`;
    for (const read of this.#reads.values()) {
      if (read.isAmbiguous) return `${read.path} may have changed`;
      if (hasChanged(read)) return `${read.path} has changed`;
    }
    return undefined;
  }

  get #isFull(): boolean {
    return this.#reads.size >= pythonProcessLimits.keptFiles;
  }

  #nativeReads({ text, env, times, project = [] }: NativeRecords): readonly FileVersionRead[] {
    this.#userFiles ??= new UserFiles([this.#cwd, ...project], env);
    const rules = { userFiles: this.#userFiles, mostPaths: pythonProcessLimits.keptFiles };
    return fileActivity(text, { ...rules, startMs: times.startMs }).reads;
  }
}

function hasChanged({ path, stats }: FileVersionRead): boolean {
  const currentStats = statOf(path);
  // A file that did not exist has the size -1.
  if (currentStats === undefined) return stats.size >= 0;
  return (
    currentStats.size !== stats.size ||
    currentStats.ctimeMs !== stats.ctimeMs ||
    currentStats.ino !== stats.ino
  );
}

/** Whether a path is a device of CUDA, of ROCm, of Intel's oneAPI, or of a GPU under WSL. */
export const isGpuDevice = (path: string): boolean =>
  /^\/dev\/(?:nvidia|kfd$|dri\/|dxg$)/.test(path);

/** The paths of the files that a process has open. Empty on systems other than Linux. */
export function listOpenFiles(pid: number): string[] {
  const folder = `/proc/${pid}/fd`;
  const names = orElse(() => namesInSync(folder), []);
  return names.map((name) => orElse(() => readlinkSync(`${folder}/${name}`), ""));
}
