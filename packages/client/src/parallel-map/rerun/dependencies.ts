// The files that the calls of a map are known to depend on before they run: those that their arguments name,
// those in folders that they name, and declared ones. Many calls may share many files, so those are kept as
// groups, and each group is looked at once. Whether they have changed is for the plan to say.
import { hash } from "node:crypto";
import { join, relative } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { type FilePattern, filesNamedBy, filesOf } from "@acme/calls";
import {
  type CallList,
  type FileGroup,
  type FileRecord,
  type FileSurvey,
  type FilesLine,
  type FileVersion,
  filesInFolder,
  folderListing,
  hasSameContent,
  hasSameSizeAndTime,
  type Observations,
  rerunLimits,
  type StoredRun,
  stampFrom,
  statOf,
  taskIdAt,
  type WatchedFiles,
} from "@acme/runs";
import { commandSpec } from "../../command/command.js";
import type { MapDefinition } from "../options/compute-options.js";
import { callFilesOf, type DeclaredPaths, NeededFiles, shownPath } from "./call-files.js";
import type { CodeFiles } from "./code-files.js";

/** The mode of a folder in which everybody may create files, and delete only their own. */
const openToAll = 0o1002;

/** Where the files are looked up and noted. */
interface Looking {
  readonly record: FileRecord;
  readonly survey: FileSurvey;
  readonly observations: Observations;
  /** Scripts and data count as code, also where a call names them. */
  readonly code: Pick<CodeFiles, "scripts" | "data" | "folders">;
}

/** The table keeps the old times of a file that was only touched or copied before the plan. */
const isRewritten = (before: FileVersion, now: FileVersion): boolean =>
  !hasSameSizeAndTime(before, now) && !hasSameContent(before, now);

export class Dependencies {
  /** By position, for the calls that declare any. */
  readonly products = new Map<number, readonly FilePattern[]>();
  /** Folders that are not watched, because they have too many files. */
  readonly largeFolders = new Set<string>();
  /** Folders such as `/tmp`, in which the files of other programs come and go. */
  readonly temporaryFolders = new Set<string>();
  /** Each group, and how many calls have it. */
  readonly uses = new Map<FileGroup, number>();
  readonly #map: MapDefinition & { readonly cwd: string };
  readonly #looking: Looking;
  readonly #ofCode: ReadonlySet<string>;
  /** What all calls get. */
  #shared: readonly FileGroup[] = [];
  /** By position, for the calls that have any. */
  readonly #own = new Map<number, readonly FileGroup[]>();
  /** Undefined for a folder that is not watched. */
  readonly #ofPath = new Map<string, FileGroup | undefined>();
  readonly #ofPattern = new Map<string, FileGroup>();
  #folderRoom: number = rerunLimits.folderFiles;

  constructor(map: MapDefinition & { readonly cwd: string }, looking: Looking) {
    this.#map = map;
    this.#looking = looking;
    this.#ofCode = new Set([...looking.code.scripts, ...looking.code.data]);
  }

