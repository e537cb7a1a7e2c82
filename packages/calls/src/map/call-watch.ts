// Records on a worker how calls use files: the initial versions of the files named in their arguments,
// which of these they write, and which files Python and programs open. The records reach the disk before the
// results do. When the run is started again, its plan (the decision on which calls to compute) uses the
// records to find outdated results.
import { join } from "node:path";
import {
  appendObserved,
  type FileRead,
  type FileStamp,
  type FilesLine,
  filesInFolder,
  hasSameSizeAndTime,
  type ObservationGap,
  type ObservedLine,
  rerunLimits,
  stampFrom,
  stampOf,
  statOf,
} from "@acme/runs/write";
import { definedOnly, getOrInsert } from "@acme/runtime/values";
import {
  type CallPathContext,
  type DeclaredFiles,
  fillPatterns,
} from "../command/declared-files.js";
import type { CommandSpec } from "../command/program-result.js";
import type { CallFiles, NativeRecords, ObservedFiles, ObservedProcess } from "../task-context.js";
import { commandLine, filesNamedBy } from "./call-paths.js";
import { FreshFiles } from "./fresh-files.js";
import { PersistentFiles } from "./lasting-files.js";
import { type NativeRules, noNativeFiles, observationOff, toNativeFiles } from "./native-files.js";

/** The settings for observing the files of a plan's calls. */
export interface WatchRules extends NativeRules {
  readonly revision: number;
  readonly syncs: boolean;
  /** Whether these calls replace existing results. */
  readonly replaces: boolean;
  /** Whether every attempt records its start and its end, so that the plan knows of those that were killed. */
  readonly countsAttempts?: boolean | undefined;
  /**
   * The files that appear in every call's arguments. `folders` lists the folders whose contents are watched
   * when they appear in a call's arguments.
   */
  readonly shared: readonly string[];
  readonly folders: ReadonlySet<string>;
  /** The hashes of the modules that run from stored copies, by path. */
  readonly sources: ReadonlyMap<string, string>;
  readonly command: CommandSpec | undefined;
  readonly needs: DeclaredFiles["needs"];
}

/** A snapshot of paths. The value is undefined for a missing path, and `folder` for a directory. */
type Snapshot = Map<string, FileStamp | "folder" | undefined>;

const freshFilesByProcess = new WeakMap<ObservedProcess, FreshFiles>();
/** The gaps of the Python processes that are not observed as a whole. */
const gapsByProcess = new WeakMap<ObservedProcess, readonly ObservationGap[]>();
const persistentByProcess = new WeakMap<ObservedProcess, PersistentFiles>();

/** Collects the file observations of one task's calls. */
export class TaskWatch {
  readonly #rules: WatchRules;
  #pendingLines: ObservedLine[] = [];
  /** The gaps that this task has recorded. Plans need each only once. */
  readonly #gaps = new Set<ObservationGap>();

  constructor(rules: WatchRules) {
    this.#rules = rules;
  }

  /** @param callArgs - the call's arguments that are not shared with other calls */
  begin(
    id: number,
    call: Omit<CallPathContext, "folder">,
    callArgs: readonly unknown[],
  ): CallWatch {
    const paths = this.#collectPaths({ ...call, folder: this.#rules.cwd }, callArgs);
    return new CallWatch(
      this.#rules,
      { id, paths, callArgs },
      {
        record: (line) => void this.#pendingLines.push(line),
        newGaps: (gaps) => gaps.filter((gap) => !this.#gaps.has(gap) && this.#gaps.add(gap)),
      },
    );
  }

  #collectPaths(call: CallPathContext, callFiles: readonly unknown[]): Set<string> {
    const { shared, command, needs } = this.#rules;
    const paths = new Set(shared);
    const line = command && commandLine(command, call);
    const { values = command ? [] : callFiles, folder = call.folder } = line ?? {};
    // Watch missing paths too, because they may be outputs.
    const exists = (path: string) => paths.add(path) && statOf(path) !== undefined;
    for (const value of values) filesNamedBy(value, folder, exists);
    const commandNeeds = line ? fillPatterns(command?.files?.needs ?? [], { ...call, folder }) : [];
    for (const { path } of [...commandNeeds, ...fillPatterns(needs, call)]) paths.add(path);
    return paths;
  }

