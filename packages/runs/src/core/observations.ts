// Aggregates what workers have observed: which files each result was computed from, which files the run
// itself writes, and which calls have been restarted. A run gets a new revision when it is updated.
import { addTo, getOrInsert } from "@acme/runtime/values";
import {
  anyCall,
  type FileRead,
  type FilesLine,
  type ObservationGap,
  type ObservedLine,
  type PythonEnvironment,
} from "./observed-lines.js";

/** The files used by the successful attempts of a call. There may be several attempts if a worker was lost. */
export interface ObservedCall {
  readonly revision: number;
  readonly named: FileRead[];
  readonly reads: FileRead[];
  /** The files that the call's process may have cached, and how many of them were loaded when the call ended. */
  readonly lasting: (readonly [processReads: readonly FileRead[], count: number])[];
  /** The files that the call wrote or may have written. */
  readonly outputs: string[];
  /**
   * The files besides its logs that a program has left, in this revision or in the one whose work it skipped.
   * Undefined if it was not fully observed.
   */
  readonly files: readonly string[] | undefined;
}

/** The calls during which a file changed. */
interface Changes {
  /** For each call number, the last revision in which the call saw the file change. */
  readonly calls: Map<number, number>;
  /** True if one call saw it change in two revisions, which shows that the call writes it. */
  isRepeated: boolean;
}

/**
 * Starts a call's record for a new revision. A program that wrote files before and now writes none has skipped
 * its work, as in `[ -e out ] && exit`. Its files are then as old as the inputs that it read before.
 */
function nextRevision(previous: ObservedCall | undefined, line: FilesLine): ObservedCall {
  const { revision, reads = [], wrote = [], fileCount } = line;
  const hasSkipped = fileCount === 0 && previous !== undefined && previous.files?.length !== 0;
  const files = fileCount === undefined ? undefined : wrote.slice(0, fileCount);
  const rereadPaths = new Set(reads.map(([path]) => path));
  return {
    revision,
    named: [],
    reads: hasSkipped ? previous.reads.filter(([path]) => !rereadPaths.has(path)) : [],
    lasting: [],
    outputs: [],
    files: hasSkipped ? previous.files : files,
  };
}

export class Observations {
  /** The observations from each call's latest revision, by call number. */
  readonly calls = new Map<number, ObservedCall>();
  /** By revision: the hashes that each module had. */
  readonly modules = new Map<number, Map<string, Set<string>>>();
  readonly environments = new Map<number, PythonEnvironment[]>();
  readonly wrote = new Set<string>();
  readonly appeared = new Set<string>();
  readonly changed = new Map<string, Changes>();
  /** Files that several calls of one revision have written, such as a log. */
  readonly commonOutputs = new Set<string>();
  /** Files that several calls have written, in any revisions and attempts. */
  readonly sharedOutputs = new Set<string>();
  /** Files that a program has opened for reading, also in an attempt that failed. */
  readonly opened = new Set<string>();
  /** By revision: what was not observed. */
  readonly gaps = new Map<number, Set<ObservationGap>>();
  readonly #firstWriters = new Map<string, number>();
  /** By revision: the attempts that have recorded their start, less those that have recorded their files. */
  readonly #unfinishedAttempts = new Map<number, number>();
  readonly #lastWriters = new Map<string, Pick<FilesLine, "i" | "revision">>();
  readonly #lastingReads = new Map<string, FileRead[]>();
  /** The number of attempts that may have written files, by call number and revision. */
  readonly #startCounts = new Map<number, Map<number, number>>();

