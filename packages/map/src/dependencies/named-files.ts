// Collects the files that calls are known to depend on before they run: files and folders named by their
// arguments, and declared files. Since many calls may share many files, these are kept in lists, and each
// list is inspected once. The plan decides whether they have changed.

import { hash } from "node:crypto";
import { join, relative } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { type FilePattern, filesNamedBy, filesOf, tinyglobby } from "@acme/calls";
import {
  type CallList,
  type FileSurvey,
  filesInFolder,
  folderListing,
  type Observations,
  rerunLimits,
  type SharedList,
  stampFrom,
  statOf,
  taskIdAt,
} from "@acme/changes";
import type { StoredRun } from "@acme/runs";
import { addTo } from "@acme/runtime/values";
import picomatch from "picomatch";
import { commandSpec } from "../command/command.js";
import type { MapDefinition } from "../options/compute-options.js";
import { type DeclaredPaths, makeCallFileLister, NeededFiles } from "./call-files.js";
import type { CodeFiles } from "./code-files.js";

/** The mode bits of a world-writable, sticky folder such as `/tmp`. */
const tempFolderMode = 0o1002;

/** The recorded and current state of the run's files. */
interface FileInspection {
  readonly survey: FileSurvey;
  readonly observations: Observations;
  /** Scripts and their data count as code, even if a call's arguments name them. */
  readonly code: Pick<CodeFiles, "scripts" | "data" | "folders" | "globs" | "mentioned">;
}

/** Returns the files and folders that a shell would list, except run folders. */
function globMatches(folder: string, pattern: string): string[] {
  const globOptions = {
    cwd: folder,
    onlyFiles: false,
    onlyDirectories: pattern.endsWith("/"),
    expandDirectories: false,
  };
  return tinyglobby()
    .globSync(pattern, globOptions)
    .filter((name) => !(name.endsWith("/") && statOf(join(folder, name, ".acme"))));
}

/** Serves one plan. Call `inspectCallFiles` first; the other members report what it has found. */
export class NamedFiles {
  /** The declared outputs, by call position. */
  readonly products = new Map<number, readonly FilePattern[]>();
  /** Folders that are not watched, because they have too many files. */
  readonly largeFolders = new Set<string>();
  readonly lists = new Set<SharedList>();
  readonly #map: MapDefinition & { readonly cwd: string };
  readonly #inspection: FileInspection;
  readonly #codePaths: ReadonlySet<string>;
  /** Matches the files that a batch script visibly writes. Undefined for any other map. */
  readonly #isWrittenByScript: ((path: string) => boolean) | undefined;
  /** The lists that every call depends on. */
  #commonLists: readonly SharedList[] = [];
  /** The per-call lists, by position. */
  readonly #listsByCall = new Map<number, readonly SharedList[]>();
  /** The list for each path. The value is undefined for a folder that is not watched. */
  readonly #listByPath = new Map<string, SharedList | undefined>();
  readonly #listByPattern = new Map<string, SharedList>();
  #folderFilesLeft: number = rerunLimits.folderFiles;

  constructor(map: MapDefinition & { readonly cwd: string }, inspection: FileInspection) {
    this.#map = map;
    this.#inspection = inspection;
    const written = commandSpec(map.fn)?.script?.files.written;
    this.#isWrittenByScript = written && picomatch([...written], { dot: true });
    this.#codePaths = new Set([...inspection.code.scripts, ...inspection.code.data]);
  }

