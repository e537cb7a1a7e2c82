// Compares what a result was made from with the files as they are now. The plan of its revision has the
// versions that its call started from; what its worker has recorded corrects and extends them.
// Reads no files.
import { getOrInsert } from "@acme/runtime/values";
import {
  type FileStamp,
  type FileTable,
  type FileVersion,
  hasSameContent,
  hasSameSizeAndTime,
  wasAbsent,
} from "./file-versions.js";
import type { Observations } from "./observations.js";
import { anyCall, type FileRead } from "./observed-lines.js";

/** Files that a call is known to depend on before it runs. Many calls may share one group. */
export interface FileGroup {
  /**
   * `named`: by an argument; `folder`: in a folder that an argument names; `needed`: declared; `code`: named
   * by the fixed words of a command, or loaded with a function, and no script.
   */
  readonly kind: "named" | "folder" | "needed" | "code";
  readonly files: readonly string[];
  /** The key under which the names of these files are a version of their own, for a folder or glob. */
  readonly listing?: string | undefined;
}

/** The key of the listing of a folder that an argument names. */
export const folderListing = (folder: string): string => `${folder}/*`;

/** What the files of a run were and are. */
export interface FileFacts {
  readonly table: FileTable;
  readonly observations: Observations;
  /** As they are now; undefined for one that has vanished. */
  readonly present: ReadonlyMap<string, FileVersion | undefined>;
  /** When a call of the run may last have been running. */
  readonly activeUntilMs: number;
  /** Whether the user has excluded an observed file, or one in a folder. */
  readonly isIgnored: (path: string) => boolean;
}

export interface FileChange {
  readonly path: string;
  /** Such a change has always stopped a plain resume. Any other only warns there. */
  readonly isStrict: boolean;
}

/** A result, and the files that its call names. */
export interface Fingerprint {
  readonly id: number;
  readonly revision: number;
  readonly groups: readonly FileGroup[];
}

export class Fingerprints {
  /** Files that some result was made from, and that are gone. */
  readonly vanished = new Set<string>();
  readonly #facts: FileFacts;
  /** How many results depend on each file that has changed while calls ran. */
  readonly #uses = new Map<string, number>();
  readonly #ofGroups = new Map<FileGroup, Map<number, readonly FileChange[]>>();
  readonly #ofProcesses = new Map<readonly FileRead[], readonly number[]>();
  readonly #ofModules = new Map<number, string | undefined>();

  constructor(facts: FileFacts, results: readonly Fingerprint[]) {
    this.#facts = facts;
    if (facts.observations.changed.size > 0) this.#countUses(results);
  }

  #countUses(results: readonly Fingerprint[]): void {
    const { observations } = this.#facts;
    const count = (path: string, uses: number) => {
      if (observations.changed.has(path)) this.#uses.set(path, (this.#uses.get(path) ?? 0) + uses);
    };
    const users = new Map<FileGroup, number>();
    for (const { id, revision, groups } of results) {
      for (const group of groups) users.set(group, (users.get(group) ?? 0) + 1);
      for (const [path] of observations.of(id, revision)?.reads ?? []) {
        if (this.#facts.table.latest(path) === undefined) count(path, 1);
      }
    }
    for (const [{ files }, uses] of users) for (const path of files) count(path, uses);
  }

  /** Whether the run itself writes a file that calls name. */
  isOutput(path: string): boolean {
    const { wrote, appeared } = this.#facts.observations;
    return wrote.has(path) || appeared.has(path) || this.#isChangedByCalls(path);
  }

  /** A person's edit is seen by the few calls that run just then, a call's own writing by nearly all. */
  #isChangedByCalls(path: string): boolean {
    const changes = this.#facts.observations.changed.get(path);
    if (changes === undefined) return false;
    const { calls, isRepeated } = changes;
    return isRepeated || calls.has(anyCall) || 2 * calls.size > (this.#uses.get(path) ?? 0);
  }

  /** Whether it is only a guess that a file of a group is the run's output. */
  isDoubtfulOutput(path: string): boolean {
    const { wrote, appeared, changed } = this.#facts.observations;
    const isCertain = wrote.has(path) || appeared.has(path) || changed.get(path)?.isRepeated;
    return !isCertain && this.#isChangedByCalls(path);
  }

