// Keeps the records of a run's files right while its calls are made: has large files hashed on workers,
// notices those that the calls themselves write, and counts what they have made.
import type { Reader } from "@acme/runtime/text";
import type { Client } from "../../client.js";
import { filesOf } from "../../command/declared-files.js";
import { rerunLimits } from "../../limits.js";
import { hashFile } from "../calls/file-stamp.js";
import type { OpenRun } from "../folder/open-run.js";
import { shownPath } from "./call-files.js";
import type { FileRecords, HashFiles } from "./file-records.js";
import { firstOf } from "./plan-text.js";

/** One after the other, in this process. */
export const hashHere: HashFiles = async (paths) => {
  const stamps = [];
  for (const path of paths) stamps.push(await hashFile(path));
  return stamps;
};

export const hashOnWorkers =
  (client: Client): HashFiles =>
  async (paths) => {
    // Never by content of the arguments: the same path has another hash the next time.
    const futures = client.map(hashFile, [paths], { pure: false });
    try {
      return await Promise.all(futures.map((future) => future.result().catch(() => undefined)));
    } finally {
      for (const future of futures) future.release();
    }
  };

export class FileWatch {
  readonly #run: Pick<OpenRun, "files" | "products" | "done">;
  readonly #cwd: string;
  readonly #written: string[] = [];
  #edited: readonly string[] = [];
  /** Small files are hashed, and all are recorded, while the cluster starts. */
  readonly recorded: Promise<void>;
  /** Undefined: no call has been sent. */
  #hashing: Promise<void> | undefined;
  #shared: readonly string[] = [];
  #nextLookMs = 0;

  constructor(run: Pick<OpenRun, "files" | "products" | "done">, cwd: string) {
    this.#run = run;
    this.#cwd = cwd;
    this.recorded = run.files.hashSmall().then(() => run.files.save());
    // Whoever begins or ends the run hears of it.
    this.recorded.catch(() => undefined);
  }

  get scripts(): FileRecords["scripts"] {
    return this.#run.files.scripts;
  }

  /** Calls are about to be sent. @param client - undefined: they are made in this process */
  begin(client: Client | undefined): void {
    const { files } = this.#run;
    this.#shared = files.sharedFiles();
    const hashing = files.hashLarge(client === undefined ? hashHere : hashOnWorkers(client));
    // Without a hash, a file whose time changes counts as changed: safe, if wasteful.
    this.#hashing = hashing.then(() => files.save()).catch(() => undefined);
  }

  /** Calls that still run may write a shared file after the last result, which a crash would hide. */
  callEnded(): void {
    if (this.#shared.length === 0 || performance.now() < this.#nextLookMs) return;
    this.#nextLookMs = performance.now() + rerunLimits.sharedFilesMs;
    const written = this.#run.files.forgetWritten(this.#shared);
    this.#written.push(...written);
    if (written.length > 0) this.#run.files.save().catch(() => undefined);
  }

  /** @param options - `waits`: for the hashes of large files */
  async end({ waits }: { readonly waits: boolean }): Promise<void> {
    const { files, products, done } = this.#run;
    await this.recorded;
    if (this.#hashing === undefined) return;
    if (waits) await this.#hashing;
    for (const path of files.forgetWritten()) this.#written.push(path);
    this.#edited = files.editedMeanwhile();
    const made = [...products].flatMap(([at, patterns]) => (done.has(at) ? patterns : []));
    for (const pattern of new Map(made.map((one) => [one.path, one])).values()) {
      const found = filesOf(pattern) ?? [];
      if (found[0] !== pattern.path) files.countProducts(pattern.path, found.length);
    }
    // A full disk is reported by the results that do not fit.
    await files.save().catch(() => undefined);
  }

  /** What the user should know at the end. */
  notes(reader: Reader): string[] {
    const needs = reader === "shell" ? "--needs" : "needs";
    const say = (paths: readonly string[], meaning: string) => {
      const shown = paths.map((path) => shownPath(path, this.#cwd));
      return paths.length === 0
        ? []
        : [`${firstOf(shown, ", ")} changed while calls ran${meaning}`];
    };
    return [
      ...say(this.#written, `, and so counts as output; if it is input, declare it with ${needs}`),
      ...say(this.#edited, ": results may be of both versions until the run is updated"),
    ];
  }
}
