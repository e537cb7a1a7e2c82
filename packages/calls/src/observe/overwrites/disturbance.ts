// Calls that run in parallel can spoil each other's results by using the same file name. `findDisturbance` checks
// the file records of a finished call for two cases. Either another call overwrote a file between this call's write
// and its read, or this call read a file that another had left under a path with the job's id.
import { realpathSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import type { UserFiles } from "@acme/changes/records";
import { ancestorsOf, type FileRecord, normalizePath, parseRecords } from "@acme/changes/records";
import { isOnLocalDisk } from "@acme/runtime/files";
import { getOrInsert, orElse } from "@acme/runtime/values";
import { FileOverwrittenError, JobFileSharedError } from "../../errors.js";
import { overwriteLimits } from "../../limits.js";
import { type FileStep, fillsCache, jobPathTest, leftAndFound } from "./core/file-steps.js";
import {
  findOverwrite,
  type Overwrite,
  type ReadBack,
  readBacks,
  writeName,
} from "./core/read-back.js";
import { parseMark } from "./marks.js";
import { hostHash, type OverwriteLogs } from "./overwrite-log.js";

export interface DisturbanceRules {
  readonly logs: OverwriteLogs;
  readonly userFiles: UserFiles;
  readonly cwd: string;
  /** The regular expressions of `ignore`. */
  readonly ignored: readonly string[];
  readonly isBatchScript: boolean;
  /** The number of the call, and the paths that its arguments name. */
  readonly call: { readonly id: number; readonly paths: ReadonlySet<string> };
}

export interface Disturbance {
  /** Set if the call's value cannot be trusted. */
  readonly error: Error | undefined;
  /** The names of its writes that it has read back, and of other calls' writes that it may have damaged. */
  readonly readBack: readonly string[];
  readonly damaged: readonly string[];
}

/** Also stores what the call has left under its job's id. Returns undefined for most calls. */
export function findDisturbance(text: string, rules: DisturbanceRules): Disturbance | undefined {
  const { SLURM_JOB_ID, PBS_JOBID, LSB_JOBID, SGE_ROOT, JOB_ID } = process.env;
  const jobId = SLURM_JOB_ID ?? PBS_JOBID ?? LSB_JOBID ?? (SGE_ROOT && JOB_ID);
  const hasReadMarks = text.includes("\0r ");
  if (!hasReadMarks && !(jobId && text.includes(jobId))) return undefined;
  const check = new DisturbanceCheck([...parseRecords(text)], rules);
  // The owner deletes the logs when the session ends, and then accepts no further result.
  const jobError = jobId ? orElse(() => check.jobFiles(jobId), undefined) : undefined;
  const found = hasReadMarks ? orElse(() => check.overwrites(), undefined) : undefined;
  return { readBack: [], damaged: [], ...found, error: found?.error ?? jobError };
}

class DisturbanceCheck {
  readonly #records: readonly FileRecord[];
  readonly #rules: DisturbanceRules;
  #realSteps: FileStep[] | undefined;

  constructor(records: readonly FileRecord[], rules: DisturbanceRules) {
    this.#records = records;
    this.#rules = rules;
  }

  /** Looks for a file that another call overwrote between this call's write and its read. */
  overwrites(): Disturbance {
    const marks = this.#records.flatMap((record) => (record.kind === "H" ? parseMark(record) : []));
    const pairs = readBacks(marks);
    const readBack = [
      ...new Set(pairs.flatMap(({ write }) => (write.position > 0 ? writeName(write) : []))),
    ].slice(0, overwriteLimits.storedWrites);
    const { logs } = this.#rules;
    const examinedPaths = new Set<string>();
    for (const pair of pairs) {
      const { key, path } = pair.write;
      if (examinedPaths.has(path)) continue;
      const overwrite = this.#overwriteIn(pair);
      if (overwrite === undefined && !logs.hasRace(key)) continue;
      examinedPaths.add(path);
      if (!this.#isChecked(path) || fillsCache(this.#stepsWithoutLinks(), path)) continue;
      if (overwrite?.isRace) logs.setRace(key);
      const error = new FileOverwrittenError(this.#displayPath(path), overwrite !== undefined);
      return { error, readBack, damaged: overwrite?.damaged ?? [] };
    }
    return { error: undefined, readBack, damaged: [] };
  }

  #overwriteIn(pair: ReadBack): Overwrite | undefined {
    const { key, path, began, device } = pair.write;
    if (began === pair.read.position) return undefined;
    const notes = this.#rules.logs.notes(key, began, pair.read.position);
    const place = { host: hostHash(), isLocal: isOnLocalDisk(dirname(path), device) };
    return findOverwrite(pair, notes, place);
  }

  /** Looks for a file that another call left under the job's id, and records those that this call leaves. */
  jobFiles(jobId: string): Error | undefined {
    const { logs, cwd, call, isBatchScript } = this.#rules;
    const hasId = jobPathTest(jobId, cwd);
    // A path that the user has passed to the call is shared on purpose.
    const isNamed = (path: string) => call.paths.has(path) && hasId(path);
    const counts = (path: string) =>
      hasId(path) && this.#isChecked(path) && ![path, ...ancestorsOf(path)].some(isNamed);
    const { left, found } = leftAndFound(this.#steps(normalizePath));
    const shared = found
      .filter(counts)
      .slice(0, overwriteLimits.jobFiles)
      .find((path) => (logs.writerOf(path) ?? call.id) !== call.id);
    for (const path of left.filter(counts).slice(0, overwriteLimits.jobFiles))
      logs.setWriter(path, call.id);
    return shared === undefined
      ? undefined
      : new JobFileSharedError(this.#displayPath(shared), { jobId, isBatchScript });
  }

  #steps(nameOf: (path: string) => string): FileStep[] {
    return this.#records.flatMap(({ kind, path, otherPath }) =>
      "RXWMDN".includes(kind)
        ? { kind, path: nameOf(path), from: kind === "M" ? nameOf(otherPath) : undefined }
        : [],
    );
  }

  #stepsWithoutLinks(): FileStep[] {
    const folders = new Map<string, string>();
    const realFolder = (folder: string) =>
      getOrInsert(folders, folder, () => orElse(() => realpathSync.native(folder), folder));
    this.#realSteps ??= this.#steps((path) => join(realFolder(dirname(path)), basename(path)));
    return this.#realSteps;
  }

  #isChecked(path: string): boolean {
    const { userFiles, ignored, cwd } = this.#rules;
    const names = [path, relative(cwd, path), this.#displayPath(path)];
    const isIgnored = ignored.some((source) => names.some((name) => new RegExp(source).test(name)));
    return !isIgnored && !userFiles.isKeptByTool(path);
  }

  #displayPath(path: string): string {
    const { cwd } = this.#rules;
    const folders = [cwd, orElse(() => realpathSync.native(cwd), cwd)];
    const folder = folders.find((one) => path.startsWith(`${one}/`));
    return folder === undefined ? path : relative(folder, path);
  }
}