  /** Whether a file of a group is a dependency. */
  counts(path: string, { kind }: FileGroup): boolean {
    if (kind === "needed") return true;
    return !this.isOutput(path) && (kind !== "folder" || !this.#facts.isIgnored(path));
  }

  /** A data file that is not what it was for this result; a strict change before any other. */
  fileChange(print: Fingerprint): FileChange | undefined {
    const groups = print.groups.filter(({ kind }) => kind !== "code");
    const named = this.#namedChange({ ...print, groups });
    const observed = this.#facts.observations.of(print.id, print.revision);
    if (named !== undefined || observed === undefined) return named;
    const isNamed = (path: string) => groupNaming(path, groups) !== undefined;
    const own = observed.reads.find((read) => this.#hasChanged(read, isNamed))?.[0];
    const path = own ?? this.#lastingChange(observed.lasting, new Map(observed.reads));
    return path === undefined ? undefined : { path, isStrict: false };
  }

  /** The same of the files that belong to the code, such as a command's configuration. */
  codeChange(print: Fingerprint): FileChange | undefined {
    const groups = print.groups.filter(({ kind }) => kind === "code");
    return groups.length === 0 ? undefined : this.#namedChange({ ...print, groups });
  }

  #namedChange({ id, revision, groups }: Fingerprint): FileChange | undefined {
    const atStart = new Map(this.#facts.observations.of(id, revision)?.named);
    let first: FileChange | undefined;
    for (const group of groups) {
      for (const change of this.#changesIn(group, revision)) {
        const read = atStart.get(change.path);
        // The file had been changed already when the call started.
        if (read !== undefined && !this.#differs(change.path, read)) continue;
        if (change.isStrict) return change;
        first ??= change;
        // A plain resume is never stopped by a folder, which may have thousands of changes.
        if (group.kind === "folder") break;
      }
    }
    if (first !== undefined) return first;
    // The call may have read an edit that was undone later.
    for (const [path, read] of atStart) {
      const group = groupNaming(path, groups);
      if (group && this.counts(path, group) && this.#differs(path, read)) {
        return { path, isStrict: false };
      }
    }
    return undefined;
  }

  #changesIn(group: FileGroup, revision: number): readonly FileChange[] {
    const find = () => {
      const changes = group.files.flatMap((path) => this.#changeOf(path, group, revision) ?? []);
      const ofListing = this.#listingChange(group, revision);
      return ofListing === undefined ? changes : [...changes, ofListing];
    };
    if (group.listing === undefined && group.files.length === 1) return find();
    const byRevision = getOrInsert(this.#ofGroups, group, () => new Map());
    return getOrInsert(byRevision, revision, find);
  }

  #changeOf(path: string, group: FileGroup, revision: number): FileChange | undefined {
    const { table, present, activeUntilMs } = this.#facts;
    const before = table.at(path, revision);
    if (before === undefined || !this.counts(path, group) || !this.#differs(path, before)) {
      return undefined;
    }
    const [latest, now] = [table.latest(path), present.get(path)] as [FileVersion, FileVersion];
    const isNew = !hasSameSizeAndTime(latest, now) && !hasSameContent(latest, now);
    const isAfterRun = (now.ctimeMs ?? 0) > activeUntilMs;
    const isStrict = isNew && (group.kind === "needed" || (group.kind !== "folder" && isAfterRun));
    return { path, isStrict };
  }

  /** A folder or glob also changes when it gains or loses a file. */
  #listingChange(group: FileGroup, revision: number): FileChange | undefined {
    const { listing, kind } = group;
    if (listing === undefined) return undefined;
    const before = this.#facts.table.at(listing, revision);
    if (before === undefined || !this.#differs(listing, before)) return undefined;
    if (kind === "needed") return { path: listing, isStrict: true };
    const folder = listing.slice(0, -1);
    const then = new Set(before.names);
    const now = new Set(this.#facts.present.get(listing)?.names);
    const counts = (name: string) => this.counts(folder + name, group);
    // A folder that was made for the outputs is no input, whatever else is put there later.
    if (![...then].some(counts) && group.files.some((one) => this.isOutput(one))) return undefined;
    const name = [...then, ...now].find((one) => then.has(one) !== now.has(one) && counts(one));
    const path = name && folder + name;
    return path === undefined ? undefined : { path, isStrict: false };
  }

  #differs(path: string, before: FileStamp): boolean {
    const now = this.#facts.present.get(path);
    if (now !== undefined) return !hasSameContent(this.#facts.table.withHash(path, before), now);
    if (!wasAbsent(before)) this.vanished.add(path);
    return false;
  }

  /** @param isNamed - the user cannot exclude such a file */
  #hasChanged([path, version]: FileRead, isNamed?: (path: string) => boolean): boolean {
    const { observations, isIgnored } = this.#facts;
    // A scratch file that a library or a child process writes in each call, and Python then reads.
    const changes = observations.changed.get(path);
    const isScratch = (changes?.calls.size ?? 0) > 1 && this.#isChangedByCalls(path);
    if (observations.wrote.has(path) || isScratch || changes?.isRepeated) return false;
    return (!isIgnored(path) || isNamed?.(path) === true) && this.#differs(path, version);
  }

  /** @param readAt - files that the call has opened itself, so that earlier versions do not matter */
  #lastingChange(
    lasting: readonly (readonly [readonly FileRead[], number])[],
    readAt: ReadonlyMap<string, unknown>,
  ): string | undefined {
    for (const [ofProcess, count] of lasting) {
      const changed = getOrInsert(this.#ofProcesses, ofProcess, () =>
        ofProcess.flatMap((read, at) => (this.#hasChanged(read) ? at : [])),
      );
      for (const at of changed) {
        if (at >= count) break;
        const [path] = ofProcess[at] as FileRead;
        if (!readAt.has(path)) return path;
      }
    }
    return undefined;
  }

  /** A module that is not what it was in a revision. One that was first imported later counts too. */
  changedModule(revision: number): string | undefined {
    if (this.#ofModules.has(revision)) return this.#ofModules.get(revision);
    const { observations, present } = this.#facts;
    const since = [...observations.modules].filter(([one]) => one >= revision);
    // Earlier revisions come last, and so replace later ones.
    const modules = new Map(since.sort(([a], [b]) => b - a).flatMap(([, ofOne]) => [...ofOne]));
    const changed = [...modules].find(([path, hashes]) => {
      const now = present.get(path);
      if (now === undefined) this.vanished.add(path);
      return now !== undefined && [...hashes].some((sha256) => sha256 !== now.sha256);
    });
    this.#ofModules.set(revision, changed?.[0]);
    return changed?.[0];
  }
}

const groupNaming = (path: string, groups: readonly FileGroup[]): FileGroup | undefined =>
  groups.find(({ kind, files }) => kind !== "folder" && files.includes(path));
