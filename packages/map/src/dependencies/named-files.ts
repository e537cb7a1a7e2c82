// Collects the files that calls are known to depend on before they run: files and folders named by their
// arguments, and declared files. Since many calls may share many files, these are kept in groups, and each
// group is inspected once. The plan decides whether they have changed.

import { hash } from "node:crypto";
import { join, relative } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { type FilePattern, filesNamedBy, filesOf, tinyglobby } from "@acme/calls";
import {
  type CallList,
  type FileGroup,
  type FileSurvey,
  filesInFolder,
  folderListing,
  type Observations,
  rerunLimits,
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
  readonly groups = new Set<FileGroup>();
  readonly #map: MapDefinition & { readonly cwd: string };
  readonly #inspection: FileInspection;
  readonly #codePaths: ReadonlySet<string>;
  /** Matches the files that a batch script visibly writes. Undefined for any other map. */
  readonly #isWrittenByScript: ((path: string) => boolean) | undefined;
  /** The groups that every call depends on. */
  #commonGroups: readonly FileGroup[] = [];
  /** The per-call groups, by position. */
  readonly #groupsByCall = new Map<number, readonly FileGroup[]>();
  /** The group for each path. The value is undefined for a folder that is not watched. */
  readonly #groupByPath = new Map<string, FileGroup | undefined>();
  readonly #groupByPattern = new Map<string, FileGroup>();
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
    const namedGroups = this.#namedGroups({ values, folder: cwd, log: undefined, makes: [] });
    this.#commonGroups = this.#sharedGroups([...namedGroups, ...this.#globGroups()]);
    for (const group of this.#commonGroups) this.groups.add(group);
    const filesAt = makeCallFileLister(this.#map, { seed: run.seed ?? 0, outputDir: paths.folder });
    for (let at = 0; at < count; at++) {
      const id = taskIdAt(calls, at);
      const call = filesAt(at, id);
      const needs = call.needs.map((pattern) =>
        this.#neededGroup(pattern, neededFiles.list(pattern, id)),
      );
      const callGroups = [...needs, ...this.#namedGroups(call)];
      if (callGroups.length > 0) this.#groupsByCall.set(at, callGroups);
      for (const group of callGroups) this.groups.add(group);
      if (call.makes.length > 0) this.products.set(at, call.makes);
      // File access is synchronous, so yield regularly to let Ctrl-C be handled.
      if (at % rerunLimits.filesPerTurn === 0) await nextTurn();
    }
    return neededFiles;
  }

  readonly groupsAt = (at: number): readonly FileGroup[] => {
    const callGroups = this.#groupsByCall.get(at);
    return callGroups === undefined ? this.#commonGroups : [...callGroups, ...this.#commonGroups];
  };

  /** Merges individual files into one group, which is compared once for all calls. */
  #sharedGroups(namedGroups: readonly FileGroup[]): FileGroup[] {
    const { survey, code } = this.#inspection;
    const files = namedGroups.flatMap(({ kind, files: paths }) => (kind === "named" ? paths : []));
    const { mentioned = [] } = code;
    for (const path of mentioned) survey.lookAt(path);
    // What a command names is hashed whole, but its calls identify an image far more cheaply.
    const images = code.data.filter((path) => path.endsWith(".sif"));
    for (const path of images) survey.lookAt(path);
    const groups: FileGroup[] = [
      {
        kind: "code",
        files: code.data.filter((path) => images.includes(path) || survey.lookAtNamed(path)),
      },
      { kind: "named", files },
      { kind: "mentioned", files: mentioned },
    ];
    const folders = namedGroups.filter(({ listing }) => listing !== undefined);
    const nonEmptyGroups = [...groups.filter((group) => group.files.length > 0), ...folders];
    // A folder's group may also be a call's own, for which all its files count.
    return nonEmptyGroups.map((group) => ({ ...group, isCommon: true }));
  }

  #namedGroups({ values, folder, log, makes }: Omit<DeclaredPaths, "needs">): FileGroup[] {
    const groups = new Set<FileGroup>();
    const addIfWatched = (path: string) => {
      const isOutput = path === log || makes.some((one) => one.path === path);
      const group = isOutput || this.#codePaths.has(path) ? undefined : this.#getPathGroup(path);
      return group !== undefined && groups.add(group).size > 0;
    };
    for (const value of values) filesNamedBy(value, folder, addIfWatched);
    return [...groups];
  }

  #getPathGroup(path: string): FileGroup | undefined {
    if (this.#groupByPath.has(path)) return this.#groupByPath.get(path);
    const stats = statOf(path);
    if (stats?.isDirectory()) return this.#groupByPath.set(path, this.#folderGroup(path)).get(path);
    const stamp = stats?.isFile() ? stampFrom(path, stats) : undefined;
    if (!this.#inspection.survey.lookAtNamed(path, stamp)) return undefined;
    const group = { kind: "named", files: [path] } as const;
    this.#groupByPath.set(path, group);
    return group;
  }

  #folderGroup(folder: string): FileGroup | undefined {
    // Skip folders such as `.` and `/` that contain the whole project, whose logs and notes change
    // constantly.
    const holdsProject = `${this.#map.cwd}/`.startsWith(join(folder, "/"));
    const isOutput = this.#inspection.observations.outputs.has(folder);
    if (holdsProject || isOutput || statOf(join(folder, ".acme"))) return undefined;
    // The files of other programs come and go there.
    if (((statOf(folder)?.mode ?? 0) & tempFolderMode) === tempFolderMode) return undefined;
    return this.#listedGroup("folder", folder, filesInFolder(folder));
  }

  /** Returns one group for each folder with globs, unless that folder is already watched as a whole. */
  #globGroups(): FileGroup[] {
    const byFolder = new Map<string, string[]>();
    for (const { folder, pattern } of this.#inspection.code.globs ?? [])
      addTo(byFolder, folder, pattern);
    return [...byFolder].flatMap(([folder, patterns]) => {
      if (this.#groupByPath.get(folder) !== undefined) return [];
      const names = patterns.flatMap((pattern) => globMatches(folder, pattern));
      return this.#listedGroup("glob", folder, [...new Set(names)].sort()) ?? [];
    });
  }

  /** @param listedNames - names relative to the folder; undefined if there are too many */
  #listedGroup(
    kind: "folder" | "glob",
    folder: string,
    listedNames: readonly string[] | undefined,
  ): FileGroup | undefined {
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
    return { kind, files, listing };
  }

  #neededGroup({ path }: FilePattern, files: readonly string[]): FileGroup {
    const cachedGroup = this.#groupByPattern.get(path);
    if (cachedGroup !== undefined) return cachedGroup;
    const { survey } = this.#inspection;
    for (const file of files) survey.lookAtNamed(file);
    const listing = files[0] === path ? undefined : `${path}/`;
    if (listing !== undefined) {
      const sha256 = hash("sha256", files.map((file) => relative(path, file)).join("\0"));
      survey.present.set(listing, { bytes: files.length, mtimeMs: 0, sha256 });
    }
    const group = { kind: "needed", files, listing } as const;
    this.#groupByPattern.set(path, group);
    return group;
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
    const files = this.#commonGroups.flatMap(({ kind, files }) =>
      kind === "named" || kind === "code" ? files : [],
    );
    return files.length <= rerunLimits.sharedFilesPerCall ? files : [];
  }
}
