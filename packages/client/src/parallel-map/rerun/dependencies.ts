// Collects the files that calls are known to depend on before they run: files and folders named by their
// arguments, and declared files. Since many calls may share many files, these are kept in groups, and each
// group is inspected once. The plan decides whether they have changed.

import { hash } from "node:crypto";
import { basename, join, relative } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { type FilePattern, filesNamedBy, filesOf, tinyglobby } from "@acme/calls";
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
import { addTo } from "@acme/runtime/values";
import picomatch from "picomatch";
import { commandSpec } from "../../command/command.js";
import type { MapDefinition } from "../options/compute-options.js";
import { type DeclaredPaths, displayPath, makeCallFileLister, NeededFiles } from "./call-files.js";
import type { CodeFiles } from "./code-files.js";

/** The mode bits of a world-writable, sticky folder such as `/tmp`. */
const tempFolderMode = 0o1002;

/** The recorded and current state of the run's files. */
interface FileInspection {
  readonly record: FileRecord;
  readonly survey: FileSurvey;
  readonly observations: Observations;
  /** Scripts and their data count as code, even if a call's arguments name them. */
  readonly code: Pick<CodeFiles, "scripts" | "data" | "folders" | "globs" | "mentioned">;
}

/** The calls that have run since the unwatched files were last checked. */
interface EndedCalls {
  /** Changes after this time are ignored, since no call was running. */
  readonly untilMs: number;
  readonly calls: number;
  /** Whether the files that they wrote were observed. */
  readonly writes: "known" | "known unless killed" | "unknown";
}

/**
 * Whether a file really changed. Timestamps are not enough, since the table keeps the old time of a file
 * that was only touched or copied.
 */
const isRewritten = (before: FileVersion, now: FileVersion): boolean =>
  !hasSameSizeAndTime(before, now) && !hasSameContent(before, now);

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

