// Decides from a file's path whether it is the user's code or data. Files of the system, of installed
// software, in temporary folders and in caches are not. This extends the rules of `places.py`, whose lists
// it shares, by the places in which software other than Python's is installed.
//
// In doubt a file is the user's, which at worst causes a recomputation.
import { existsSync, realpathSync } from "node:fs";
import { homedir } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import { type FolderLists, readFolderLists } from "@acme/python";
import { statOf } from "@acme/runs/write";
import { getOrInsert, orElse } from "@acme/runtime/values";
import { observerLimits } from "../limits.js";

type Environment = Readonly<Record<string, string | undefined>>;

const systemFolders = [
  "/lib32",
  "/snap",
  "/var/lib/dpkg",
  "/var/lib/sss",
  "/var/lib/texmf",
  "/var/spool",
];
/** Where programs keep their packages and state, below the home folder. */
const toolFolders = [
  ...[".local/lib", ".local/state", ".local/share/octave", ".local/share/mamba"],
  ...["packages", "compiled", "artifacts", "registries", "logs", "juliaup", "scratchspaces"].map(
    (name) => `.julia/${name}`,
  ),
  ...[
    ".conda",
    ".mamba",
    ".npm",
    ".gem",
    ".cargo",
    ".rustup",
    ".m2",
    ".java",
    ".matlab",
    ".MathWorks",
  ],
  ...[".pyenv", ".rbenv", ".asdf", ".nvm", ".sdkman", ".local/share/uv", ".local/share/mise"],
  ...[".lmod.d", ".module", ".spack", ".ssh", ".parallel", ".duckdb", ".fontconfig", ".ncbi"],
  ...[".config/git", ".config/fontconfig", ".config/lmod", ".config/octave", ".config/acme"],
];
/** Variables with lists of folders that belong to environment modules or to a version manager. */
const softwareVariables = [
  ...["MODULEPATH", "MODULESHOME", "LMOD_PKG", "LMOD_ROOT"],
  ...["PYENV_ROOT", "RBENV_ROOT", "ASDF_DATA_DIR", "NVM_DIR", "SDKMAN_DIR"],
];
/** Files in the home folder that set up a login or a tool. */
const loginFiles = [
  /^\.(?:(?:ba|z|k|t?c)sh\w*|z?profile|z?login|\w*_?hist(?:ory)?)$/,
  /^\.(?:(?:conda|mamba|input|module|wget|curl|net)rc|gitconfig|Xauthority)$/,
];
const libraryFolder = /\/(?:node_modules|\.git|lib(?:64)?\/python\d\.\d+t?)\//;
/** Within the project, folders of these names may hold the user's own code. */
const outerLibraryFolder = /\/(?:modulefiles|lib(?:64)?\/(?:perl5|ruby\/gems))\//;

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

/** Returns each folder with and without links, and with a final slash. */
function toPathPrefixes(folders: readonly string[]): string[] {
  const forms = folders.flatMap((one) => [
    resolve(one),
    orElse(() => realpathSync(one), resolve(one)),
  ]);
  return [...new Set(forms)].flatMap((form) => (form === "/" ? [] : `${form}/`));
}

let folderLists: FolderLists | undefined;

export class UserFiles {
  readonly #projectPrefixes: readonly string[];
  /** The folders of the system and of tools. */
  readonly #systemFolders: readonly string[];
  readonly #temporaryRoots: readonly string[];
  /** The starts of the temporary folders' paths within folders that may also hold data. */
  readonly #temporaryPrefixes: readonly string[];
  readonly #temporaryNames: readonly string[];
  readonly #searchPath: readonly string[];
  readonly #homePrefixes = toPathPrefixes([homedir()]);
  readonly #patterns: Readonly<Record<"packageFolder" | "cacheFolder" | "cacheFile", RegExp>>;
  readonly #userFolderCache = new Map<string, boolean>();
  readonly #installationCache = new Map<string, boolean>();

