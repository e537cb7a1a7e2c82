// Only the user's own code and data count as a call's inputs and outputs. `UserFiles` tells them, for every
// language, from files of the system, of installed software, of a cache or of a temporary folder. Start at `roleOf`;
// `#placeOf` does the classification, by the lists in `@acme/runtime/exemptions`.
//
// In doubt a file is the user's, which at worst causes a recomputation.

import { existsSync, realpathSync } from "node:fs";
import { homedir } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import { isOnLocalDisk } from "@acme/runtime/files";
import { getOrInsert, orElse } from "@acme/runtime/values";
import { knownFolders as known } from "../exemptions/index.js";
import { activityLimits } from "../limits.js";
import { machineId } from "../today/current-state.js";
import { stampOf, statOf } from "../today/file-stamp.js";
import type { Environment } from "../today/variables.js";

/** A kind of installed software: how to recognize its folder, and which entries of that belong to it. */
interface Installation {
  readonly parts: RegExp;
  matches(name: string, hasEntry: (entry: string) => boolean): boolean;
}

/** Other entries of an installation's folder may be data, so they remain the user's. */
const installations: readonly Installation[] = [
  {
    parts:
      /^(?:s?bin|lib(?:64|exec)?|share|etc|include|man|opt|ssl|pkgs|conda(?:bin|-meta)|\w+-conda\w*-linux-gnu)$/,
    matches: (_, has) => has("conda-meta"),
  },
  {
    parts: /^(?:bin|lib(?:64)?|share|etc|include|pyvenv\.cfg)$/,
    matches: (_, has) => has("pyvenv.cfg"),
  },
  {
    parts: /^(?:bin|lib|conf|jre|release)$/,
    matches: (_, has) => has("bin/java") && has("lib"),
  },
  {
    parts: /^(?:bin|etc|sys|toolbox|resources)$/,
    matches: (_, has) => has("bin/matlab") && has("toolbox"),
  },
  {
    // What `make install` leaves in a folder such as `samtools/1.9`. A user's `pipeline-1.2` is likely
    // to have only `bin` of these folders, or to be a checkout.
    parts: /^(?:s?bin|lib(?:32|64|exec)?|share|etc|include|man)$/,
    matches: (name, has) =>
      /\d\.\d/.test(name) &&
      has("bin") &&
      ["lib", "lib64", "share", "include"].some(has) &&
      !has(".git"),
  },
];

const isOwnedByAnotherUser = (path: string): boolean =>
  (statOf(path)?.uid ?? process.getuid?.()) !== process.getuid?.();

function isToolsFile(path: string): boolean {
  const database = path.replace(known.databaseCompanion, "");
  return ownFiles.some((one) => one.test(path)) || (database !== path && !!stampOf(database));
}

/** Returns each folder with and without links, and with a final slash. */
function toPathPrefixes(folders: readonly string[]): string[] {
  const forms = folders.flatMap((one) => [
    resolve(one),
    // Most do not exist, and exceptions are slow.
    existsSync(one) ? orElse(() => realpathSync(one), resolve(one)) : resolve(one),
  ]);
  return [...new Set(forms)].flatMap((form) => (form === "/" ? [] : `${form}/`));
}

/** The usual folders of the system and of tools, by home folder. Resolving them would slow each small map. */
const standardPrefixes = new Map<string, Record<"system" | "libraries", string[]>>();

const ownFolders = Object.values(known.ownFolders);
const ownFiles = Object.values(known.ownFiles);

/**
 * - `temporary`: the user's, in a temporary folder that the submitting machine had before the run.
 * - `installed`: of the system or of installed software.
 * - `cache`: a stored value that stands in for data. `settings`: a library's, in the home folder.
 * - `unrelated`: a tool's own file, another temporary file, or on a disk that the submitting machine lacks.
 */
type Place = "user" | "temporary" | "cache" | "settings" | "installed" | "unrelated";

/** How a file counts for the calls that use it. */
export type FileRole = "data" | "cache" | "settings";

interface RunPlace {
  /** A folder that the submitting machine and all workers share. */
  readonly folder: string;
  /** When and on which machine the run was planned. The default is this machine. */
  readonly lookedMs: number;
  readonly machine?: string | undefined;
}