  /**
   * Writes the collected observations. Call this before publishing the results.
   *
   * @throws errors of the file system
   */
  flush(): void {
    const lines = this.#pendingLines;
    this.#pendingLines = [];
    if (lines.length > 0) appendObserved(this.#rules.folder, lines, this.#rules);
  }
}

interface WatchedCall {
  readonly id: number;
  readonly paths: ReadonlySet<string>;
  readonly callArgs: readonly unknown[];
}

interface TaskRecords {
  record(line: ObservedLine): void;
  /** Returns the gaps that the task has not recorded yet. */
  newGaps(gaps: readonly ObservationGap[]): ObservationGap[];
}

/** Observes the files of one attempt of a call. */
export class CallWatch implements CallFiles {
  readonly #rules: WatchRules;
  readonly #call: WatchedCall;
  readonly #task: TaskRecords;
  /** Undefined until the call starts. */
  #startSnapshot: Snapshot | undefined;
  /** The files of the call's program, or of its latest Python process: running out of memory starts another. */
  #reportedFiles: Partial<FilesLine> = {};
  /** Whether all writes of the call are known, so that none has to be guessed. */
  #isFullyObserved = false;
  #wroteNothing = false;

  constructor(rules: WatchRules, call: WatchedCall, task: TaskRecords) {
    this.#rules = rules;
    this.#call = call;
    this.#task = task;
  }

  /** A JavaScript function may run programs too, but is not observed. */
  get observesProgram(): boolean {
    return this.#rules.command !== undefined && this.#rules.nativePaths !== undefined;
  }