  /**
   * Looks at the files of all calls.
   *
   * @returns the needed files, some of which may be missing
   */
  async look({ run, paths }: StoredRun, calls: CallList): Promise<NeededFiles> {
    const { fn, inputs, cwd } = this.#map;
    const needed = new NeededFiles();
    const count = inputs.isLazy ? 0 : inputs.count;
    // A command gets only what its words use.
    const shared = commandSpec(fn) === undefined ? inputs.shared : this.#looking.code.folders;
    const values = count > 0 ? shared : [];
    this.#shared = this.#sharedGroups(
      this.#named({ values, folder: cwd, log: undefined, makes: [] }),
    );
    for (const group of this.#shared) this.uses.set(group, Number.POSITIVE_INFINITY);
    const filesAt = callFilesOf(this.#map, { seed: run.seed ?? 0, outputDir: paths.folder });
    for (let at = 0; at < count; at++) {
      const id = taskIdAt(calls, at);
      const call = filesAt(at, id);
      const needs = call.needs.map((pattern) => this.#needed(pattern, needed.of(pattern, id)));
      const own = [...needs, ...this.#named(call)];
      if (own.length > 0) this.#own.set(at, own);
      for (const group of own) this.uses.set(group, (this.uses.get(group) ?? 0) + 1);
      if (call.makes.length > 0) this.products.set(at, call.makes);
      // Looking at files blocks, and Ctrl-C has to get through.
      if (at % rerunLimits.filesPerTurn === 0) await nextTurn();
    }
    return needed;
  }

  readonly groupsAt = (at: number): readonly FileGroup[] => {
    const own = this.#own.get(at);
    return own === undefined ? this.#shared : [...own, ...this.#shared];
  };

  /** The single files become one group, which is compared once for all calls. */
  #sharedGroups(named: readonly FileGroup[]): FileGroup[] {
    const { survey, code } = this.#looking;
    const files = named.flatMap(({ kind, files: paths }) => (kind === "named" ? paths : []));
    const groups: FileGroup[] = [
      { kind: "code", files: code.data.filter((path) => survey.lookAtNamed(path)) },
      { kind: "named", files },
    ];
    const folders = named.filter(({ kind }) => kind === "folder");
    return [...groups.filter((group) => group.files.length > 0), ...folders];
  }

  #named({ values, folder, log, makes }: Omit<DeclaredPaths, "needs">): FileGroup[] {
    const groups = new Set<FileGroup>();
    const isFound = (path: string) => {
      const isOutput = path === log || makes.some((one) => one.path === path);
      const group = isOutput || this.#ofCode.has(path) ? undefined : this.#groupOf(path);
      return group !== undefined && groups.add(group).size > 0;
    };
    for (const value of values) filesNamedBy(value, folder, isFound);
    return [...groups];
  }

  #groupOf(path: string): FileGroup | undefined {
    if (this.#ofPath.has(path)) return this.#ofPath.get(path);
    const found = statOf(path);
    if (found?.isDirectory()) return this.#ofPath.set(path, this.#folderGroup(path)).get(path);
    const stamp = found?.isFile() ? stampFrom(path, found) : undefined;
    if (!this.#looking.survey.lookAtNamed(path, stamp)) return undefined;
    const group = { kind: "named", files: [path] } as const;
    this.#ofPath.set(path, group);
    return group;
  }

  #folderGroup(folder: string): FileGroup | undefined {
    const { survey, observations } = this.#looking;
    // `.` and `/` hold the whole project, with the logs and notes that change all the time.
    const holdsProject = `${this.#map.cwd}/`.startsWith(join(folder, "/"));
    if (holdsProject || observations.appeared.has(folder) || statOf(join(folder, ".acme"))) {
      return undefined;
    }
    if (((statOf(folder)?.mode ?? 0) & openToAll) === openToAll) {
      this.temporaryFolders.add(folder);
      return undefined;
    }
    const names = filesInFolder(folder);
    if (names === undefined || names.length > this.#folderRoom) {
      this.largeFolders.add(folder);
      return undefined;
    }
    this.#folderRoom -= names.length;
    const files = names.map((name) => join(folder, name)).filter((path) => !this.#ofCode.has(path));
    for (const path of files) survey.lookAt(path);
    const listing = folderListing(folder);
    survey.present.set(listing, { bytes: names.length, mtimeMs: 0, names });
    return { kind: "folder", files, listing };
  }

  #needed({ path }: FilePattern, files: readonly string[]): FileGroup {
    const known = this.#ofPattern.get(path);
    if (known !== undefined) return known;
    const { survey } = this.#looking;
    for (const file of files) survey.lookAtNamed(file);
    const listing = files[0] === path ? undefined : `${path}/`;
    if (listing !== undefined) {
      const sha256 = hash("sha256", files.map((file) => relative(path, file)).join("\0"));
      survey.present.set(listing, { bytes: files.length, mtimeMs: 0, sha256 });
    }
    const group = { kind: "needed", files, listing } as const;
    this.#ofPattern.set(path, group);
    return group;
  }

  /** By position: says which declared output of a call has been deleted. */
  missingProducts(hasResult: (at: number) => boolean): Map<number, string> {
    const missing = new Map<number, string>();
    for (const [at, patterns] of this.products) {
      for (const pattern of hasResult(at) ? patterns.toReversed() : []) {
        const count = filesOf(pattern)?.length;
        const path = shownPath(pattern.path, this.#map.cwd);
        if (count === undefined) missing.set(at, `${path} is missing`);
        else if (count < (this.#looking.record.products.get(pattern.path) ?? 0)) {
          missing.set(at, `files of ${path} are missing`);
        }
      }
    }
    return missing;
  }

  /** What each call is to look at. Doing so costs a `stat` per file, before and after the call. */
  get perCall(): Pick<WatchedFiles, "shared" | "folders"> {
    const shared = this.#shared.flatMap(({ kind, files }) => (kind === "folder" ? [] : files));
    const folders = [...this.uses].flatMap(([{ kind, listing = "" }, uses]) =>
      kind === "folder" && uses <= rerunLimits.callsPerFolder ? listing.slice(0, -2) : [],
    );
    return { shared: shared.length <= rerunLimits.sharedFilesPerCall ? shared : [], folders };
  }

  /**
   * What has changed among the files that no call has looked at, as a worker would have recorded it.
   *
   * @param untilMs - later changes came after the calls
   */
  unwatchedChanges(untilMs: number): Pick<FilesLine, "appeared" | "changed"> {
    const { record, survey } = this.#looking;
    const { table, watched } = record;
    const folders = new Set(watched?.folders.map(folderListing));
    const [appeared, changed]: [string[], string[]] = [[], []];
    for (const [{ kind, files, listing = "" }, uses] of this.uses) {
      const isShared = uses === Number.POSITIVE_INFINITY;
      const isWatched = kind === "folder" ? folders.has(listing) : !isShared || watched?.shared[0];
      if (kind === "needed" || (watched !== undefined && isWatched)) continue;
      if (kind === "folder" && table.latest(listing) === undefined) {
        // Earlier versions listed no folders, so there it may be as old as the run.
        if (watched !== undefined) appeared.push(listing.slice(0, -2));
        continue;
      }
      for (const path of files) {
        const before = table.latest(path);
        const now = survey.present.get(path);
        if (now === undefined || (now.ctimeMs ?? 0) > untilMs) continue;
        if (before === undefined && kind === "folder") appeared.push(path);
        else if (before !== undefined && isRewritten(before, now)) changed.push(path);
      }
    }
    return { appeared, changed };
  }
}