  /**
   * Inspects the files of all calls.
   *
   * @returns the needed files, some of which may be missing
   */
  async inspectCallFiles({ run, paths }: StoredRun, calls: CallList): Promise<NeededFiles> {
    const { fn, inputs, cwd } = this.#map;
    const neededFiles = new NeededFiles();
    const count = inputs.isLazy ? 0 : inputs.count;
    // A command sees only the arguments that appear in its command line.
    const shared = commandSpec(fn) === undefined ? inputs.shared : this.#inspection.code.folders;
    const values = count > 0 ? shared : [];
    const namedLists = this.#namedLists({ values, folder: cwd, log: undefined, makes: [] });
    this.#commonLists = this.#sharedLists([...namedLists, ...this.#globLists()]);
    for (const list of this.#commonLists) this.lists.add(list);
    const filesAt = makeCallFileLister(this.#map, { seed: run.seed ?? 0, outputDir: paths.folder });
    for (let at = 0; at < count; at++) {
      const id = taskIdAt(calls, at);
      const call = filesAt(at, id);
      const needs = call.needs.map((pattern) =>
        this.#neededList(pattern, neededFiles.list(pattern, id)),
      );
      const callLists = [...needs, ...this.#namedLists(call)];
      if (callLists.length > 0) this.#listsByCall.set(at, callLists);
      for (const list of callLists) this.lists.add(list);
      if (call.makes.length > 0) this.products.set(at, call.makes);
      // File access is synchronous, so yield regularly to let Ctrl-C be handled.
      if (at % rerunLimits.filesPerTurn === 0) await nextTurn();
    }
    return neededFiles;
  }

  readonly listsAt = (at: number): readonly SharedList[] => {
    const callLists = this.#listsByCall.get(at);
    return callLists === undefined ? this.#commonLists : [...callLists, ...this.#commonLists];
  };

  /** Merges individual files into one list, which is compared once for all calls. */
  #sharedLists(namedLists: readonly SharedList[]): SharedList[] {
    const { survey, code } = this.#inspection;
    const files = namedLists.flatMap(({ source, files: paths }) =>
      source === "named" ? paths : [],
    );
    const { mentioned = [] } = code;
    for (const path of mentioned) survey.lookAt(path);
    // What a command names is hashed whole, but its calls identify an image far more cheaply.
    const images = code.data.filter((path) => path.endsWith(".sif"));
    for (const path of images) survey.lookAt(path);
    const lists: SharedList[] = [
      {
        source: "code",
        files: code.data.filter((path) => images.includes(path) || survey.lookAtNamed(path)),
      },
      { source: "named", files },
      { source: "mentioned", files: mentioned },
    ];
    const folders = namedLists.filter(({ listing }) => listing !== undefined);
    const nonEmptyLists = [...lists.filter((list) => list.files.length > 0), ...folders];
    // A folder's list may also be a call's own, for which all its files count.
    return nonEmptyLists.map((list) => ({ ...list, isCommon: true }));
  }

  #namedLists({ values, folder, log, makes }: Omit<DeclaredPaths, "needs">): SharedList[] {
    const lists = new Set<SharedList>();
    const addIfWatched = (path: string) => {
      const isOutput = path === log || makes.some((one) => one.path === path);
      const list = isOutput || this.#codePaths.has(path) ? undefined : this.#getPathList(path);
      return list !== undefined && lists.add(list).size > 0;
    };
    for (const value of values) filesNamedBy(value, folder, addIfWatched);
    return [...lists];
  }

  #getPathList(path: string): SharedList | undefined {
    if (this.#listByPath.has(path)) return this.#listByPath.get(path);
    const stats = statOf(path);
    if (stats?.isDirectory()) return this.#listByPath.set(path, this.#folderList(path)).get(path);
    const stamp = stats?.isFile() ? stampFrom(path, stats) : undefined;
    if (!this.#inspection.survey.lookAtNamed(path, stamp)) return undefined;
    const list = { source: "named", files: [path] } as const;
    this.#listByPath.set(path, list);
    return list;
  }

  #folderList(folder: string): SharedList | undefined {
    // Skip folders such as `.` and `/` that contain the whole project, whose logs and notes change
    // constantly.
    const holdsProject = `${this.#map.cwd}/`.startsWith(join(folder, "/"));
    const isOutput = this.#inspection.observations.outputs.has(folder);
    if (holdsProject || isOutput || statOf(join(folder, ".acme"))) return undefined;
    // The files of other programs come and go there.
    if (((statOf(folder)?.mode ?? 0) & tempFolderMode) === tempFolderMode) return undefined;
    return this.#listOfNames("folder", folder, filesInFolder(folder));
  }

  /** Returns one list for each folder with globs, unless that folder is already watched as a whole. */
  #globLists(): SharedList[] {
    const byFolder = new Map<string, string[]>();
    for (const { folder, pattern } of this.#inspection.code.globs ?? [])
      addTo(byFolder, folder, pattern);
    return [...byFolder].flatMap(([folder, patterns]) => {
      if (this.#listByPath.get(folder) !== undefined) return [];
      const names = patterns.flatMap((pattern) => globMatches(folder, pattern));
      return this.#listOfNames("glob", folder, [...new Set(names)].sort()) ?? [];
    });
  }

  /** @param listedNames - names relative to the folder; undefined if there are too many */
  #listOfNames(
    source: "folder" | "glob",
    folder: string,
    listedNames: readonly string[] | undefined,
  ): SharedList | undefined {
    const { survey } = this.#inspection;
    const names = listedNames?.filter((name) => !this.#isWrittenByScript?.(join(folder, name)));
    if (names === undefined || names.length > this.#folderFilesLeft) {
      this.largeFolders.add(folder);
      return undefined;
    }
    this.#folderFilesLeft -= names.length;
    const files = names
      .map((name) => join(folder, name))
      .filter((path) => !this.#codePaths.has(path));
    for (const path of files) survey.lookAt(path);
    const listing = folderListing(folder);
    survey.present.set(listing, { bytes: names.length, mtimeMs: 0, names });
    return { source, files, listing };
  }

  #neededList({ path }: FilePattern, files: readonly string[]): SharedList {
    const cachedList = this.#listByPattern.get(path);
    if (cachedList !== undefined) return cachedList;
    const { survey } = this.#inspection;
    for (const file of files) survey.lookAtNamed(file);
    const listing = files[0] === path ? undefined : `${path}/`;
    if (listing !== undefined) {
      const sha256 = hash("sha256", files.map((file) => relative(path, file)).join("\0"));
      survey.present.set(listing, { bytes: files.length, mtimeMs: 0, sha256 });
    }
    const list = { source: "needed", files, listing } as const;
    this.#listByPattern.set(path, list);
    return list;
  }

  /** Returns, by position, a declared output that nothing matches for each finished call that has one. */
  missingProducts(hasResult: (at: number) => boolean): Map<number, string> {
    const missing = new Map<number, string>();
    for (const [at, patterns] of this.products) {
      const pattern = hasResult(at)
        ? patterns.find((one) => filesOf(one) === undefined)
        : undefined;
      if (pattern !== undefined) missing.set(at, pattern.path);
    }
    return missing;
  }

  /** Returns a test for whether `makes` names a file, or a batch script visibly writes it. */
  declaredOutputs(): (path: string) => boolean {
    let files: ReadonlySet<string> | undefined;
    return (path) => {
      const patterns = () =>
        new Map([...this.products.values()].flat().map((one) => [one.path, one]));
      files ??= new Set([...patterns().values()].flatMap((pattern) => filesOf(pattern) ?? []));
      return files.has(path) || this.#isWrittenByScript?.(path) === true;
    };
  }

  /** The files that all calls name, and that each checks when it starts. Empty if there are too many. */
  get sharedFiles(): readonly string[] {
    const files = this.#commonLists.flatMap(({ source, files }) =>
      source === "named" || source === "code" ? files : [],
    );
    return files.length <= rerunLimits.sharedFilesPerCall ? files : [];
  }
}
