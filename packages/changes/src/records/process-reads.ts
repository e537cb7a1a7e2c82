// A Python process or JavaScript executor can be reused for the next map, unless it may hold outdated data.
// `ProcessReads` remembers what the process has read in all its maps, and `reuseBlocker` checks it for changes.
//
// A module or an installed library may still hold the content of any file that the process has read. So a
// process is replaced if such a file changes. Otherwise, calls of later maps inherit these files as dependencies.

import { activityLimits } from "../limits.js";
import {
  type Dependency,
  isFileDependency,
  isValueDependency,
  keyOf,
} from "../model/dependency.js";
import { isAbsent, isUntouched } from "../model/file-versions.js";
import { expandGlob } from "../model/globs.js";
import { currentValue } from "../today/current-state.js";
import { folderNames, stampOf } from "../today/file-stamp.js";

const secondMs = 1_000;

interface TrackedEntry {
  readonly entry: Dependency;
  /**
   * Whether a change would not show here: the file could have changed again without getting another timestamp,
   * or the entry is a result of another run, which only a plan compares.
   */
  readonly isAmbiguous: boolean;
}

export class ProcessReads {
  /** The first state that was seen of each. */
  readonly #entries = new Map<string, TrackedEntry>();

  /**
   * @param startMs - when the call began
   * @returns the entries that are new
   */
  add(entries: readonly Dependency[], startMs: number): Dependency[] {
    return entries.filter((entry) => {
      if (this.#entries.has(keyOf(entry)) || this.isFull) return false;
      const changedMs = isFileDependency(entry) ? (entry[2].ctimeMs ?? 0) : 0;
      const isAmbiguous =
        entry[0] === "result" || (changedMs > startMs - 2 * secondMs && changedMs % secondMs === 0);
      return this.#entries.set(keyOf(entry), { entry, isAmbiguous });
    });
  }

  /** Returns why the process must not serve another map, or undefined if it may. */
  reuseBlocker(): string | undefined {
    if (this.isFull) return `it has read ${activityLimits.keptFiles} files`;
    for (const { entry, isAmbiguous } of this.#entries.values()) {
      if (isAmbiguous) return `${entry[1]} may have changed`;
      if (hasChanged(entry)) return `${entry[1]} has changed`;
    }
    return undefined;
  }

  protected forgetEntries(): void {
    this.#entries.clear();
  }

  protected get fileCount(): number {
    return this.#entries.size;
  }

  protected get isFull(): boolean {
    return this.fileCount >= activityLimits.keptFiles;
  }
}

function hasChanged(entry: Dependency): boolean {
  if (isValueDependency(entry)) return (currentValue(...entry) ?? entry[2]) !== entry[2];
  if (isFileDependency(entry)) {
    const now = stampOf(entry[1]);
    return now === undefined ? !isAbsent(entry[2]) : !isUntouched(entry[2], now);
  }
  const [kind, name, names] = entry;
  const now = kind === "glob" ? expandGlob(name, folderNames) : folderNames(name);
  return now.join("\0") !== names.join("\0");
}
