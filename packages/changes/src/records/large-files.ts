// Only a hash of all its bytes shows whether a file with a new time has changed. `LargeFiles` hashes those that a
// slot's calls have used, in a small share of the time that these took. Workers do it because they work side by side,
// and still have the files in their caches.

import { rerunLimits } from "../limits.js";
import { type Dependency, isFileDependency } from "../model/dependency.js";
import { type FileStamp, isUntouched } from "../model/file-versions.js";
import { HashBudget, sampledBytes } from "../today/file-hashes.js";

export class LargeFiles {
  readonly #budget = new HashBudget();
  readonly #hashed = new Map<string, FileStamp>();
  #waiting = new Map<string, FileStamp>();
  #lastEndMs = 0;

  get areWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  /** @param named - the paths in the call's arguments, whose inputs the run's owner hashes */
  addCall(entries: readonly Dependency[], named: ReadonlySet<string>, startMs: number): void {
    // The calls of a batch have one start.
    const callMs = Date.now() - Math.max(startMs, this.#lastEndMs);
    this.#lastEndMs = Date.now();
    let usesAny = false;
    for (const entry of entries) {
      if (!isFileDependency(entry) || entry[2].bytes <= sampledBytes) continue;
      const [kind, path, version] = entry;
      if (named.has(path) && (kind === "file" || kind === "named")) continue;
      if (isUntouched(version, this.#hashed.get(path))) continue;
      this.#waiting.set(path, version);
      usesAny = true;
    }
    if (usesAny) this.#budget.add(callMs * rerunLimits.hashingShare);
  }

  /** Time that is left stays, so a file that many short calls read gets its turn. */
  async hashWaiting(): Promise<[path: string, hashed: FileStamp][]> {
    const files = this.#waiting;
    this.#waiting = new Map();
    const hashes = await this.#budget.hash(files);
    for (const [path, hashed] of hashes) this.#hashed.set(path, hashed);
    return hashes;
  }
}