  start(snapshot?: Snapshot): void {
    const { folder, revision, replaces, countsAttempts } = this.#rules;
    if (this.#startSnapshot !== undefined) return;
    // Write this line immediately: the call may be killed, or its node lost, halfway through rewriting its
    // outputs.
    const line = { state: "started", i: this.#call.id, revision } as const;
    if (replaces || countsAttempts) appendObserved(folder, [line], { syncs: false });
    this.#startSnapshot = snapshot ?? this.#takeSnapshot();
  }

  /**
   * Starts watching a call that joins a batch. Returns false if another call of the batch names the same
   * file, because one edit of that file would then be attributed to both calls.
   *
   * @param files - the files of the batch so far, to which this call's files are added
   */
  startInBatch(files: Set<string>): boolean {
    const snapshot = this.#startSnapshot ?? this.#takeSnapshot();
    const callFiles = [...snapshot].flatMap(([path, stamp]) =>
      typeof stamp === "object" ? path : [],
    );
    if (callFiles.some((path) => files.has(path))) return false;
    for (const path of callFiles) files.add(path);
    this.start(snapshot);
    return true;
  }

  /** Records that the batch ended before this call started, so that its earlier outputs are intact. */
  withdraw(): void {
    const { revision, replaces } = this.#rules;
    if (this.#startSnapshot && replaces)
      this.#task.record({ state: "untouched", i: this.#call.id, revision });
  }

  #takeSnapshot(): Snapshot {
    const snapshot: Snapshot = new Map();
    for (const path of this.#call.paths) {
      const stats = statOf(path);
      snapshot.set(
        path,
        stats?.isFile() ? stampFrom(path, stats) : stats?.isDirectory() ? "folder" : undefined,
      );
      for (const name of (this.#rules.folders.has(path) && filesInFolder(path)) || []) {
        snapshot.set(join(path, name), stampOf(join(path, name)));
      }
    }
    return snapshot;
  }

  observeProgram(records: NativeRecords | undefined, logs: readonly string[]): void {
    if (this.#rules.command === undefined) return;
    const files = records
      ? toNativeFiles(records, this.#rules)
      : { ...noNativeFiles, gaps: [observationOff] };
    this.#isFullyObserved = files.gaps.length === 0;
    const callFiles = files.wrote.filter((path) => !logs.includes(path));
    this.#reportedFiles = omitEmptyLists({
      reads: [...files.reads, ...files.rewritten],
      wrote: [...new Set([...callFiles, ...logs.filter((path) => !path.startsWith("/dev/"))])],
      changed: files.fresh,
      gaps: this.#task.newGaps(files.gaps),
    });
    // A first attempt without any file needs no record.
    const isRecorded = this.#rules.replaces || Object.keys(this.#reportedFiles).length > 0;
    if (isRecorded && this.#isFullyObserved) {
      this.#reportedFiles = { ...this.#reportedFiles, fileCount: callFiles.length };
    }
  }

  observe(process: ObservedProcess, observed: ObservedFiles): void {
    const { cwd, sources, results, nativePaths } = this.#rules;
    const files = getOrInsert(persistentByProcess, process, () => new PersistentFiles(cwd));
    const records = nativePaths === undefined ? undefined : observed.native;
    const native = records ? toNativeFiles(records, this.#rules) : noNativeFiles;
    if (observed.isImport) gapsByProcess.set(process, records ? native.gaps : [observationOff]);
    const gaps = [...native.gaps, ...(gapsByProcess.get(process) ?? [])];
    this.#isFullyObserved = gaps.length === 0;
    const wrote = [...new Set([...observed.writes, ...native.wrote])];
    const written = new Set(native.wrote);
    const isInput = (path: string) =>
      !written.has(path) && !results.some((one) => path.startsWith(one));
    const inputReads = observed.reads.filter(({ path }) => isInput(path));
    const freshFiles = getOrInsert(freshFilesByProcess, process, () => new FreshFiles());
    const inputs = freshFiles.classify({ ...observed, reads: inputReads }, this.#rules);
    const fileReads = [
      ...inputs.map(({ path, stamp }): FileRead => [path, stamp]),
      ...native.reads,
    ];
    const { reads, persistent } = observed.isImport
      ? {
          reads: [],
          persistent: files
            .addImport(fileReads, observed.unrecorded)
            .filter(([path]) => isInput(path)),
        }
      : files.addCall(fileReads, this.#call.callArgs, observed.caches);
    const modules = observed.modules.flatMap(([path, sha256 = sources.get(path)]) =>
      sha256 === undefined ? [] : [[path, sha256] as const],
    );
    const line = {
      process: files.hasAny ? process.id : undefined,
      environment: observed.environment,
      ...omitEmptyLists({
        reads,
        lasting: persistent,
        modules,
        wrote,
        gaps: this.#task.newGaps(gaps),
      }),
      ...omitEmptyLists({
        changed: [...inputs.flatMap(({ path, isFresh }) => (isFresh ? path : [])), ...native.fresh],
      }),
    };
    // Files opened by an import are recorded separately, because they count whether or not this call
    // succeeds.
    if (observed.isImport) this.#recordFiles("failed", definedOnly(line));
    else {
      this.#recordFiles("failed", this.#reportedFiles);
      this.#wroteNothing = observed.wroteNothing && !("reads" in this.#reportedFiles);
      this.#reportedFiles = definedOnly(line);
    }
  }

  /** @param hasSucceeded - whether the call returned a result, which is about to be stored */
  end(hasSucceeded: boolean): void {
    const before = this.#startSnapshot;
    this.#startSnapshot = undefined;
    if (before === undefined) return;
    const { revision, replaces } = this.#rules;
    const { changed, ...otherChanges } =
      before.size === 0 ? {} : this.#compare(before, this.#takeSnapshot());
    const allChanged = [...new Set([...(changed ?? []), ...(this.#reportedFiles.changed ?? [])])];
    const files = {
      ...this.#reportedFiles,
      ...otherChanges,
      ...omitEmptyLists({ changed: allChanged }),
    };
    this.#recordFiles(hasSucceeded ? "succeeded" : "failed", files);
    if (!hasSucceeded && replaces && this.#wroteNothing) {
      this.#task.record({ state: "untouched", i: this.#call.id, revision });
    }
  }

  #compare(before: Snapshot, after: Snapshot): Partial<FilesLine> {
    const sinceMs = this.#rules.lookedMs - rerunLimits.clockSkewMs;
    const named: FileRead[] = [];
    const changed: string[] = [];
    for (const [path, stamp] of before) {
      if (typeof stamp !== "object") continue;
      const currentStamp = after.get(path);
      const isSame =
        typeof currentStamp === "object" &&
        hasSameSizeAndTime(stamp, currentStamp) &&
        stamp.ino === currentStamp.ino;
      if (!isSame) changed.push(path);
      // Record only recently changed files. The plan has the versions of older ones, so most calls record
      // nothing.
      if (this.#call.paths.has(path) && (stamp.ctimeMs ?? 0) >= sinceMs) named.push([path, stamp]);
    }
    const appeared = [...after].flatMap(([path, now]) => (now && !before.get(path) ? path : []));
    if (!this.#isFullyObserved) return omitEmptyLists({ named, changed, appeared });
    // The files that the call wrote are known, so somebody else has made the other changes. New folders are
    // not among the records.
    return omitEmptyLists({
      named,
      appeared: appeared.filter((path) => after.get(path) === "folder"),
    });
  }

  #recordFiles(state: FilesLine["state"], files: Partial<FilesLine>): void {
    const { revision, cwd, countsAttempts } = this.#rules;
    if (Object.keys(files).length === 0 && !countsAttempts) return;
    this.#task.record({ ...files, state, i: this.#call.id, revision, cwd });
  }
}

function omitEmptyLists<T extends Record<string, readonly unknown[]>>(lists: T): Partial<T> {
  const entries = Object.entries(lists).filter(([, list]) => list.length > 0);
  return Object.fromEntries(entries) as Partial<T>;
}