  add(line: ObservedLine): void {
    const delta = line.state === "started" ? 1 : line.i < 0 ? 0 : -1;
    this.#unfinishedAttempts.set(
      line.revision,
      (this.#unfinishedAttempts.get(line.revision) ?? 0) + delta,
    );
    if ("cwd" in line) {
      this.#addFiles(line);
      return;
    }
    const starts = getOrInsert(this.#startCounts, line.i, () => new Map<number, number>());
    starts.set(
      line.revision,
      (starts.get(line.revision) ?? 0) + (line.state === "started" ? 1 : -1),
    );
  }

  #addFiles(line: FilesLine): void {
    const { i, revision, process, wrote = [], appeared = [], changed = [] } = line;
    for (const path of wrote) {
      this.wrote.add(path);
      if (getOrInsert(this.#firstWriters, path, () => i) !== i) this.sharedOutputs.add(path);
    }
    for (const gap of line.gaps ?? []) getOrInsert(this.gaps, revision, () => new Set()).add(gap);
    for (const [path, , readKind] of line.reads ?? []) if (readKind) this.opened.add(path);
    for (const path of appeared) this.appeared.add(path);
    for (const path of changed) this.#addChange(path, line);
    this.#addCode(line);
    const processReads =
      process === undefined ? [] : getOrInsert(this.#lastingReads, process, () => []);
    for (const read of line.lasting ?? []) processReads.push(read);
    const previous = this.calls.get(i);
    if (line.state === "failed" || i === anyCall || revision < (previous?.revision ?? 0)) return;
    const call = previous?.revision === revision ? previous : nextRevision(previous, line);
    for (const read of line.named ?? []) call.named.push(read);
    for (const read of line.reads ?? []) call.reads.push(read);
    for (const path of [...wrote, ...appeared, ...changed]) {
      call.outputs.push(path);
      const writer = this.#lastWriters.get(path);
      if (writer?.revision === revision && writer.i !== i) this.commonOutputs.add(path);
      this.#lastWriters.set(path, { i, revision });
    }
    if (processReads.length > 0) call.lasting.push([processReads, processReads.length]);
    this.calls.set(i, call);
  }

  #addChange(path: string, { i, revision }: FilesLine): void {
    const changes = getOrInsert(this.changed, path, (): Changes => {
      return { calls: new Map(), isRepeated: false };
    });
    changes.isRepeated ||= (changes.calls.get(i) ?? revision) !== revision;
    changes.calls.set(i, revision);
  }

  #addCode({ revision, modules = [], environment }: FilesLine): void {
    if (environment !== undefined) addTo(this.environments, revision, environment);
    for (const [path, sha256] of modules) {
      const revisionModules = getOrInsert(this.modules, revision, () => new Map());
      getOrInsert(revisionModules, path, () => new Set()).add(sha256);
    }
  }

  /** Returns the observations for a result, if any were recorded. */
  of(id: number, revision: number): ObservedCall | undefined {
    const call = this.calls.get(id);
    return call?.revision === revision ? call : undefined;
  }

  /** Whether the call was started again in a later revision, and so may have overwritten its output files. */
  hasRestarted(id: number, revision: number): boolean {
    if ((this.calls.get(id)?.revision ?? 0) > revision) return true;
    return [...(this.#startCounts.get(id) ?? [])].some(
      ([later, count]) => later > revision && count > 0,
    );
  }

  /**
   * Whether an attempt was killed before it could record its files. This is known only if every attempt
   * records its start and its end.
   */
  hasLostAttempts(revision: number): boolean {
    return (this.#unfinishedAttempts.get(revision) ?? 0) > 0;
  }

  /** Each version of a file that was opened for some call. */
  *reads(): Generator<FileRead> {
    for (const { reads } of this.calls.values()) yield* reads;
    for (const reads of this.#lastingReads.values()) yield* reads;
  }

  /**
   * Yields the versions that files in a call's arguments had when the call started. These are recorded only
   * if they may differ from the versions seen during planning.
   */
  *namedReads(): Generator<FileRead> {
    for (const { named } of this.calls.values()) yield* named;
  }

  /** The modules that any call has imported. */
  modulePaths(): Set<string> {
    return new Set([...this.modules.values()].flatMap((modules) => [...modules.keys()]));
  }
}
