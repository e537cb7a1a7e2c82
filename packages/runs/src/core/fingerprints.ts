// Compares the file versions that a result was computed from (its fingerprint) with the current files. The
// file table has the versions at the start of the result's revision (an update of the run). The worker's
// observations of the call correct and extend them. A "lasting" file is one that a Python process may have
// cached, so that all its later calls depend on it.
import { getOrInsert } from "@acme/runtime/values";
import type { FileGroup, FileStates, Fingerprint } from "./file-states.js";
import {
  type FileStamp,
  type FileVersion,
  hasSameContent,
  hasSameSizeAndTime,
  isUntouched,
  wasAbsent,
} from "./file-versions.js";
import type { ObservedCall } from "./observations.js";
import type { FileRead } from "./observed-lines.js";
import { RunOutputs } from "./run-outputs.js";

export interface FileChange {
  readonly path: string;
  /** If true, the change blocks a resume without `update`. Otherwise it only causes a warning. */
  readonly isStrict: boolean;
  /**
   * If true, the change never blocks a resume, not even of a map that treats all other changes strictly.
   * Earlier releases did not know these files, and accepted the resume.
   */
  readonly onlyWarns?: boolean;
}

/** `isOfListing` is set if the file was added to a folder or glob, or removed from it. */
type GroupChange = FileChange & { readonly isOfListing?: boolean };

export class Fingerprints {
  /** Input files of existing results that have since been deleted. */
  readonly deletedInputs = new Set<string>();
  readonly outputs: RunOutputs;
  readonly #files: FileStates;
  readonly #changesByGroup = new Map<FileGroup, Map<number, readonly GroupChange[]>>();
  readonly #changesByProcess = new Map<readonly FileRead[], readonly number[]>();
  readonly #changesViaCaches = new Map<string, readonly string[]>();
  readonly #changedModuleCache = new Map<number, string | undefined>();

  constructor(files: FileStates, results: readonly Fingerprint[]) {
    this.#files = files;
    this.outputs = new RunOutputs(files.observations, results);
  }

  /** Whether a file of a group is a dependency. */
  counts(path: string, { kind }: FileGroup): boolean {
    if (kind === "needed") return true;
    const isIgnorable = kind === "folder" || kind === "mentioned";
    return !this.outputs.has(path) && !(isIgnorable && this.#files.isIgnored(path));
  }

  /** A fast check for the common case: the call has no observations, and every file that it names is untouched. */
  hasSameFiles({ id, revision, groups }: Fingerprint): boolean {
    const { observations, table, present } = this.#files;
    const isSame = ({ files, listing }: FileGroup) => {
      const path = files.length === 1 && listing === undefined ? files[0] : undefined;
      return path !== undefined && table.at(path, revision) === present.get(path);
    };
    return observations.of(id, revision) === undefined && groups.every(isSame);
  }

  /** Returns a data file that has changed since this result was computed, preferring a strict change. */
  fileChange(fingerprint: Fingerprint): FileChange | undefined {
    const withGroupKinds = (...kinds: FileGroup["kind"][]) => {
      return {
        ...fingerprint,
        groups: fingerprint.groups.filter(({ kind }) => kinds.includes(kind)),
      };
    };
    const data = withGroupKinds("named", "folder", "needed");
    const change = this.#namedChange(data) ?? this.#readChange(data, false);
    if (change !== undefined) return change;
    const { path } =
      this.#readChange(data, true) ?? this.#namedChange(withGroupKinds("mentioned")) ?? {};
    return path === undefined ? undefined : { path, isStrict: false, onlyWarns: true };
  }

  /** @param isNative - whether to look at the files that only the preloaded library saw, or at the others */
  #readChange({ id, revision, groups }: Fingerprint, isNative: boolean): FileChange | undefined {
    const observed = this.#files.observations.of(id, revision);
    if (observed === undefined) return undefined;
    const isNamed = (path: string) => findNamingGroup(path, groups) !== undefined;
    const changedRead = observed.reads.find(
      (read) => isNativeRead(read) === isNative && this.#hasChanged(read, observed, isNamed),
    );
    const path =
      changedRead?.[0] ??
      this.#persistentFileChange(observed, isNative) ??
      this.#changeViaCache(observed, isNative);
    return path === undefined ? undefined : { path, isStrict: false };
  }

  /** Like `fileChange`, for files that count as code, such as a command's configuration. */
  codeChange(fingerprint: Fingerprint): FileChange | undefined {
    const groups = fingerprint.groups.filter(({ kind }) => kind === "code");
    return this.#namedChange({ ...fingerprint, groups });
  }