  /** @param project - the folder in which the map was started, and those of its function */
  constructor(project: readonly string[], env: Environment) {
    folderLists ??= readFolderLists();
    const pathsFromEnv = (names: readonly string[]) =>
      names.flatMap((name) => env[name]?.split(":") ?? []).filter((one) => one.startsWith("/"));
    this.#projectPrefixes = toPathPrefixes(project);
    this.#systemFolders = toPathPrefixes([
      ...folderLists.systemFolders,
      ...systemFolders,
      ...[...folderLists.toolFolders, ...toolFolders].map((one) =>
        join(homedir(), one.replace(/^~/, "")),
      ),
      ...pathsFromEnv([...folderLists.cacheVariables, ...softwareVariables]),
    ]);
    // With TMPDIR=/scratch/ada, the user's data is likely to be in the same folder.
    const configuredTempDirs = pathsFromEnv(folderLists.temporaryVariables);
    const { temporaryNames } = folderLists;
    this.#temporaryRoots = toPathPrefixes([
      ...folderLists.temporaryFolders,
      ...configuredTempDirs.filter((one) => /te?mp/i.test(basename(one))),
    ]);
    this.#temporaryPrefixes = toPathPrefixes(configuredTempDirs).flatMap((root) =>
      temporaryNames.map((name) => root + name),
    );
    this.#temporaryNames = temporaryNames;
    this.#searchPath = toPathPrefixes(pathsFromEnv(["PATH"]));
    this.#patterns = {
      packageFolder: new RegExp(folderLists.packageFolder),
      cacheFolder: new RegExp(folderLists.cacheFolder),
      cacheFile: new RegExp(folderLists.cacheFile),
    };
  }

  /** @param path - absolute, without `.` and `..` */
  has(path: string): boolean {
    const folder = path.slice(0, path.lastIndexOf("/") + 1);
    const name = path.slice(folder.length);
    if (this.#userFolderCache.size >= observerLimits.cachedFolders) {
      this.#userFolderCache.clear();
      this.#installationCache.clear();
    }
    if (!getOrInsert(this.#userFolderCache, folder, () => !this.#isSystemFolder(folder)))
      return false;
    if (this.#homePrefixes.includes(folder) && loginFiles.some((one) => one.test(name)))
      return false;
    if (name === "slurm.conf" || this.#isInstalledLibrary(folder, name)) return false;
    return !this.#patterns.cacheFile.test(path) && !this.#isInstalledPart(path);
  }

  /** Whether a program counts because it was executed. A script on the PATH still counts when it is read. */
  hasProgram(path: string): boolean {
    const isOnPath = this.#searchPath.includes(`${dirname(path)}/`) && !this.#isInProject(path);
    return !isOnPath && this.has(path);
  }

  /** A shared library in the user's own folder may be one that the user develops. */
  #isInstalledLibrary(folder: string, name: string): boolean {
    const isLibrary = /\.so(?:\.|$)/.test(name) && /\/lib(?:64)?\//.test(folder);
    if (!isLibrary || this.#isInProject(folder)) return false;
    return (statOf(folder)?.uid ?? process.getuid?.()) !== process.getuid?.();
  }

  #isInProject(path: string): boolean {
    return this.#projectPrefixes.some((one) => path.startsWith(one));
  }

  #isSystemFolder(folder: string): boolean {
    const { packageFolder, cacheFolder } = this.#patterns;
    // The folders above the project may have any name.
    const projectRelative = folder.slice(
      (this.#projectPrefixes.find((one) => folder.startsWith(one)) ?? "/").length - 1,
    );
    if (
      packageFolder.test(folder) ||
      cacheFolder.test(projectRelative) ||
      libraryFolder.test(projectRelative)
    )
      return true;
    if (!this.#isInProject(folder) && outerLibraryFolder.test(folder)) return true;
    const hasTempPrefix = (start: string) =>
      folder.startsWith(start) && !this.#sharesFolderWithProject(folder, join(dirname(start), "/"));
    if (this.#temporaryPrefixes.some(hasTempPrefix)) return true;
    const isBelow = (root: string) =>
      folder.startsWith(root) && !this.#sharesFolderWithProject(folder, root);
    if (this.#systemFolders.some(isBelow)) return true;
    if (this.#temporaryRoots.some((root) => isBelow(root) && this.#isTemporary(folder, root)))
      return true;
    return this.#isInInstallation(resolve(folder));
  }

  /** A project in /tmp may keep its data nearby in /tmp. */
  #isTemporary(folder: string, root: string): boolean {
    if (folder === root || !this.#projectPrefixes.some((one) => one.startsWith(root))) return true;
    return this.#temporaryNames.some((name) => folder.startsWith(name, root.length));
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
