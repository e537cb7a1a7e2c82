// Reduces the records of one call to the user's files that it read and wrote.
//
// - A file that the call wrote is not among its reads, unless it had read an older version first.
// - A file that the call both created and removed is not listed at all.
// - Each path is listed once. It is the name that the program used, unless that was a temporary link.
//
// Example: `ln -s ../data/a.fq in.fq; align in.fq > tmp; mv tmp a.bam; rm in.fq` reads `data/a.fq` and
// writes `a.bam`.
import { realpathSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { type ObservationGap, statOf } from "@acme/runs/write";
import { tryLstat } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { type FileRecord, type FileStats, parseRecords } from "./record-file.js";
import type { UserFiles } from "./user-files.js";

export interface FileVersionRead {
  readonly path: string;
  readonly stats: FileStats;
}

export interface FileActivity {
  readonly reads: readonly FileVersionRead[];
  /** Older files that the call read and then changed or removed, in the version that it left. */
  readonly rewritten: readonly FileVersionRead[];
  /** The files that the call wrote and left, and the older files that it removed. */
  readonly writes: readonly string[];
  /** What could not be observed. Empty if the call was fully observed. */
  readonly gaps: readonly ObservationGap[];
}

export interface ActivityRules {
  readonly userFiles: UserFiles;
  /** How many paths may be listed. */
  readonly mostPaths: number;
  /** When the call began. */
  readonly startMs: number;
}

/** The version of a file that does not exist; see `wasAbsent`. */
const absentStats: FileStats = { size: -1, mtimeMs: 0, ino: 0, ctimeMs: 0, dev: 0 };

const gapReasons: Readonly<Record<string, string>> = {
  launcher: "starts programs elsewhere",
  static: "is statically linked",
  setuid: "is setuid",
  architecture: "is built for another architecture",
  loader: "has its own loader",
  sanitizer: "uses a sanitizer",
  go: "is written in Go",
  environment: "was started with another environment",
  library: "was started where the library is missing",
  sandbox: "runs in a sandbox",
  unreadable: "cannot be examined",
  records: "records were lost, or too many",
  names: "a file name is not UTF-8",
};

/** Python runs this static program to find libraries. It opens no file of the user's. */
const isLibraryProbe = ({ path }: FileRecord): boolean => basename(path) === "ldconfig";

export function fileActivity(text: string, rules: ActivityRules): FileActivity {
  const records = [...parseRecords(text)];
  const gaps = records
    .filter((record) => record.kind === "G" && !isLibraryProbe(record))
    .map(({ reason, path }) => `${basename(path)} ${gapReasons[reason] ?? reason}`.trim());
  const files = new CallFiles(rules, records);
  const activity = files.reduce();
  if (files.hasOtherEncoding) gaps.push(gapReasons.names as string);
  // Inputs come first, because a missing output at worst causes a recomputation.
  const reads = activity.reads.slice(0, rules.mostPaths);
  const writes = activity.writes.slice(0, rules.mostPaths - reads.length);
  const isTruncated = reads.length + writes.length < activity.reads.length + activity.writes.length;
  if (isTruncated) gaps.push(`a call used more than ${rules.mostPaths} files`);
  return {
    reads,
    writes,
    rewritten: isTruncated ? [] : activity.rewritten,
    gaps: [...new Set(gaps)],
  };
}

/** Removes `.` and `..`. After a link to a folder, `..` leads to the parent of its target. */
function normalizePath(path: string): string {
  const resolvedPath = resolve(path);
  if (!path.includes("/../")) return resolvedPath;
  const realParentOf = (one: string) => orElse(() => realpathSync.native(dirname(one)), undefined);
  const folder = realParentOf(path);
  return folder === undefined || folder === realParentOf(resolvedPath)
    ? resolvedPath
    : join(folder, basename(path));
}

const isSameVersion = (a: FileStats, b: FileStats | undefined): boolean =>
  a.size === b?.size && a.mtimeMs === b.mtimeMs && a.ino === b.ino;

function ancestorsOf(path: string): string[] {
  const folders: string[] = [];
  for (let folder = dirname(path); folder !== "/"; folder = dirname(folder)) folders.push(folder);
  return folders;
}

class CallFiles {
  hasOtherEncoding = false;
  readonly #rules: ActivityRules;
  readonly #records: readonly FileRecord[];
  /** Written files under every name by which they are known, and the names to report. */
  readonly #written = new Set<string>();
  readonly #outputs = new Set<string>();
  readonly #removed = new Set<string>();

  constructor(rules: ActivityRules, records: readonly FileRecord[]) {
    this.#rules = rules;
    this.#records = records
      .filter(({ kind, path }) => kind !== "G" && path.startsWith("/"))
      .map((one) => {
        const otherPath = one.otherPath.startsWith("/") ? normalizePath(one.otherPath) : "";
        return { ...one, path: normalizePath(one.path), otherPath };
      });
  }

  reduce(): Omit<FileActivity, "gaps"> {
    for (const record of this.#records) this.#addChange(record);
    const reads = new Map<string, FileStats>();
    const rewritten = new Map<string, FileStats>();
    const writtenSoFar = new Set<string>();
    // The times of an unpacked file are old, and its folder may have been moved since.
    const isCreatedByCall = (path: string) =>
      [path, ...ancestorsOf(path)].some((one) => writtenSoFar.has(one));
    for (const record of this.#records) {
      const { kind, path: recordedPath, otherPath, stats = absentStats } = record;
      const path = "RUXN".includes(kind) ? this.#inputName(record) : undefined;
      if (kind === "W" || kind === "M")
        writtenSoFar.add(recordedPath).add(otherPath || recordedPath);
      if (path === undefined) continue;
      if (!this.#isChanged(path) && !this.#written.has(otherPath)) {
        // A call may wait for a file to appear.
        if ((reads.get(path) ?? absentStats) === absentStats) reads.set(path, stats);
      } else if (
        this.#predatesCall(stats) &&
        !isCreatedByCall(path) &&
        !writtenSoFar.has(otherPath)
      ) {
        rewritten.set(path, statOf(path) ?? absentStats);
      }
    }
    const existingOutputs = [...this.#outputs].filter((path) => tryLstat(path) !== undefined);
    // The removal of a folder is recorded, but not its creation.
    const folders = new Set([...this.#written].flatMap(ancestorsOf));
    const deleted = [...this.#removed].filter(
      (path) => !this.#written.has(path) && !folders.has(path) && this.#isUserFile(path),
    );
    const toFileList = (files: Map<string, FileStats>) =>
      [...files].map(([path, stats]) => ({ path, stats }));
    const writes = [...new Set([...existingOutputs, ...deleted, ...rewritten.keys()])];
    return { reads: toFileList(reads), rewritten: toFileList(rewritten), writes };
  }

  /** Whether a version had content before the call. The call's own `chmod` or `ln` renews only its ctime. */
  #predatesCall({ size, mtimeMs, ctimeMs }: FileStats): boolean {
    return size > 0 && Math.min(mtimeMs, ctimeMs) < this.#rules.startMs;
  }

  #isChanged(path: string): boolean {
    return this.#written.has(path) || this.#removed.has(path);
  }

  #isUserFile(path: string): boolean {
    if (path === "" || !this.#rules.userFiles.has(path)) return false;
    // Node has replaced the bytes that it could not decode, so the file cannot be found again.
    const isDecoded = !path.includes("\uFFFD");
    this.hasOtherEncoding ||= !isDecoded;
    return isDecoded;
  }

  #addChange({ kind, path, otherPath, stats }: FileRecord): void {
    if (kind === "D") this.#removed.add(path);
    else if (kind === "W") this.#addWritten(path, otherPath);
    else if (kind === "M") {
      this.#removed.add(otherPath);
      this.#addWritten(path, "");
      if (!tryLstat(path)?.isDirectory()) return;
      for (const one of [...this.#written]) {
        if (one.startsWith(`${otherPath}/`))
          this.#addWritten(path + one.slice(otherPath.length), "");
      }
    } else if (kind === "U" && (this.#isUserFile(path) || this.#isUserFile(otherPath))) {
      // SQLite may keep changes in a second file until the database is closed.
      const hasLog = (statOf(`${otherPath}-wal`)?.size ?? 0) > 0;
      if (hasLog || !isSameVersion(stats as FileStats, statOf(otherPath)))
        this.#addWritten(path, otherPath);
    }
  }

  #addWritten(path: string, realPath: string): void {
    this.#written.add(path);
    if (realPath !== "") this.#written.add(realPath);
    const name = [path, realPath].find((one) => this.#isUserFile(one));
    if (name !== undefined) this.#outputs.add(name);
  }

  /** Returns the name under which a file that was read counts, or undefined if it is not the user's. */
  #inputName({ kind, path, otherPath }: FileRecord): string | undefined {
    if (kind === "X" && !this.#rules.userFiles.hasProgram(path)) return undefined;
    const isLinked = otherPath !== "" && otherPath !== path;
    const isTemporaryLink =
      isLinked &&
      (this.#isChanged(path) || ancestorsOf(path).some((one) => this.#written.has(one))) &&
      !this.#written.has(otherPath);
    return (isTemporaryLink ? [otherPath] : [path, otherPath]).find((one) => this.#isUserFile(one));
  }
}