  #namedChange(fingerprint: Fingerprint): FileChange | undefined {
    const { id, revision, groups } = fingerprint;
    if (groups.length === 0) return undefined;
    const { observations, table } = this.#files;
    const { named = [], reads = [] } = observations.of(id, revision) ?? {};
    // The table lacks a list that an earlier job of a pipeline has created after the submission.
    const isLate = ([path, version, readKind]: FileRead) =>
      readKind === "native" &&
      !wasAbsent(version) &&
      findNamingGroup(path, groups)?.kind === "code" &&
      !hasSameSizeAndTime(version, table.at(path, revision));
    // Each `chmod +x` of another call gives a program's file a new ctime, and no such version has a hash.
    const isPlanned = ([path, version]: FileRead) =>
      observations.opened.has(path) && differsOnlyInMode(version, table.at(path, revision));
    const isAccepted = ([path]: FileRead) => table.acceptedAfter(path, revision) !== undefined;
    const versionsAtStart = new Map(
      [...reads.filter(isLate), ...named]
        .filter((read) => !isPlanned(read) && !isAccepted(read))
        .map(([path, version]) => [path, version]),
    );
    const isForOtherCalls = this.#belongsToOtherCalls(fingerprint);
    let firstChange: FileChange | undefined;
    for (const group of groups) {
      for (const change of this.#changesIn(group, revision)) {
        if (!change.isOfListing && isForOtherCalls(change.path, group)) continue;
        const read = versionsAtStart.get(change.path);
        // Ignore a change that happened before the call started.
        if (read !== undefined && !this.#differs(change.path, read)) continue;
        if (change.isStrict) return change;
        firstChange ??= change;
        // One changed file is enough for a folder. There may be thousands, and none can block a resume.
        if (group.kind === "folder") break;
      }
    }
    if (firstChange !== undefined) return firstChange;
    // The call may have read an edit that was undone later.
    for (const [path, read] of versionsAtStart) {
      const group = findNamingGroup(path, groups);
      if (!group || !this.counts(path, group) || isForOtherCalls(path, group)) continue;
      if (this.#differs(path, read)) return { path, isStrict: false };
    }
    return undefined;
  }

  /**
   * Returns a test for whether a file that all calls name is the input of other calls only. A file that no
   * call has opened still counts for all, because a script may test its size or its age.
   */
  #belongsToOtherCalls(fingerprint: Fingerprint): (path: string, group: FileGroup) => boolean {
    const { observations, isFullyObserved } = this.#files;
    let readPaths: ReadonlySet<string> | undefined;
    return (path, { isCommon }) => {
      if (!isCommon || !observations.opened.has(path) || !isFullyObserved?.(fingerprint))
        return false;
      readPaths ??= new Set(
        observations.of(fingerprint.id, fingerprint.revision)?.reads.map(([one]) => one),
      );
      return !readPaths.has(path);
    };
  }

