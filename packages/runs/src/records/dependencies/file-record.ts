// `FileRecord` reads and writes `.acme/files.json`, where the owner of a run records what the results depend on. It
// holds the versions of the files that calls name, the versions of the code, the settings and file snapshot of each
// revision, and the changes that the user has accepted. Which call names which file is not stored, but derived from the
// call's arguments.

import type { StaleOutput } from "@acme/changes";
import {
  type Acceptance,
  type CodeRecord,
  type FileEntries,
  type FileStamp,
  FileTable,
  type FileVersion,
  JudgedEdits,
  moveCode,
  moveDependency,
  type RevisionRecord,
  type Snapshot,
} from "@acme/changes";
import type { PublishOptions } from "@acme/hdf5";
import { readTextNow } from "@acme/runtime/files";
import { NoRunError } from "../../errors.js";
import { publishRecord } from "../../files/frame-files.js";
import { isFileName } from "../../files/result-names.js";
import { readEarlierAcceptances, readFileEntries } from "../migrations/schemas.js";
import { type Move, moveBetween } from "../project-move.js";
import type { AcceptedChange } from "../provenance.js";
import type { StoredRun } from "../run-file.js";
import { type Answers, readAnswers } from "./stops.js";

/** The file information that workers need. It is stored so that a later coordinator can pass it on too. */
export interface WatchedFiles {
  /** When the files were checked before the calls started. A file unchanged since then has a recorded version. */
  readonly lookedMs: number;
  /** Only in stored runs; see `withEarlierResults`. */
  readonly observedSinceMs?: number | undefined;
  /** Set if the user has turned that observation off for the accepted plan. */
  readonly isObservingOff?: true | undefined;
  /** Whether some of the plan's calls are expected not to be fully observed. Undefined if it has no calls. */
  readonly expectsGaps?: boolean | undefined;
  /** When the calls started. */
  readonly startedMs?: number | undefined;
  /** Identifies the submitting machine, whose temporary files and local disks count. */
  readonly machine?: string | undefined;
  /** That machine's PATH, unless the calls set their own. */
  readonly searchPath?: string | undefined;
  readonly staleOutputs?: readonly StaleOutput[] | undefined;
  /** Files that all calls name, and that each call checks. Empty if there are too many. */
  readonly shared: readonly string[];
  /** The scripts and programs of a command, as they were accepted. */
  readonly scripts: readonly (readonly [path: string, version: FileStamp])[];
  /** The function's modules that are stored in the run folder. */
  readonly sources: readonly (readonly [path: string, sha256: string])[];
}

/** The scripts that a command's scripts run, and that its `code_hash` covers up to the revision `until`. */
interface FormerScripts {
  readonly until: number;
  readonly paths: readonly string[];
}

export const noFormerScripts: FormerScripts = { until: -1, paths: [] };

/** The stored format. Paths are absolute, and refer to the project as it was located at `cwd`. */
interface StoredRecord {
  readonly cwd: string;
  readonly versions?: FileEntries;
  readonly revisions?: readonly RevisionRecord[];
  readonly codes?: readonly (readonly [codeHash: string, code: CodeRecord])[];
  readonly judgedEdits?: ReturnType<JudgedEdits["entries"]>;
  readonly acceptances?: readonly Acceptance[];
  readonly accepted?: readonly AcceptedChange[];
  readonly inputFiles?: readonly (readonly [path: string, sha256: string])[];
  readonly watched?: WatchedFiles | undefined;
  readonly formerScripts?: FormerScripts;
}

const moveSnapshot = ({ files, changed, isOpen }: Snapshot, move: Move): Snapshot => ({
  files: files?.map(([path, stamp]) => [move(path), stamp]),
  changed: changed?.map(move),
  isOpen,
});

/** The content of `files.json`. `read` it, change its fields in place, and `save` it. */
export class FileRecord {
  readonly table: FileTable;
  readonly revisions: Map<number, RevisionRecord>;
  /** By `code_hash`, for functions. */
  readonly codes: Map<string, CodeRecord>;
  readonly judgedEdits: JudgedEdits;
  /** The states that the user has accepted, against which plans compare. */
  acceptances: readonly Acceptance[];
  /** The same changes in words, for `provenance.json`. */
  accepted: readonly AcceptedChange[];
  /** The hashes of the tables and lists from which the inputs were read. */
  inputFiles: NonNullable<StoredRecord["inputFiles"]>;
  /** What the answers to stops have decided beyond acceptances. It is not saved. */
  readonly answers: Pick<Answers, "givenUp" | "inputs">;
  /** True if the run is new, or has recorded no files. */
  readonly isFirst: boolean;
  /** Undefined before the first plan. A stored run may also lack it. */
  watched: WatchedFiles | undefined;
  /** They stay in the hash while any result of those revisions is left. */
  formerScripts: FormerScripts;
  readonly #cwd: string;
  #savedMetadata: string;
  #saving: Promise<void> = Promise.resolve();

