// Tracks the versions of the files that a run depends on. A `FileStamp` identifies one version, and `compareVersions`
// decides whether two have the same content. The smaller predicates above it compare only metadata.
//
// A run gets a new revision when it is updated. `FileTable` holds each file's version at the start of each revision,
// and the hashes of other versions seen.

/** Metadata that distinguishes versions of a file without reading it. */
export interface FileStamp {
  readonly bytes: number;
  readonly mtimeMs: number;
  /**
   * The inode and ctime reveal files that were swapped, or restored with their mtime. A stored stamp may lack both,
   * and `ino` is omitted on file systems where it differs between hosts.
   */
  readonly ino?: number | undefined;
  readonly ctimeMs?: number | undefined;
  /** The hash of the content. Undefined until the file has been hashed. */
  readonly sha256?: string | undefined;
  /** The hash of a few blocks, which stands in where a file is too large to hash. Small files have none. */
  readonly samples?: string | undefined;
}

export interface FileVersion extends FileStamp {
  /** The first revision accepted with this version. Undefined if the version is kept only for its hash. */
  readonly from?: number | undefined;
  /** For a folder, the relative paths of its files. */
  readonly names?: readonly string[] | undefined;
}

/** The state of a file that does not exist. */
export const absentFile: FileStamp = { bytes: -1, mtimeMs: 0 };

/** Stands for a version that was not recorded, and never matches a real file. */
export const unknownFile: FileStamp = { bytes: -2, mtimeMs: 0, sha256: "unknown" };

export const isAbsent = ({ bytes }: FileStamp): boolean => bytes === absentFile.bytes;

export const hasSameSizeAndTime = (a: FileStamp, b: FileStamp | undefined): boolean =>
  a.bytes === b?.bytes && a.mtimeMs === b.mtimeMs;

/** Whether a file has certainly not been written, replaced or moved since `before`. */
export const isUntouched = (before: FileStamp, current: FileStamp | undefined): boolean =>
  hasSameSizeAndTime(before, current) &&
  (before.ctimeMs === undefined || before.ctimeMs === current?.ctimeMs) &&
  (before.ino === undefined || current?.ino === undefined || before.ino === current.ino);

/** Whether at most the ctime differs, as after `chmod`, `chown` or `ln`, but also after `cp -p` onto the file. */
export const isSameButForCtime = (before: FileStamp, current: FileStamp): boolean =>
  isUntouched({ ...before, ctimeMs: undefined }, current);

export const hasHash = ({ sha256, samples }: FileStamp): boolean =>
  (sha256 ?? samples) !== undefined;

export const withHashesOf = ({ sha256, samples }: FileStamp, stamp: FileStamp): FileStamp => ({
  ...stamp,
  ...(sha256 && { sha256 }),
  ...(samples && { samples }),
});

/**
 * Compares two versions by the best evidence that both have:
 *
 * | They have      | Other ctime | Other mtime or inode |
 * | -------------- | ----------- | -------------------- |
 * | equal hashes   | same        | same                 |
 * | equal samples  | same        | unsure               |
 * | neither        | unsure      | other                |
 */
export function compareVersions(
  before: FileVersion,
  current: FileVersion,
): "same" | "unsure" | "other" {
  if (before.names && current.names)
    return before.names.join("\0") === current.names.join("\0") ? "same" : "other";
  if (before.sha256 && current.sha256) return before.sha256 === current.sha256 ? "same" : "other";
  if (before.samples && current.samples) {
    if (before.bytes !== current.bytes || before.samples !== current.samples) return "other";
    return isSameButForCtime(before, current) ? "same" : "unsure";
  }
  if (isUntouched(before, current)) return "same";
  return isSameButForCtime(before, current) ? "unsure" : "other";
}

export const hasSameContent = (before: FileVersion, current: FileVersion): boolean =>
  compareVersions(before, current) === "same";

export type FileEntries = readonly (readonly [path: string, versions: readonly FileVersion[]])[];

/** The known versions of each file. `FileRecord` loads it from `files.json`, and saves its `entries`. */
export class FileTable {
  /** True if the table has unsaved changes. */
  isChanged = false;
  /** Set once every hash that a result needs has been looked up. Until then, all are stored. */
  knowsUses = false;
  readonly #versions: Map<string, FileVersion[]>;
  /**
   * The hashed versions that were looked up. Other hashes match no result or current file, and need not be
   * stored.
   */
  readonly #inUse = new Set<FileVersion>();

  constructor(entries: FileEntries = []) {
    this.#versions = new Map(entries.map(([path, versions]) => [path, [...versions]]));
  }

  /**
   * Returns the version that a revision's calls started from, or the earliest known version if the file was
   * first watched in a later revision.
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

  /** Records a version as current from revision `from` onwards. */
  accept(path: string, version: FileVersion, from: number): void {
    const otherVersions = (this.#versions.get(path) ?? []).filter((one) => one.from !== from);
    this.#versions.set(path, [...otherVersions, { ...version, from }]);
    this.isChanged = true;
  }

  /** Adds the hashes to a stamp, if a known version has the same stamp. */
  withHash(path: string, stamp: FileStamp): FileStamp {
    if (stamp.sha256 !== undefined) return stamp;
    const hashedVersion = this.#versions
      .get(path)
      ?.find((one) => hasHash(one) && isUntouched(one, stamp));
    if (hashedVersion === undefined) return stamp;
    this.#inUse.add(hashedVersion);
    if (hashedVersion.ctimeMs !== undefined) return hashedVersion;
    const hashed = withHashesOf(hashedVersion, stamp);
    this.learn(path, hashed);
    return hashed;
  }

  /** Whether a hashed version has the same size, so that only hashing can show whether the file has changed. */
  mayHaveContentOf(path: string, { bytes }: FileStamp): boolean {
    return this.#versions.get(path)?.some((one) => hasHash(one) && one.bytes === bytes) === true;
  }

  /** Whether a version that was hashed whole has the same samples, so that only the whole file can tell them apart. */
  hasLookalike(path: string, { bytes, samples }: FileStamp): boolean {
    const isAlike = (one: FileStamp) =>
      one.sha256 && one.bytes === bytes && one.samples === samples;
    return samples !== undefined && this.#versions.get(path)?.some(isAlike) === true;
  }

  /** Records a hash that is stored elsewhere, unless it is known. */
  adopt(path: string, { from: _, ...stamp }: FileVersion): void {
    if (stamp.sha256 && !this.withHash(path, { ...stamp, sha256: undefined }).sha256)
      this.learn(path, stamp);
  }

  /** Records the hash of a version. */
  learn(path: string, stamp: FileStamp): void {
    const oldVersions = this.#versions.get(path) ?? [];
    const versions = oldVersions.map((one) =>
      isUntouched(one, stamp) ? { ...one, ...stamp } : one,
    );
    if (!oldVersions.some((one) => isUntouched(one, stamp))) versions.push(stamp);
    for (const candidate of versions) if (isUntouched(candidate, stamp)) this.#inUse.add(candidate);
    this.#versions.set(path, versions);
    this.isChanged = true;
  }

  /** Returns the entries to store: accepted versions, and hashes that are still in use. */
  entries(): FileEntries {
    const isKept = (candidate: FileVersion) =>
      !this.knowsUses || candidate.from !== undefined || this.#inUse.has(candidate);
    return [...this.#versions]
      .map(([path, versions]) => [path, versions.filter(isKept)] as const)
      .filter(([, versions]) => versions.length > 0);
  }
}