  #changesIn(group: FileGroup, revision: number): readonly GroupChange[] {
    const find = () => {
      const changes = group.files.flatMap((path) => this.#findChange(path, group, revision) ?? []);
      const listingChange = this.#listingChange(group, revision);
      return listingChange === undefined
        ? changes
        : [...changes, { ...listingChange, isOfListing: true }];
    };
    if (group.listing === undefined && group.files.length === 1) return find();
    const byRevision = getOrInsert(this.#changesByGroup, group, () => new Map());
    return getOrInsert(byRevision, revision, find);
  }

  #findChange(path: string, group: FileGroup, revision: number): FileChange | undefined {
    const { table, present, activeUntilMs } = this.#files;
    const before = table.acceptedAfter(path, revision) ?? table.at(path, revision);
    if (before === undefined || !this.counts(path, group) || !this.#differs(path, before)) {
      return undefined;
    }
    const [latest, now] = [table.latest(path), present.get(path)] as [FileVersion, FileVersion];
    // A file that is too large to hash may have been given a hard link by a call.
    const isUnhashed = !before.sha256 && this.#files.observations.opened.has(path);
    if (isUnhashed && this.#hasOnlyNewMode(path, before)) return undefined;
    const isNew = !hasSameSizeAndTime(latest, now) && !hasSameContent(latest, now);
    const isAfterRun = (now.ctimeMs ?? 0) > activeUntilMs;
    const isStrict = isNew && (group.kind === "needed" || (group.kind !== "folder" && isAfterRun));
    return { path, isStrict };
  }

  /** A folder or glob also changes when it gains or loses a file. */
  #listingChange(group: FileGroup, revision: number): FileChange | undefined {
    const { listing, kind } = group;
    if (listing === undefined) return undefined;
    const before = this.#files.table.at(listing, revision);
    if (before === undefined || !this.#differs(listing, before)) return undefined;
    if (kind === "needed") return { path: listing, isStrict: true };
    const folder = listing.slice(0, -1);
    const oldNames = new Set(before.names);
    const newNames = new Set(this.#files.present.get(listing)?.names);
    const isInput = (name: string) => this.counts(folder + name, group);
    // A folder that was created for outputs is not an input, whatever else is put there later.
    if (![...oldNames].some(isInput) && group.files.some((one) => this.outputs.has(one)))
      return undefined;
    const name = [...oldNames, ...newNames].find(
      (one) => oldNames.has(one) !== newNames.has(one) && isInput(one),
    );
    const path = name && folder + name;
    return path === undefined ? undefined : { path, isStrict: false };
  }

  #differs(path: string, before: FileStamp): boolean {
    const now = this.#files.present.get(path);
    if (now !== undefined) return !hasSameContent(this.#files.table.withHash(path, before), now);
    if (!wasAbsent(before)) this.deletedInputs.add(path);
    return false;
  }

  /** @param isNamed - whether an argument names the file, in which case the user cannot ignore it */
  #hasChanged(
    [path, version, readKind]: FileRead,
    { revision }: ObservedCall,
    isNamed?: (path: string) => boolean,
  ): boolean {
    const { observations, present, isIgnored, code } = this.#files;
    if (this.outputs.isScratch(path) || (isIgnored(path) && !isNamed?.(path))) return false;
    if (readKind !== undefined && (code?.has(path) || this.#hasOnlyNewMode(path, version)))
      return false;
    if (readKind === "rewritten") {
      // A table that several calls update is an output. So is a file that was deleted after its use.
      const isOutput = observations.sharedOutputs.has(path) || !present.get(path);
      return !isOutput && this.#differs(path, version);
    }
    if (!observations.wrote.has(path)) return this.#differs(path, version);
    // The file is a cache written by calls, perhaps by several at once. Only a write after they ended is a
    // change.
    const isLater = Math.floor(present.get(path)?.mtimeMs ?? 0) > this.outputs.lastEndOf(revision);
    return isLater && this.#differs(path, version);
  }

  /** Whether only a file's ctime changed while calls ran, as after their `chmod +x` or `ln`. */
  #hasOnlyNewMode(path: string, before: FileStamp): boolean {
    const now = this.#files.present.get(path);
    const isDuringRun = (now?.ctimeMs ?? 0) <= this.#files.activeUntilMs;
    return isDuringRun && differsOnlyInMode(before, now);
  }

  /**
   * Returns a changed file that an earlier call of the same process loaded, unless this call opened or
   * wrote it itself.
   */
  #persistentFileChange(
    call: ObservedCall,
    isNative: boolean,
    callReads: readonly FileRead[] = call.reads,
  ): string | undefined {
    for (const [processReads, count] of call.lasting) {
      const changed = getOrInsert(this.#changesByProcess, processReads, () =>
        processReads.flatMap((read, at) => (this.#hasChanged(read, call) ? at : [])),
      );
      for (const at of changed) {
        if (at >= count) break;
        const read = processReads[at] as FileRead;
        const [path] = read;
        if (isNativeRead(read) !== isNative) continue;
        if (!callReads.some(([one]) => one === path) && !call.outputs.includes(path)) return path;
      }
    }
    return undefined;
  }

  /**
   * Finds an indirect change: a call that reads a cache file also depends on the lasting files of the call
   * that wrote it.
   */
  #changeViaCache(call: ObservedCall, isNative: boolean): string | undefined {
    const { observations, isIgnored } = this.#files;
    for (const read of observations.wrote.size === 0 ? [] : call.reads) {
      const [path] = read;
      if (!observations.wrote.has(path) || isIgnored(path)) continue;
      if (isNativeRead(read) && !isNative) continue;
      const changeForWriter = (writer: ObservedCall) =>
        this.#persistentFileChange(writer, false, []) ??
        (isNative && this.#persistentFileChange(writer, true, []));
      const changed = getOrInsert(this.#changesViaCaches, `${isNative} ${path}`, () =>
        this.outputs.writersOf(path).flatMap((writer) => changeForWriter(writer) || []),
      );
      if (changed.length > 0) return changed[0];
    }
    return undefined;
  }

  /** Returns a module that has changed since a revision, including modules first imported in later revisions. */
  changedModule(revision: number): string | undefined {
    if (this.#changedModuleCache.has(revision)) return this.#changedModuleCache.get(revision);
    const { observations, present } = this.#files;
    const laterRevisions = [...observations.modules].filter(([one]) => one >= revision);
    // Sort newest first, so that the earliest revision's entry for a module is the one left in the map.
    const modules = new Map(
      laterRevisions.sort(([a], [b]) => b - a).flatMap(([, ofOne]) => [...ofOne]),
    );
    const changed = [...modules].find(([path, hashes]) => {
      const now = present.get(path);
      if (now === undefined) this.deletedInputs.add(path);
      return now !== undefined && [...hashes].some((sha256) => sha256 !== now.sha256);
    });
    this.#changedModuleCache.set(revision, changed?.[0]);
    return changed?.[0];
  }
}

const differsOnlyInMode = (before: FileStamp, now: FileStamp | undefined): boolean =>
  before.ctimeMs !== now?.ctimeMs && isUntouched({ ...before, ctimeMs: undefined }, now);

const isNativeRead = ([, , readKind]: FileRead): boolean => readKind !== undefined;

const findNamingGroup = (path: string, groups: readonly FileGroup[]): FileGroup | undefined =>
  groups.find(({ kind, files }) => kind !== "folder" && files.includes(path));