  private constructor(
    stored: StoredRecord | undefined,
    cwd: string,
    revision: number,
    answers: Answers,
  ) {
    const move = moveBetween(stored?.cwd, cwd);
    // Keep both paths, because the inputs of a copied project may name either its own files or the
    // original's.
    const withMovedPaths = <T>(entries: readonly (readonly [string, T])[] = []) => [
      ...entries,
      ...(move ? entries.map(([path, one]) => [move(path), one] as const) : []),
    ];
    // This file is written before `run.json`, so it may contain versions from a plan that was never
    // accepted.
    const entries = readFileEntries(stored ?? {});
    const isAccepted = ({ from = 0 }: FileVersion) => from <= revision;
    const acceptedEntries = entries.map(
      ([path, versions]) => [path, versions.filter(isAccepted)] as const,
    );
    this.table = new FileTable(withMovedPaths(acceptedEntries));
    this.table.isChanged = entries.some(([, versions]) => !versions.every(isAccepted));
    const moved = move ?? ((path: string) => path);
    const revisions = (stored?.revisions ?? []).filter((one) => one.revision <= revision);
    this.revisions = new Map(
      revisions.map((one) => [
        one.revision,
        move && one.snapshot ? { ...one, snapshot: moveSnapshot(one.snapshot, move) } : one,
      ]),
    );
    this.codes = new Map(stored?.codes?.map(([codeHash, one]) => [codeHash, moveCode(one, moved)]));
    this.judgedEdits = new JudgedEdits(stored?.judgedEdits);
    this.acceptances = (stored?.acceptances ?? readEarlierAcceptances(acceptedEntries)).map(
      (one) =>
        move ? { ...one, states: one.states.map((entry) => moveDependency(entry, move)) } : one,
    );
    this.accepted = stored?.accepted ?? [];
    this.inputFiles = (stored?.inputFiles ?? []).map(([path, sha256]) => [moved(path), sha256]);
    this.isFirst = stored === undefined;
    this.watched = stored?.watched && {
      ...stored.watched,
      sources: withMovedPaths(stored.watched.sources),
    };
    const { until = revision, paths = stored?.watched?.scripts?.map(([path]) => path) ?? [] } =
      stored?.formerScripts ?? {};
    this.formerScripts = { until, paths: paths.map(moved) };
    this.#cwd = cwd;
    this.#savedMetadata = stored?.cwd === cwd ? this.#metadataJson() : "";
    for (const [codeHash, code] of answers.codes) this.codes.set(codeHash, code);
    this.acceptances = [...this.acceptances, ...answers.acceptances];
    this.accepted = [...this.accepted, ...answers.accepted];
    this.inputFiles = this.inputFiles.map(([path, old]) => [path, answers.tables.get(path) ?? old]);
    this.answers = answers;
  }

  /** @throws NoRunError if the file is damaged */
  static async read(storedRun: StoredRun, cwd: string): Promise<FileRecord> {
    const { run, paths } = storedRun;
    const answers = readAnswers(storedRun, cwd);
    const text = readTextNow(paths.files);
    try {
      const stored = text === undefined ? undefined : (JSON.parse(text) as StoredRecord);
      // Validate the hashes, because they become parts of paths.
      if (stored?.watched?.sources.some(([, sha256]) => !isFileName(sha256))) {
        throw new SyntaxError("the hash of a module is not valid");
      }
      return new FileRecord(stored, cwd, run.revision ?? 0, answers);
    } catch (error) {
      throw new NoRunError(
        paths.files,
        "is damaged: delete it to treat all input files as unchanged",
        error,
      );
    }
  }

  get #metadata() {
    const { revisions, acceptances, accepted, inputFiles, watched, formerScripts } = this;
    return {
      revisions: [...revisions.values()],
      codes: [...this.codes],
      judgedEdits: this.judgedEdits.entries(),
      ...{ acceptances, accepted, inputFiles, watched, formerScripts },
    };
  }

  #metadataJson(): string {
    return JSON.stringify(this.#metadata);
  }

  /** Writes the record if it has changed. */
  save(path: string, options?: Pick<PublishOptions, "syncsFolder">): Promise<void> {
    const write = async () => {
      const metadata = this.#metadataJson();
      if (!this.table.isChanged && metadata === this.#savedMetadata) return;
      this.table.isChanged = false;
      this.#savedMetadata = "";
      const record = { cwd: this.#cwd, versions: this.table.entries(), ...this.#metadata };
      await publishRecord(path, [Buffer.from(JSON.stringify(record))], {
        ...options,
        replace: true,
      });
      this.#savedMetadata = metadata;
    };
    this.#saving = this.#saving.then(write, write);
    return this.#saving;
  }
}
