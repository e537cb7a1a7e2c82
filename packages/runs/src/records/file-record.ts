// `.acme/files.json`: the versions of the files that results depend on, and what the calls of the last
// accepted plan watch. Which call depends on which file is not stored: that follows from its arguments.

import { publishBytes } from "@acme/hdf5";
import { readTextNow } from "@acme/runtime/files";
import {
  type FileEntries,
  type FileStamp,
  FileTable,
  type FileVersion,
} from "../core/file-versions.js";
import { NoRunError } from "../errors.js";
import { isFileName } from "../files/result-files.js";
import { fileEntriesOf } from "./migration.js";
import { moveBetween } from "./project-move.js";
import type { StoredRun } from "./run-file.js";

/** What workers need to know of files, also those that a later coordinator starts. */
export interface WatchedFiles {
  /** When the plan looked at the files. Of those that have not changed since, it has the versions. */
  readonly lookedMs: number;
  /** Files that all calls name, and that each call looks at; none if they are too many. */
  readonly shared: readonly string[];
  /** Folders that a call looks into if it names them. Not those that many calls name. */
  readonly folders: readonly string[];
  /** The scripts and programs of a command, as they were accepted. */
  readonly scripts: readonly (readonly [path: string, version: FileStamp])[];
  /** The modules of a function whose texts are stored. */
  readonly sources: readonly (readonly [path: string, sha256: string])[];
}

/** As it is stored. Paths are absolute, as seen from `cwd`. */
interface StoredRecord {
  readonly cwd: string;
  readonly versions?: FileEntries;
  readonly products?: readonly (readonly [string, number])[];
  readonly watched?: WatchedFiles | undefined;
}

export class FileRecord {
  readonly table: FileTable;
  /** How many files a folder or glob of `makes` had when its call had ended. */
  readonly products: Map<string, number>;
  /** The run is new, or was begun by a version that recorded no files. */
  readonly isFirst: boolean;
  /** Undefined if its calls have not looked at their files: on Dask's workers, or in earlier versions. */
  watched: WatchedFiles | undefined;
  readonly #cwd: string;
  #stored: string;
  #saving: Promise<void> = Promise.resolve();

  private constructor(stored: StoredRecord | undefined, cwd: string, revision: number) {
    const move = moveBetween(stored?.cwd, cwd);
    // The inputs of a copy may name its own files, or still those of the original.
    const both = <T>(entries: readonly (readonly [string, T])[] = []) => [
      ...entries,
      ...(move ? entries.map(([path, one]) => [move(path), one] as const) : []),
    ];
    // It is written before `run.json`, so it may have the versions of a plan that was never accepted.
    const entries = fileEntriesOf(stored ?? {});
    const isAccepted = ({ from = 0 }: FileVersion) => from <= revision;
    const accepted = entries.map(
      ([path, versions]) => [path, versions.filter(isAccepted)] as const,
    );
    this.table = new FileTable(both(accepted));
    this.table.isChanged = entries.some(([, versions]) => !versions.every(isAccepted));
    this.products = new Map(both(stored?.products));
    this.isFirst = stored === undefined;
    this.watched = stored?.watched && { ...stored.watched, sources: both(stored.watched.sources) };
    this.#cwd = cwd;
    this.#stored = stored?.cwd === cwd ? this.#besidesTable() : "";
  }

  /** @throws NoRunError if it is damaged */
  static async read({ run, paths }: StoredRun, cwd: string): Promise<FileRecord> {
    const text = readTextNow(paths.files);
    try {
      const stored = text === undefined ? undefined : (JSON.parse(text) as StoredRecord);
      // They become parts of paths.
      if (stored?.watched?.sources.some(([, sha256]) => !isFileName(sha256))) {
        throw new SyntaxError("the hash of a module is not valid");
      }
      return new FileRecord(stored, cwd, run.revision ?? 0);
    } catch (error) {
      throw new NoRunError(
        paths.files,
        "is damaged: delete it to take the files as unchanged",
        error,
      );
    }
  }

  #besidesTable(): string {
    return JSON.stringify([[...this.products], this.watched]);
  }

  /** Writes it if it has changed. */
  save(path: string): Promise<void> {
    const write = async () => {
      const rest = this.#besidesTable();
      if (!this.table.isChanged && rest === this.#stored) return;
      this.table.isChanged = false;
      this.#stored = "";
      const { table, products, watched } = this;
      const record = {
        cwd: this.#cwd,
        versions: table.entries(),
        products: [...products],
        watched,
      };
      await publishBytes(path, [Buffer.from(JSON.stringify(record))], { replace: true });
      this.#stored = rest;
    };
    this.#saving = this.#saving.then(write, write);
    return this.#saving;
  }
}
