// Decides, as far as the worker can see, whether a Python process that has served one map may serve the next.
// The process itself checks its packages, settings and modules; see `reuse.py`.
import { readlinkSync } from "node:fs";
import { resolve } from "node:path";
import type { ServedFunction } from "@acme/python";
import type { Dependency } from "@acme/runs/write";
import { namesInSync } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { SeenFolders } from "../observe/current-state.js";
import { fileActivity } from "../observe/file-activity.js";
import { ProcessReads } from "../observe/process-reads.js";
import { UserFiles } from "../observe/user-files.js";
import type { ObservedFiles } from "../task-context.js";

/** What one Python process has used in all its maps, including those without a run folder. */
export class KeptReads extends ProcessReads {
  readonly #cwd: string;
  /** The entries of maps without a run folder, until a map with one takes them. */
  #unrecorded: Dependency[] = [];
  #userFiles: UserFiles | undefined;
  /** The user's modules, which the process loads again for each map. */
  readonly #modules = new Set<string>();

  constructor(cwd: string) {
    super();
    this.#cwd = cwd;
  }

  /** @param isRecorded - whether a run records these files itself */
  addFiles({ records, modules }: ObservedFiles, served: ServedFunction, isRecorded: boolean): void {
    const { text, env, startMs, project } = records;
    for (const [path] of modules) this.#modules.add(path);
    if (project !== undefined || this.#userFiles === undefined)
      this.#userFiles = new UserFiles([this.#cwd, ...(project ?? [])], env, {
        folder: this.#cwd,
        lookedMs: startMs,
      });
    if (text === "") return;
    // The archive with a map's function and arguments is used by that map alone, and may be temporary.
    const archive = "pickled" in served && served.pickled?.folder;
    const isExcluded = (path: string) =>
      this.#modules.has(path) ||
      served.texts?.[path] !== undefined ||
      (!!archive && `${path}/`.startsWith(`${resolve(this.#cwd, archive)}/`));
    const { used, loaded } = fileActivity(text, {
      userFiles: this.#userFiles,
      folders: new SeenFolders(),
      startMs,
      isExcluded,
    });
    const newEntries = this.add([...used, ...loaded], startMs);
    if (!isRecorded) this.#unrecorded = this.#unrecorded.concat(newEntries);
  }

  takeUnrecorded(): Dependency[] {
    return this.#unrecorded.splice(0);
  }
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
