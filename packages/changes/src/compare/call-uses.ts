// `CallUses` answers the questions that the rules of changes.ts ask about what the attempts behind one result have
// used, their process's imports and earlier calls included. It computes nothing until something has changed.
import { type Coverage, type Dependency, isRead, type SharedList } from "../model/dependency.js";
import { folderOf } from "../model/file-names.js";
import { isAbsent } from "../model/file-versions.js";
import type { Attempt } from "../model/observations.js";
import { parseRead } from "../model/run-reads.js";
import type { Evidence } from "./plan-types.js";

export class CallUses {
  readonly #attempts: readonly Attempt[];
  readonly #evidence: Evidence;
  #reads: Set<string> | undefined;

  constructor(attempts: readonly Attempt[], evidence: Evidence) {
    this.#attempts = attempts;
    this.#evidence = evidence;
  }

  #entries(): Dependency[] {
    const { observations } = this.#evidence;
    return this.#attempts
      .flatMap((one) => [
        ...observations.listsOf(one),
        one.persistent.slice(0, one.persistentCount),
      ])
      .flat();
  }

  /** The files that were read, and the folders that hold them, were listed or are runs, with a final slash. */
  reads(): ReadonlySet<string> {
    if (this.#reads !== undefined) return this.#reads;
    const paths = new Set<string>();
    for (const entry of this.#entries()) {
      const [kind, name] = entry;
      let folder = kind === "listing" ? name : kind === "result" ? parseRead(name).folder : "";
      if (isRead(entry)) {
        paths.add(name);
        folder = folderOf(name);
      }
      for (; folder !== "" && !paths.has(`${folder}/`); folder = folderOf(folder))
        paths.add(`${folder}/`);
    }
    this.#reads = paths;
    return paths;
  }

  /** The paths that were read, listed or found, and the patterns that were expanded. */
  places(): string[] {
    return this.#entries().flatMap((entry) => {
      const [kind, name, state] = entry;
      const isFound = /^(?:listing|glob|path|size|age)$/.test(kind) && state !== "absent";
      return isRead(entry) || isFound ? name : [];
    });
  }

  /** Whether the call has read a file, or has run in the image that holds it. */
  #hasRead(path: string): boolean {
    const image = [...this.#evidence.observations.images].find((one) => path.startsWith(`${one}/`));
    return this.reads().has(image ?? path) || this.reads().has(path);
  }

  /** Whether the call has recorded the version of a file that it got. */
  hasOwnVersion(path: string): boolean {
    const isOwn = ([kind, name, state]: Dependency) =>
      name === path && (kind === "named" || state === "absent");
    return this.#hasRead(path) || this.#attempts.some(({ used }) => used.some(isOwn));
  }

  /** If only reads were recorded, a call may have asked about any file that none of the run's calls has read. */
  mayGoBySize(path: string, folder: string, coverage: Coverage): boolean {
    const { opened } = this.#evidence.observations;
    const hasTests = coverage === "all";
    if (hasTests ? !this.#attempts.some((one) => one.ranPrograms) : opened.has(path)) return false;
    const entries = this.#entries();
    if (entries.some((one) => isRead(one) && one[1].startsWith(`${folder}/`))) return false;
    return !hasTests || entries.some(([kind, name]) => kind === "path" && name === path);
  }

  /** Whether all input files of the call have been deleted. */
  isAllGone(lists: readonly SharedList[]): boolean {
    const { today, codeData } = this.#evidence;
    const observed = this.#entries().flatMap(([kind, path, state]) =>
      (kind === "file" || kind === "updated") && !isAbsent(state) ? path : [],
    );
    const named = lists.flatMap(({ source, files }) => (source === "named" ? files : []));
    const inputs = (observed.length > 0 ? observed : named).filter((path) => !codeData.has(path));
    return inputs.length > 0 && inputs.every((path) => isAbsent(today.file(path)));
  }
}
