// Finds the earlier stages of a run: the runs whose calls were seen to write the files that its own calls have used.
// The candidates are the user's recent runs, wherever they are, and the runs in the project, which a copy of the
// project or a colleague's account does not have in that list.
import { existsSync, realpathSync } from "node:fs";
import { dirname, join } from "node:path";
import { foldersAbove, type Observations, statOf } from "@acme/changes";
import { findRun, readObservations, runNamesIn, type StoredRun, workingFolder } from "@acme/runs";
import { entriesIn, namesInSync } from "@acme/runtime/files";
import { getOrInsert, orElse } from "@acme/runtime/values";
import { makeMover } from "../../rerun/run-files.js";
import type { RunName } from "../records.js";
import { type IndexedRun, indexedRuns } from "../run-index.js";
import { stageLimits } from "./limits.js";

/** Equal for all spellings of a run's folder. */
export const runKey = ({ folder, name }: RunName): string =>
  join(
    orElse(() => realpathSync(folder), folder),
    name,
  );

export const observedBytes = ({ paths: { observed } }: StoredRun): number =>
  namesInSync(observed).reduce((sum, name) => sum + (statOf(join(observed, name))?.size ?? 0), 0);

/** Serves one look at the runs, and reads each of them once. */
export class StageFinder {
  #indexed: Promise<readonly IndexedRun[]> | undefined;
  readonly #nearby = new Map<string, readonly RunName[]>();
  readonly #runs = new Map<string, Promise<StoredRun | undefined>>();
  readonly #observations = new Map<StoredRun, Promise<Observations | undefined>>();

  /** Undefined if the run is gone or cannot be read. */
  open({ folder, name }: RunName): Promise<StoredRun | undefined> {
    return getOrInsert(this.#runs, `${folder}/${name}`, () =>
      findRun(folder, { name: name || undefined }).catch(() => undefined),
    );
  }

  /** What a run's workers have recorded, with the paths that its files have now. */
  observationsOf(run: StoredRun, cwd?: string): Promise<Observations | undefined> {
    return getOrInsert(this.#observations, run, () =>
      readObservations(
        run.paths,
        makeMover(cwd ?? workingFolder(run.run.place, run.paths.folder)),
        run.run.count ?? 0,
      ).then(
        ({ observations }) => observations,
        () => undefined,
      ),
    );
  }

  /** Returns the other runs that may have written any of these files. */
  async candidates(files: readonly string[], own: RunName, cwd: string): Promise<StoredRun[]> {
    if (files.length === 0) return [];
    this.#indexed ??= indexedRuns().catch(() => []);
    const indexed = await this.#indexed;
    const roots = [dirname(own.folder), cwd];
    const nearby = getOrInsert(this.#nearby, roots.join("\0"), () => runsBelow(roots));
    const folders = foldersAbove(files);
    const known = indexed.filter(({ writes }) => writes !== undefined);
    const knownPaths = new Set(known.map(({ folder, name }) => join(folder, name)));
    // Those that may be in progress come first, so that a project with very many runs does not hide them.
    const recent = indexed.filter(({ writes }) => writes === undefined);
    const unknown = nearby.filter(({ folder, name }) => !knownPaths.has(join(folder, name)));
    const names = [
      ...known.filter(({ writes }) => writes?.some((folder) => folders.has(folder))),
      ...[recent, unknown].flatMap((all) => all.slice(0, stageLimits.unknownRuns)),
    ];
    const others = new Map(names.map((one) => [runKey(one), one]));
    others.delete(runKey(own));
    const runs = await Promise.all(Array.from(others.values(), (one) => this.open(one)));
    return runs.filter((run) => run !== undefined);
  }
}

/** Searches breadth first, so that the limits cut off the most distant folders. */
function runsBelow(roots: readonly string[]): RunName[] {
  const depths = new Map(roots.map((root) => [root, 0]));
  const runs: RunName[] = [];
  for (const [folder, depth] of depths) {
    const names = existsSync(join(folder, ".acme")) ? runNamesIn(folder) : [];
    for (const name of names) runs.push({ folder, name });
    const isLeaf = depth === stageLimits.searchDepth || (depth > 0 && names.length > 0);
    if (isLeaf || depths.size >= stageLimits.searchedFolders) continue;
    const found = orElse(() => subfolders(folder), []);
    for (const one of found.slice(0, stageLimits.searchedFolders))
      if (!depths.has(one)) depths.set(one, depth + 1);
  }
  return runs;
}

const isSearched = (name: string): boolean =>
  name === ".acme-sbatch" || !/^(?:\.|node_modules$|__pycache__$)/.test(name);

function subfolders(folder: string): string[] {
  const isLarge = (statOf(folder)?.size ?? 0) > stageLimits.searchedBytes;
  if (isLarge || existsSync(join(folder, "pyvenv.cfg"))) return [];
  return entriesIn(folder).flatMap((entry) => {
    const path = join(folder, entry.name);
    // A link with an extension is a file, of which a folder of data may have thousands.
    const isLink = entry.isSymbolicLink() && !entry.name.includes(".");
    return (entry.isDirectory() || isLink) && isSearched(entry.name) ? path : [];
  });
}
