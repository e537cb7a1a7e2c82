// The versions of the files that a run depends on: which one each revision of its plan was accepted with,
// and the hashes of the others that were seen. Reads no files.

/** What tells one version of a file from another without reading it. */
export interface FileStamp {
  readonly bytes: number;
  readonly mtimeMs: number;
  /**
   * These two notice files that were swapped, or restored with their times. Older runs lack both,
   * and `ino` is left out on file systems where it differs between hosts.
   */
  readonly ino?: number | undefined;
  readonly ctimeMs?: number | undefined;
  /** Of the whole content; undefined while nobody has read it. */
  readonly sha256?: string | undefined;
}

export interface FileVersion extends FileStamp {
  /** The first revision that was accepted with it; undefined if it is kept only for its hash. */
  readonly from?: number | undefined;
  /** Of a folder: the files in it, relative to it. */
  readonly names?: readonly string[] | undefined;
}

/** Whether a stamp stands for a file that a call tried to open when there was none. */
export const wasAbsent = ({ bytes }: FileStamp): boolean => bytes < 0;

export const hasSameSizeAndTime = (a: FileStamp, b: FileStamp | undefined): boolean =>
  a.bytes === b?.bytes && a.mtimeMs === b.mtimeMs;

/** Whether a file has certainly not been written, replaced or moved since `before`. */
export const isUntouched = (before: FileStamp, now: FileStamp | undefined): boolean =>
  hasSameSizeAndTime(before, now) &&
  (before.ctimeMs === undefined || before.ctimeMs === now?.ctimeMs) &&
  (before.ino === undefined || now?.ino === undefined || before.ino === now.ino);

/** Hashes decide where both are known. Without them, a file that was only touched counts as changed. */
export function hasSameContent(before: FileVersion, now: FileVersion): boolean {
  if (before.names && now.names) return before.names.join("\0") === now.names.join("\0");
  return before.sha256 && now.sha256 ? before.sha256 === now.sha256 : isUntouched(before, now);
}

export type FileEntries = readonly (readonly [path: string, versions: readonly FileVersion[]])[];

export class FileTable {
  /** It differs from what was last stored. */
  isChanged = false;
  readonly #versions: Map<string, FileVersion[]>;
  /** Hashes that nobody asks for belong to versions that no result has and no file is. */
  readonly #inUse = new Set<FileVersion>();

  constructor(entries: FileEntries = []) {
    this.#versions = new Map(entries.map(([path, versions]) => [path, [...versions]]));
  }

  /**
   * The version that the calls of a revision started from. For a file that has been watched only since a
   * later revision, the first one known.
   */
  at(path: string, revision: number): FileVersion | undefined {
    const versions = this.#versions.get(path);
    return (
      versions?.findLast(({ from }) => from !== undefined && from <= revision) ??
      versions?.find(({ from }) => from !== undefined)
    );
  }

  latest(path: string): FileVersion | undefined {
    return this.at(path, Number.POSITIVE_INFINITY);
  }

  /** Makes a version that of a revision, and of those after it. */
  accept(path: string, version: FileVersion, from: number): void {
    const others = (this.#versions.get(path) ?? []).filter((one) => one.from !== from);
    this.#versions.set(path, [...others, { ...version, from }]);
    this.isChanged = true;
  }

  /** The same stamp, or the known version that has it, with its hash. */
  withHash(path: string, stamp: FileStamp): FileStamp {
    if (stamp.sha256 !== undefined) return stamp;
    const known = this.#versions.get(path)?.find((one) => one.sha256 && isUntouched(one, stamp));
    if (known === undefined) return stamp;
    this.#inUse.add(known);
    if (known.ctimeMs !== undefined) return known;
    const hashed = { ...stamp, sha256: known.sha256 };
    this.learn(path, hashed);
    return hashed;
  }

  /** Whether only its hash can tell that a file differs from all versions that are known. */
  mayHaveContentOf(path: string, { bytes }: FileStamp): boolean {
    return this.#versions.get(path)?.some((one) => one.sha256 && one.bytes === bytes) === true;
  }

  /** Keeps the hash of a version. */
  learn(path: string, stamp: FileStamp): void {
    const before = this.#versions.get(path) ?? [];
    const versions = before.map((one) => (isUntouched(one, stamp) ? { ...one, ...stamp } : one));
    if (!before.some((one) => isUntouched(one, stamp))) versions.push(stamp);
    for (const one of versions) if (isUntouched(one, stamp)) this.#inUse.add(one);
    this.#versions.set(path, versions);
    this.isChanged = true;
  }

  /** What is worth storing. */
  entries(): FileEntries {
    const isKept = (one: FileVersion) => one.from !== undefined || this.#inUse.has(one);
    return [...this.#versions]
      .map(([path, versions]) => [path, versions.filter(isKept)] as const)
      .filter(([, versions]) => versions.length > 0);
  }
}