export class Dependencies {
  /** The declared outputs, by call position. */
  readonly products = new Map<number, readonly FilePattern[]>();
  /** Folders that are not watched, because they have too many files. */
  readonly largeFolders = new Set<string>();
  /** Folders such as `/tmp`, in which the files of other programs come and go. */
  readonly temporaryFolders = new Set<string>();
  /** The number of calls that use each group, or Infinity for groups shared by all calls. */
  readonly uses = new Map<FileGroup, number>();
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
  /** The listings of the groups that hold the matches of globs. */
  readonly #globListings = new Set<string>();
  readonly #groupByPattern = new Map<string, FileGroup>();
  /** When the run was created, allowing for the clock of a file server. */
  #createdMs = 0;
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
    this.#createdMs = Date.parse(run.created) - rerunLimits.clockSkewMs;
    const neededFiles = new NeededFiles();
    const count = inputs.isLazy ? 0 : inputs.count;
    // A command sees only the arguments that appear in its command line.
    const shared = commandSpec(fn) === undefined ? inputs.shared : this.#inspection.code.folders;
    const values = count > 0 ? shared : [];
    const namedGroups = this.#namedGroups({ values, folder: cwd, log: undefined, makes: [] });
    this.#commonGroups = this.#sharedGroups([...namedGroups, ...this.#globGroups()]);
    for (const group of this.#commonGroups) this.uses.set(group, Number.POSITIVE_INFINITY);
    const filesAt = makeCallFileLister(this.#map, { seed: run.seed ?? 0, outputDir: paths.folder });
    for (let at = 0; at < count; at++) {
      const id = taskIdAt(calls, at);
      const call = filesAt(at, id);
      const needs = call.needs.map((pattern) =>
        this.#neededGroup(pattern, neededFiles.list(pattern, id)),
      );
      const callGroups = [...needs, ...this.#namedGroups(call)];
      if (callGroups.length > 0) this.#groupsByCall.set(at, callGroups);
      for (const group of callGroups) this.uses.set(group, (this.uses.get(group) ?? 0) + 1);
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
    const groups: FileGroup[] = [
      { kind: "code", files: code.data.filter((path) => survey.lookAtNamed(path)) },
      { kind: "named", files },
      { kind: "mentioned", files: mentioned },
    ];
    const folders = namedGroups.filter(({ kind }) => kind === "folder");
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
    const { observations } = this.#inspection;
    // Skip folders such as `.` and `/` that contain the whole project, whose logs and notes change
    // constantly.
    const holdsProject = `${this.#map.cwd}/`.startsWith(join(folder, "/"));
    if (holdsProject || observations.appeared.has(folder) || statOf(join(folder, ".acme"))) {
      return undefined;
    }
    if (this.#isCreatedByScript(folder)) return undefined;
    if (((statOf(folder)?.mode ?? 0) & tempFolderMode) === tempFolderMode) {
      this.temporaryFolders.add(folder);
      return undefined;
    }
    return this.#listedGroup(folder, filesInFolder(folder));
  }

  /** Whether a batch script has a `mkdir` for this folder, which did not exist when the run began. */
  #isCreatedByScript(folder: string): boolean {
    const { created = [] } = commandSpec(this.#map.fn)?.script?.files ?? {};
    const { table, isFirst } = this.#inspection.record;
    if (isFirst || table.latest(folderListing(folder)) !== undefined) return false;
    // NFS 3 does not know when a folder was created.
    const isNewer = (statOf(folder)?.birthtimeMs || Number.POSITIVE_INFINITY) >= this.#createdMs;
    return isNewer && created.some((one) => `${one}/`.startsWith(`${folder}/`));
  }

  /** Returns one group for each folder with globs, unless that folder is already watched as a whole. */
  #globGroups(): FileGroup[] {
    const byFolder = new Map<string, string[]>();
    for (const { folder, pattern } of this.#inspection.code.globs ?? [])
      addTo(byFolder, folder, pattern);
    return [...byFolder].flatMap(([folder, patterns]) => {
      if (
        this.#groupByPath.get(folder) !== undefined ||
        this.#inspection.observations.appeared.has(folder)
      )
        return [];
      this.#globListings.add(folderListing(folder));
      const names = patterns.flatMap((pattern) => globMatches(folder, pattern));
      return this.#listedGroup(folder, [...new Set(names)].sort()) ?? [];
    });
  }

  /** @param listedNames - names relative to the folder; undefined if there are too many */
  #listedGroup(folder: string, listedNames: readonly string[] | undefined): FileGroup | undefined {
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
    return { kind: "folder", files, listing };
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

  /** Returns a message, by position, for each finished call whose declared output has been deleted. */
  missingProducts(hasResult: (at: number) => boolean): Map<number, string> {
    const missing = new Map<number, string>();
    for (const [at, patterns] of this.products) {
      for (const pattern of hasResult(at) ? patterns.toReversed() : []) {
        const count = filesOf(pattern)?.length;
        const path = displayPath(pattern.path, this.#map.cwd);
        if (count === undefined) missing.set(at, `${path} is missing`);
        else if (count < (this.#inspection.record.products.get(pattern.path) ?? 0)) {
          missing.set(at, `files of ${path} are missing`);
        }
      }
    }
    return missing;
  }

  /**
   * The shared files and folders that each call watches. This costs one `stat` per file before and after
   * the call.
   */
  get perCall(): Pick<WatchedFiles, "shared" | "folders" | "countsAttempts"> {
    const shared = this.#commonGroups.flatMap(({ kind, files }) =>
      kind === "folder" || kind === "mentioned" ? [] : files,
    );
    const folders = [...this.uses].flatMap(([{ kind, listing = "" }, uses]) =>
      kind === "folder" && uses <= rerunLimits.callsPerFolder ? listing.slice(0, -2) : [],
    );
    const sharesFolder = [...this.uses].some(
      ([{ kind }, uses]) => kind === "folder" && uses > rerunLimits.callsPerFolder,
    );
    return {
      shared: shared.length <= rerunLimits.sharedFilesPerCall ? shared : [],
      folders,
      ...(sharesFolder && commandSpec(this.#map.fn) && { countsAttempts: true }),
    };
  }

  /** Returns the changes that calls may have made to files that no call watched, as a worker would record them. */
  unwatchedChanges({
    untilMs,
    calls,
    writes,
  }: EndedCalls): Pick<FilesLine, "appeared" | "changed"> {
    const { record, survey, observations } = this.#inspection;
    const { table, watched } = record;
    const folders = new Set(watched?.folders.map(folderListing));
    const [appeared, changed]: [string[], string[]] = [[], []];
    for (const [group, uses] of this.uses) {
      const { kind, files, listing = "" } = group;
      const isShared = uses === Number.POSITIVE_INFINITY;
      const isWatchedFile = !isShared || (kind !== "mentioned" && watched?.shared[0]);
      const isWatched = kind === "folder" ? !isShared && folders.has(listing) : isWatchedFile;
      if (kind === "needed" || (watched !== undefined && isWatched)) continue;
      if (kind === "folder" && table.latest(listing) === undefined) {
        // Earlier releases did not record folders, so in their runs an unrecorded folder is not necessarily
        // new.
        if (watched !== undefined) appeared.push(listing.slice(0, -2));
        continue;
      }
      // A killed call has recorded nothing, but has probably written where the others did.
      const hasOutputs = () => files.some((path) => observations.wrote.has(path));
      if (writes === "known" || (writes !== "unknown" && !hasOutputs())) continue;
      const mayBeOutput = this.#makeOutputTest(group, calls);
      for (const path of files) {
        const before = table.latest(path);
        const now = survey.present.get(path);
        if (now === undefined || (now.ctimeMs ?? 0) > untilMs) continue;
        if (before === undefined && mayBeOutput(path)) appeared.push(path);
        else if (before !== undefined && isRewritten(before, now)) changed.push(path);
      }
    }
    return { appeared, changed };
  }

  /**
   * Returns a test for whether a file that has appeared in a group is output. Among the inputs of a batch
   * script, somebody may have added it instead, which shifts the indices.
   */
  #makeOutputTest(
    { kind, files, listing = "" }: FileGroup,
    callCount: number,
  ): (path: string) => boolean {
    const { record, observations } = this.#inspection;
    if (kind !== "folder" || this.#isWrittenByScript === undefined) return () => kind === "folder";
    const isOutput = (path: string) =>
      observations.appeared.has(path) || observations.wrote.has(path);
    const recordedFiles = files.filter((path) => record.table.latest(path) !== undefined);
    if (recordedFiles.length === 0 || files.some(isOutput)) return () => true;
    const hasFewNewFiles = 2 * (files.length - recordedFiles.length) <= Math.max(callCount, 2);
    if (hasFewNewFiles || !this.#globListings.has(listing)) return () => !hasFewNewFiles;
    // An output that matches the glob of the inputs is named after its input, as `a.trimmed.fq` after `a.fq`.
    const stems = new Set(recordedFiles.map((path) => basename(path).replace(/\..*/, "")));
    return (path) => {
      const name = basename(path);
      const ends = Array.from(name.matchAll(/[._-]/g), ({ index }) => index);
      const starts = [0, ...ends.map((at) => at + 1)];
      return starts.some((start) =>
        ends.some((end) => end > start && stems.has(name.slice(start, end))),
      );
    };
  }
}