export class UserFiles {
  readonly #projectPrefixes: readonly string[];
  /** The folders of the system and of tools. */
  readonly #systemFolders: readonly string[];
  readonly #libraryFolders: readonly string[];
  /** The caches that are a library's own, and those that may hold anything. */
  readonly #ownCaches: readonly string[];
  readonly #valueCaches: readonly string[];
  /** The longest first. `names` limits a folder that may also hold data to the entries that start with them. */
  readonly #temporaryRoots: readonly { readonly root: string; readonly names: readonly string[] }[];
  readonly #searchPath: readonly string[];
  readonly #homePrefixes = toPathPrefixes([homedir()]);
  readonly #run: RunPlace;
  readonly #isSubmitter: boolean;
  readonly #folderCache = new Map<string, Place>();
  readonly #installationCache = new Map<string, boolean>();
  readonly #sharedCache = new Map<string, boolean>();

  /** @param project - the folder in which the map was started, and those of its function */
  constructor(project: readonly string[], env: Environment, run: RunPlace) {
    const pathsFromEnv = (names: readonly string[]) =>
      names.flatMap((name) => env[name]?.split(":") ?? []).filter((one) => one.startsWith("/"));
    this.#run = run;
    this.#isSubmitter = (run.machine ?? machineId()) === machineId();
    this.#projectPrefixes = toPathPrefixes(project);
    const inHome = (folders: readonly string[]) => folders.map((one) => join(homedir(), one));
    const { system, libraries } = getOrInsert(standardPrefixes, homedir(), () => ({
      system: toPathPrefixes([...known.systemFolders, ...inHome(known.toolFolders)]),
      libraries: toPathPrefixes(inHome(known.libraryFolders)),
    }));
    this.#systemFolders = [...system, ...toPathPrefixes(pathsFromEnv(known.softwareVariables))];
    this.#libraryFolders = libraries;
    const isNamedCache = (folder: string) => known.cacheName.test(basename(folder));
    const ownIn = (folder: string) => known.ownCacheNames.map((name) => join(folder, name));
    const general = pathsFromEnv(["XDG_CACHE_HOME"]);
    this.#ownCaches = toPathPrefixes([
      ...pathsFromEnv(known.cacheVariables).flatMap((one) =>
        isNamedCache(one) ? one : ownIn(one),
      ),
      ...general.flatMap(ownIn),
    ]);
    this.#valueCaches = toPathPrefixes(general.filter(isNamedCache));
    // With TMPDIR=/scratch/ada, the user's data is likely to be in the same folder.
    const holdsOnlyTemporary = (root: string) =>
      known.temporaryName.test(basename(root)) ||
      known.temporaryFolders.some((one) => root.startsWith(`${one}/`));
    this.#temporaryRoots = toPathPrefixes([
      ...known.temporaryFolders,
      ...pathsFromEnv(known.temporaryVariables),
    ])
      .sort((a, b) => b.length - a.length)
      .map((root) => ({
        root,
        names: holdsOnlyTemporary(root) ? [""] : ["tmp", ...known.toolTemporaryNames],
      }));
    this.#searchPath = toPathPrefixes(pathsFromEnv(["PATH"]));
  }

  /**
   * Whether the file is the user's.
   *
   * @param path - absolute, without `.` and `..`. A folder's content is asked for with a final slash
   */
  has(path: string): boolean {
    const place = this.#placeOf(path);
    return place === "user" || place === "temporary";
  }

  /** Undefined if the file does not count. */
  roleOf(path: string): FileRole | undefined {
    const place = this.#placeOf(path);
    if (place === "user" || place === "temporary") return "data";
    return place === "cache" || place === "settings" ? place : undefined;
  }

  /** Whether a path would count as a folder, too. Tools test for `~/.cache` before they create it. */
  hasFolder(path: string): boolean {
    const folder = join(path, "/");
    const holds = (one: string) => one.startsWith(folder);
    const others = [this.#projectPrefixes, this.#systemFolders, this.#libraryFolders];
    if (others.some((folders) => folders.some(holds))) return false;
    const name = `/${basename(path)}/`;
    return (
      ![...ownFolders, known.valueCache].some((one) => one.test(name)) &&
      !known.softwareFolders.packages.test(folder)
    );
  }

  /** Whether a file belongs to a cache, a lock or installed software, which are made to be shared. */
  isKeptByTool(path: string): boolean {
    const folder = join(dirname(path), "/");
    return (
      /^(?:installed|settings)$/.test(this.#placeOf(path)) ||
      this.#isToolsFolder(folder) ||
      this.#isValueCache(folder) ||
      isToolsFile(path) ||
      known.lockFile.test(path) ||
      known.toolCacheNames.test(path)
    );
  }

  #isToolsFolder(folder: string): boolean {
    const below = this.#belowProject(folder);
    return (
      ownFolders.some((one) => one.test(below)) ||
      known.ownCacheNames.includes(known.valueCache.exec(below)?.[1] ?? "") ||
      this.#ownCaches.some((root) => this.#isBelow(folder, root))
    );
  }

  #isValueCache(folder: string): boolean {
    const { folder: entry, witness } = known.joblibEntry;
    return (
      known.valueCache.test(this.#belowProject(folder)) ||
      this.#valueCaches.some((root) => this.#isBelow(folder, root)) ||
      (entry.test(folder) && existsSync(join(folder, witness)))
    );
  }

  /** The folders above the project may have any name. */
  #belowProject(folder: string): string {
    const project = this.#projectPrefixes.find((one) => folder.startsWith(one)) ?? "/";
    return folder.slice(project.length - 1);
  }

  #isBelow(folder: string, root: string): boolean {
    return folder.startsWith(root) && !this.#sharesFolderWithProject(folder, root);
  }

  /** When the run was planned. */
  get lookedMs(): number {
    return this.#run.lookedMs;
  }

  /** Whether a later plan will find a file. It does not on a node's own disk, or among temporary files. */
  isLasting(path: string): boolean {
    const isPassing =
      this.#placeOf(path) === "unrelated" && !this.#isToolsFolder(join(dirname(path), "/"));
    return !isPassing && this.isSharedWithSubmitter(path);
  }

  isTemporary(path: string): boolean {
    return this.#placeOf(path) === "temporary";
  }

  /** A program on the PATH is the user's own if it is in the project or belongs to the user. */
  isInstalled(path: string, { isExecuted }: { readonly isExecuted: boolean }): boolean {
    const place = this.#placeOf(path);
    if (place !== "user" || !isExecuted) return place === "installed";
    return (
      this.#searchPath.includes(`${dirname(path)}/`) &&
      !this.#isInProject(path) &&
      isOwnedByAnotherUser(path)
    );
  }

  /** Whether the submitting machine sees the same file at a path. It does not on another node's own disk. */
  isSharedWithSubmitter(path: string): boolean {
    if (this.#isSubmitter || this.#isInProject(path)) return true;
    const folder = dirname(path);
    return getOrInsert(this.#sharedCache, folder, () => {
      const device = statOf(folder)?.dev;
      if (device === undefined) return this.isSharedWithSubmitter(folder);
      // This node may be the server of the shared file system.
      return (
        !isOnLocalDisk(folder, device) ||
        (device === statOf(this.#run.folder)?.dev && device !== statOf("/")?.dev)
      );
    });
  }

  #placeOf(path: string): Place {
    const folder = path.slice(0, path.lastIndexOf("/") + 1);
    const name = path.slice(folder.length);
    if (this.#folderCache.size >= activityLimits.cachedFolders) {
      for (const cache of [this.#folderCache, this.#installationCache, this.#sharedCache])
        cache.clear();
    }
    // Each entry of a temporary folder has an age of its own.
    const isInRoot = this.#temporaryRoots.some(({ root }) => root === folder);
    const place = isInRoot
      ? this.#placeOfFolder(folder, path)
      : getOrInsert(this.#folderCache, folder, () => this.#placeOfFolder(folder, folder));
    if (place === "unrelated") return place;
    const home = this.#homePrefixes.find((one) => folder.startsWith(one));
    const isInstalled = place === "installed";
    if (home !== undefined && known.settingsFile.test(path.slice(home.length))) {
      const isOfLibrary = this.#libraryFolders.some((root) => folder.startsWith(root));
      const isDeeperProject = this.#belowProject(folder).length < folder.length - home.length + 1;
      if (isInstalled ? isOfLibrary : !isDeeperProject) return "settings";
    }
    if (isInstalled) return place;
    if (isToolsFile(path) || (folder === home && known.loginFiles.test(name))) return "unrelated";
    return this.#isInstalledLibrary(folder, name) || this.#isInstalledPart(path)
      ? "installed"
      : place;
  }

  /** A shared library in the user's own folder may be one that the user develops. */
  #isInstalledLibrary(folder: string, name: string): boolean {
    const isLibrary = /\.so(?:\.|$)/.test(name) && /\/lib(?:64)?\//.test(folder);
    return isLibrary && !this.#isInProject(folder) && isOwnedByAnotherUser(folder);
  }

  #isInProject(path: string): boolean {
    return this.#projectPrefixes.some((one) => path.startsWith(one));
  }

  /** @param path - the folder itself, or a path in it */
  #placeOfFolder(folder: string, path: string): Place {
    const { packages, libraries, outer } = known.softwareFolders;
    if (packages.test(folder) || libraries.test(this.#belowProject(folder))) return "installed";
    const isBelow = (root: string) => this.#isBelow(folder, root);
    if (this.#isToolsFolder(folder)) return "unrelated";
    if (!this.#isInProject(folder) && outer.test(folder)) return "installed";
    const { root, names = [] } = this.#temporaryRoots.find((one) => isBelow(one.root)) ?? {};
    const [entry = ""] = path.slice(root?.length).split("/", 1);
    const isTemporary =
      root !== undefined &&
      !this.#isInProject(folder) &&
      names.some((one) => entry.startsWith(one));
    if (isTemporary && !this.#predatesRun(root, entry)) return "unrelated";
    const isOfSystem =
      !isTemporary &&
      !known.siteData.test(folder) &&
      (this.#systemFolders.some(isBelow) || this.#libraryFolders.some(isBelow));
    if (isOfSystem || this.#isInInstallation(resolve(folder))) return "installed";
    if (!this.isSharedWithSubmitter(join(folder, "_"))) return "unrelated";
    if (this.#isValueCache(folder)) return "cache";
    return isTemporary ? "temporary" : "user";
  }

  #predatesRun(root: string, entry: string): boolean {
    if (entry === "" || known.toolTemporaryNames.some((name) => entry.startsWith(name)))
      return false;
    const stats = statOf(root + entry);
    return stats !== undefined && (stats.birthtimeMs || stats.ctimeMs) < this.#run.lookedMs;
  }

  /** Whether the folder and the project share a subfolder of `root`, such as /usr/src. */
  #sharesFolderWithProject(folder: string, root: string): boolean {
    const entry = `${root}${folder.slice(root.length).split("/", 1)}/`;
    return this.#projectPrefixes.some((one) => one === root || one.startsWith(entry));
  }

  #isInInstallation(folder: string): boolean {
    if (this.#containsProject(folder) || folder === "/") return false;
    const isRPackage = () => existsSync(join(folder, "Meta/package.rds"));
    return getOrInsert(
      this.#installationCache,
      folder,
      () =>
        this.#isInInstallation(dirname(folder)) || this.#isInstalledPart(folder) || isRPackage(),
    );
  }

  /** Whether this is a standard entry of an installation's folder. */
  #isInstalledPart(path: string): boolean {
    const kinds = installations.filter(({ parts }) => parts.test(basename(path)));
    const prefix = dirname(path);
    // After `python -m venv .`, the user's own `bin` and `lib` are mixed with those of the environment.
    if (kinds.length === 0 || this.#containsProject(prefix)) return false;
    // A link such as `current` hides the version. Within the project, a version proves nothing.
    const name = this.#isInProject(path)
      ? ""
      : basename(orElse(() => realpathSync(prefix), prefix));
    return kinds.some(({ matches }) => matches(name, (entry) => existsSync(join(prefix, entry))));
  }

  #containsProject(folder: string): boolean {
    return this.#projectPrefixes.some((one) => one.startsWith(join(folder, "/")));
  }
}
