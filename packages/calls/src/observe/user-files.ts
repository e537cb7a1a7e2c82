// Decides from a file's path whether it is the user's code or data. Files of the system, of installed
// software, in temporary folders and in caches are not. This extends the rules of `places.py`, whose lists
// it shares, by the places in which software other than Python's is installed.
//
// In doubt a file is the user's, which at worst causes a recomputation.
import { existsSync, realpathSync } from "node:fs";
import { homedir } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import { type PlaceLists, readPlaceLists } from "@acme/python";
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
  ...[".local/bin", ".local/lib", ".local/state", ".local/share/octave", ".local/share/mamba"],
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
  ...[".lmod.d", ".module", ".spack", ".ssh", ".parallel", ".duckdb", ".fontconfig", ".ncbi"],
  ...[".config/git", ".config/fontconfig", ".config/lmod", ".config/octave", ".config/acme"],
];
/** Variables with lists of folders that belong to a system of environment modules. */
const moduleVariables = ["MODULEPATH", "MODULESHOME", "LMOD_PKG"];
/** Files in the home folder that set up a login or a tool. */
const loginFile =
  /^\.(?:(?:ba|z|k|t?c)sh\w*|z?profile|z?login|\w*_?hist(?:ory)?|(?:conda|mamba|input|module|wget|curl)rc|gitconfig|Xauthority|netrc)$/;
const libraryFolder =
  /\/(?:node_modules|modulefiles|lmod|\.git|lib(?:64)?\/(?:python\d\.\d+t?|perl5|ruby\/gems))\//;
/** The parts of an installation. Other folders beside them may hold data. */
const installedPart =
  /^(?:s?bin|lib(?:32|64|exec)?|share|etc|conf|include|man|opt|ssl|jre|pkgs|conda(?:bin|-meta)|\w+-conda\w*-linux-gnu|toolbox|sys|resources|pyvenv\.cfg|release)$/;
/** As in `samtools/1.9`, `jdk-17.0.2` and `R2023a`. */
const version = /\d\.\d|^R20\d\d[ab]$/;

/** Returns each folder with and without links, and with a final slash. */
function prefixesOf(folders: readonly string[]): string[] {
  const forms = folders.flatMap((one) => [
    resolve(one),
    orElse(() => realpathSync(one), resolve(one)),
  ]);
  return [...new Set(forms)].flatMap((form) => (form === "/" ? [] : `${form}/`));
}

let lists: PlaceLists | undefined;

export class UserFiles {
  readonly #project: readonly string[];
  /** The folders of the system and of tools. */
  readonly #foreign: readonly string[];
  readonly #temporary: readonly string[];
  readonly #temporaryNames: readonly string[];
  readonly #searchPath: readonly string[];
  readonly #home = prefixesOf([homedir()]);
  readonly #patterns: Readonly<Record<"packageFolder" | "cacheFolder" | "cacheFile", RegExp>>;
  readonly #isUsersFolder = new Map<string, boolean>();
  readonly #isInstallation = new Map<string, boolean>();

  /** @param project - the folder in which the map was started */
  constructor(project: string, env: Environment) {
    lists ??= readPlaceLists();
    const valuesOf = (names: readonly string[]) =>
      names.flatMap((name) => env[name]?.split(":") ?? []).filter((one) => one.startsWith("/"));
    this.#project = prefixesOf([project]);
    this.#foreign = prefixesOf([
      ...lists.systemFolders,
      ...systemFolders,
      ...[...lists.toolFolders, ...toolFolders].map((one) =>
        join(homedir(), one.replace(/^~/, "")),
      ),
      ...valuesOf([...lists.cacheVariables, ...moduleVariables]),
    ]);
    this.#temporary = prefixesOf([
      ...lists.temporaryFolders,
      ...valuesOf(lists.temporaryVariables),
    ]);
    this.#temporaryNames = lists.temporaryNames;
    this.#searchPath = prefixesOf(valuesOf(["PATH"]));
    this.#patterns = {
      packageFolder: new RegExp(lists.packageFolder),
      cacheFolder: new RegExp(lists.cacheFolder),
      cacheFile: new RegExp(lists.cacheFile),
    };
  }

  /** @param path - absolute, without `.` and `..` */
  has(path: string): boolean {
    const folder = path.slice(0, path.lastIndexOf("/") + 1);
    const name = path.slice(folder.length);
    if (this.#isUsersFolder.size >= observerLimits.cachedFolders) {
      this.#isUsersFolder.clear();
      this.#isInstallation.clear();
    }
    if (!getOrInsert(this.#isUsersFolder, folder, () => !this.#isForeign(folder))) return false;
    if (this.#home.includes(folder) && loginFile.test(name)) return false;
    const isLibrary = /\.so(?:\.|$)/.test(name) && /\/lib(?:64)?\//.test(folder);
    if ((isLibrary && !this.#isInProject(folder)) || name === "slurm.conf") return false;
    return !this.#patterns.cacheFile.test(path) && !this.#isInstalledPart(path);
  }

  /** Whether a program counts because it was executed. A script on the PATH still counts when it is read. */
  hasProgram(path: string): boolean {
    const isOnPath = this.#searchPath.includes(`${dirname(path)}/`) && !this.#isInProject(path);
    return !isOnPath && this.has(path);
  }

  #isInProject(path: string): boolean {
    return this.#project.some((one) => path.startsWith(one));
  }

  #isForeign(folder: string): boolean {
    const { packageFolder, cacheFolder } = this.#patterns;
    // The folders above the project may have any name.
    const inner = folder.slice(
      (this.#project.find((one) => folder.startsWith(one)) ?? "/").length - 1,
    );
    if (packageFolder.test(folder) || cacheFolder.test(inner) || libraryFolder.test(inner))
      return true;
    const isBelow = (root: string) =>
      folder.startsWith(root) && !this.#isBesideProject(folder, root);
    if (this.#foreign.some(isBelow)) return true;
    if (this.#temporary.some((root) => isBelow(root) && this.#isTemporary(folder, root)))
      return true;
    return this.#isInInstallation(resolve(folder));
  }

  /** A project in /tmp may keep its data nearby in /tmp. */
  #isTemporary(folder: string, root: string): boolean {
    if (folder === root || !this.#project.some((one) => one.startsWith(root))) return true;
    return this.#temporaryNames.some((name) => folder.startsWith(name, root.length));
  }

  /** Whether the folder and the project share a subfolder of `root`, such as /usr/src. */
  #isBesideProject(folder: string, root: string): boolean {
    const entry = `${root}${folder.slice(root.length).split("/", 1)}/`;
    return this.#project.some((one) => one === root || one.startsWith(entry));
  }

  #isInInstallation(folder: string): boolean {
    if (this.#project.some((one) => one.startsWith(join(folder, "/"))) || folder === "/")
      return false;
    const isRPackage = () => existsSync(join(folder, "Meta/package.rds"));
    return getOrInsert(
      this.#isInstallation,
      folder,
      () =>
        this.#isInInstallation(dirname(folder)) || this.#isInstalledPart(folder) || isRPackage(),
    );
  }

  /** Whether this is a standard part of a conda or virtual environment, or of a versioned installation. */
  #isInstalledPart(path: string): boolean {
    if (!installedPart.test(basename(path))) return false;
    const prefix = dirname(path);
    const has = (name: string) => existsSync(join(prefix, name));
    if (has("conda-meta") || has("pyvenv.cfg")) return true;
    const isNear =
      this.#isInProject(path) || this.#project.some((one) => one.startsWith(`${prefix}/`));
    return !isNear && version.test(basename(prefix)) && has("bin");
  }
}
