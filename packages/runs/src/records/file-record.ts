// Reads and writes `.acme/files.json`: the versions of the files that results depend on, and the files that
// the accepted plan's calls watch. Which call depends on which file is derived from its arguments, not
// stored.

import { readTextNow } from "@acme/runtime/files";
import {
  type FileEntries,
  type FileStamp,
  FileTable,
  type FileVersion,
} from "../core/file-versions.js";
import { NoRunError } from "../errors.js";
import { publishRecord } from "../files/frame-files.js";
import { isFileName } from "../files/result-names.js";
import { readFileEntries } from "./migration.js";
import { moveBetween } from "./project-move.js";
import type { StoredRun } from "./run-file.js";

/** The file information that workers need. It is stored so that a later coordinator can pass it on too. */
export interface WatchedFiles {
  /** When the files were checked before the calls started. A file unchanged since then has a recorded version. */
  readonly lookedMs: number;
  /** Since when programs and compiled libraries are observed. Undefined in a run of an earlier release. */
  readonly observedSinceMs?: number | undefined;
  /** Set if the user has turned that observation off for the accepted plan. */
  readonly isObservingOff?: true | undefined;
  /** Set for a program if many of its calls share a folder or glob, in which a killed call may leave files. */
  readonly countsAttempts?: true | undefined;
  /** Files that all calls name, and that each call checks. Empty if there are too many. */
  readonly shared: readonly string[];
  /** Folders that a call scans if it names them. Folders that many calls name are excluded. */
  readonly folders: readonly string[];
  /** The scripts and programs of a command, as they were accepted. */
  readonly scripts: readonly (readonly [path: string, version: FileStamp])[];
  /** The function's modules that are stored in the run folder. */
  readonly sources: readonly (readonly [path: string, sha256: string])[];
}

/** The stored format. Paths are absolute, and refer to the project as it was located at `cwd`. */
interface StoredRecord {
  readonly cwd: string;
  readonly versions?: FileEntries;
  readonly products?: readonly (readonly [string, number])[];
  readonly watched?: WatchedFiles | undefined;
}

export class FileRecord {
  readonly table: FileTable;
  /** How many files each folder or glob in `makes` contained when its call ended. */
  readonly products: Map<string, number>;
  /** True if the run is new, or was started by a release that recorded no files. */
  readonly isFirst: boolean;
  /** Undefined if the calls did not watch their files, as on Dask workers or in older releases. */
  watched: WatchedFiles | undefined;
  readonly #cwd: string;
  #savedMetadata: string;
  #saving: Promise<void> = Promise.resolve();

  private constructor(stored: StoredRecord | undefined, cwd: string, revision: number) {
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
    this.products = new Map(withMovedPaths(stored?.products));
    this.isFirst = stored === undefined;
    this.watched = stored?.watched && {
      ...stored.watched,
      sources: withMovedPaths(stored.watched.sources),
    };
    this.#cwd = cwd;
    this.#savedMetadata = stored?.cwd === cwd ? this.#metadataJson() : "";
  }

  /** @throws NoRunError if the file is damaged */
  static async read({ run, paths }: StoredRun, cwd: string): Promise<FileRecord> {
    const text = readTextNow(paths.files);
    try {
      const stored = text === undefined ? undefined : (JSON.parse(text) as StoredRecord);
      // Validate the hashes, because they become parts of paths.
      if (stored?.watched?.sources.some(([, sha256]) => !isFileName(sha256))) {
        throw new SyntaxError("the hash of a module is not valid");
      }
      return new FileRecord(stored, cwd, run.revision ?? 0);
    } catch (error) {
      throw new NoRunError(
        paths.files,
        "is damaged: delete it to treat all input files as unchanged",
        error,
      );
    }
  }

  #metadataJson(): string {
    return JSON.stringify([[...this.products], this.watched]);
  }

  /** Writes the record if it has changed. */
  save(path: string): Promise<void> {
    const write = async () => {
      const metadata = this.#metadataJson();
      if (!this.table.isChanged && metadata === this.#savedMetadata) return;
      this.table.isChanged = false;
      this.#savedMetadata = "";
      const { table, products, watched } = this;
      const record = {
        cwd: this.#cwd,
        versions: table.entries(),
        products: [...products],
        watched,
      };
      await publishRecord(path, [Buffer.from(JSON.stringify(record))], { replace: true });
      this.#savedMetadata = metadata;
    };
    this.#saving = this.#saving.then(write, write);
    return this.#saving;
  }
}
