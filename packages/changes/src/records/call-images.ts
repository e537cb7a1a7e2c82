// `CallImages` turns the records of the containers that a call has started into dependencies of the kind `image`.
// `workersImage` adds the one in which the worker itself runs.
import type { Stats } from "node:fs";
import type { Dependency } from "../model/dependency.js";
import type { FileRecord, FileStats } from "../model/record-format.js";
import { askEngine, engineImage } from "../today/engine-images.js";
import { statOf } from "../today/file-stamp.js";
import { ImageFiles, sifHeader } from "../today/image-files.js";
import { stateOf, surroundingImage } from "../today/image-state.js";
import { normalizePath } from "./path-uses.js";
import type { UserFiles } from "./user-files.js";

/** No image ever has this state. */
const changedDuringCall = "unknown";

interface Look {
  readonly atMs: number;
  readonly stats: Stats;
  readonly changedMs: number;
  readonly state: string;
}

/** The last look at each image. Walking a sandbox after every call would burden the file server. */
const looks = new Map<string, Look>();

/** Looks again if the last look is older than the plan, or if the image itself has another version. */
function recentLook(path: string, { lookedMs }: UserFiles): Look | undefined {
  const [atMs, stats, known] = [Date.now(), statOf(path), looks.get(path)];
  if (stats === undefined) return undefined;
  const isSame = known?.stats.ino === stats.ino && known.stats.ctimeMs === stats.ctimeMs;
  if (isSame && known.atMs >= lookedMs) return known;
  const files = new ImageFiles(path, stats);
  const state = stateOf(files, known?.state);
  return looks.set(path, { atMs, stats, changedMs: files.changedMs, state }).get(path);
}

/** The image in which this worker runs, if the worker can see it. */
export function workersImage(userFiles: () => UserFiles): Dependency[] {
  const { path = "" } = surroundingImage() ?? {};
  const look = path !== "" && userFiles().isLasting(path) && recentLook(path, userFiles());
  return look ? [["image", path, look.state]] : [];
}

/** The images of one call. */
export class CallImages {
  /** With the version that the call found. */
  readonly #paths = new Map<string, FileStats | undefined>();
  readonly #ofEngines = new Set<string>();
  /** The paths of the images with and without links, and with a final slash. */
  readonly #prefixes = new Set<string>();

  add(record: FileRecord): void {
    const { kind, path, otherPath, stats } = record;
    const ofEngine = kind === "E" && engineImage(record);
    if (ofEngine) this.#ofEngines.add(ofEngine);
    // Scripts copy an image to the node's own disk, and start the copy.
    if (kind !== "B" && !(kind === "R" && /\.(?:sif|simg)$/.test(path) && sifHeader(path))) return;
    const name = normalizePath(path);
    if (!this.#paths.has(name)) this.#paths.set(name, stats);
    this.#prefixes.add(`${name}/`).add(`${otherPath || name}/`);
  }

  /** Whether a path is an image, or is in one. */
  holds(path: string): boolean {
    return this.#prefixes.size > 0 && [...this.#prefixes].some((one) => `${path}/`.startsWith(one));
  }

  /** @param isWritten - whether the call has made a path itself */
  entries(
    startMs: number,
    userFiles: UserFiles,
    isWritten: (path: string) => boolean,
  ): Dependency[] {
    const entries: Dependency[] = [];
    for (const [path, found] of this.#paths) {
      const look = userFiles.isLasting(path) && !isWritten(path) && recentLook(path, userFiles);
      if (!look) continue;
      const now = look.stats;
      const hasChanged = now.isFile()
        ? now.size !== found?.size || now.mtimeMs !== found.mtimeMs
        : look.changedMs >= startMs || now.ino !== found?.ino;
      entries.push(["image", path, hasChanged ? changedDuringCall : look.state]);
    }
    for (const name of this.#ofEngines) {
      const { id, createdMs = 0 } = askEngine(name) ?? {};
      if (id) entries.push(["image", name, createdMs >= startMs ? changedDuringCall : id]);
    }
    return entries;
  }
}
