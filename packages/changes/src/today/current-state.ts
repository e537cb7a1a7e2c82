// A dependency stores the state in which a call saw a path, such as "absent", a size or a link's target.
// `currentValue` reads that state as it is now. Workers and plans both use it, so that their values are comparable.
// `SeenFolders` caches the entries of the folders that calls list.
import { readFileSync, readlinkSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { getOrInsert, orElse } from "@acme/runtime/values";
import type { ValueKind } from "../model/dependency.js";
import type { FileStats } from "../model/record-format.js";
import { folderNames, statOf } from "./file-stamp.js";
import { imageState } from "./image-state.js";
import { softwareVersion } from "./software.js";

export const pathState = (isFolder: boolean, bytes: number): string =>
  isFolder ? "folder" : bytes === 0 ? "empty" : "file";

/**
 * Returns undefined for the kinds that do not depend on files alone.
 *
 * @param before - the state with which the answer is compared
 */
export function currentValue(kind: ValueKind, path: string, before?: string): string | undefined {
  if (kind === "image") return imageState(path, before);
  if (kind === "software") return softwareVersion(path);
  if (kind === "link") {
    // Asking for the status first makes NFS look the name up again.
    const exists = statOf(path) !== undefined;
    return orElse(() => readlinkSync(path), exists ? "no link" : "");
  }
  if (kind !== "path" && kind !== "size" && kind !== "age") return undefined;
  const stats = statOf(path);
  if (kind === "path") return stats ? pathState(stats.isDirectory(), stats.size) : "absent";
  return stats === undefined ? "" : `${kind === "size" ? stats.size : stats.mtimeMs}`;
}

/** Two names of one running system give the same id. The nodes of a cluster never do. */
export const machineId = (): string =>
  orElse(() => readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim(), hostname());

/**
 * The entries of the folders that the calls of one session list. Each folder is read once: calls that write
 * beside their inputs would otherwise record a list each. A file that arrives later outdates the calls that
 * list its folder and have not read it, which is wasteful at worst.
 */
export class SeenFolders {
  readonly #names = new Map<string, readonly string[]>();

  /**
   * @param startMs - when the call began
   * @param listed - the folder's version when the call listed it, if that is known
   */
  namesIn(
    folder: string,
    startMs: number,
    listed?: FileStats,
    isHidden = false,
  ): readonly string[] {
    return getOrInsert(this.#names, `${isHidden} ${folder}`, () => {
      const names = folderNames(folder, isHidden);
      const changedMs = statOf(folder)?.mtimeMs ?? 0;
      if (listed ? changedMs === listed.mtimeMs : changedMs < startMs) return names;
      // The call has not seen what has arrived while it ran.
      const sinceMs = listed?.mtimeMs ?? startMs;
      return names.filter((name) => {
        const stats = statOf(join(folder, name));
        if (stats === undefined) return true;
        const isMovedIn = !stats.isDirectory() || stats.birthtimeMs === 0;
        const isChanged = stats.ctimeMs >= startMs && stats.ctimeMs > sinceMs;
        return stats.birthtimeMs <= sinceMs && !(isChanged && isMovedIn);
      });
    });
  }
}
