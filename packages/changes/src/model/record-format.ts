// The format in which all recorders write what a call has used. `parseRecords` parses such a text. The header of
// `calls/native/observe.c` describes it.

export type FileStats = Readonly<Record<"size" | "mtimeMs" | "ino" | "ctimeMs" | "dev", number>>;

type RecordKind =
  | "R" // read
  | "U" // opened to read and write
  | "X" // executed
  | "C" // loaded as code
  | "B" // started as the image of a container
  | "T" // tested and found
  | "L" // listed
  | "S" // asked for its size
  | "Y" // asked for its age
  | "Z" // measured by a tree walk
  | "W" // created, truncated or opened only to write
  | "A" // opened to append
  | "D" // removed
  | "M" // renamed from `otherPath`
  | "F" // created as a folder
  | "N" // not found
  | "P" // expanded as a glob pattern
  | "Q" // listed by Python, not for a glob
  | "K" // read as a link
  | "J" // resolved to `otherPath`
  | "V" // an environment variable that was read
  | "I" // used as installed software
  | "O" // a part of another run that was read
  | "E" // Docker or Podman, with a word that may be its image, and its store, as the lines of `otherPath`
  | "H" // a mark in an overwrite log
  | "G"; // a gap: something that is not fully observed

export interface FileRecord {
  readonly kind: RecordKind;
  /** The version of a file or folder that the call has looked at. */
  readonly stats?: FileStats | undefined;
  /** For the kind G, why the program is not observed. */
  readonly reason?: string;
  readonly path: string;
  readonly otherPath: string;
}

export const gapRecord = (reason: string, program = ""): string => `G ${reason}\0${program}\0\0`;

/** Skips what is not a whole record, as after a write to a full disk, and the gaps of containers that were entered. */
export function* parseRecords(text: string): Generator<FileRecord> {
  const recordPattern =
    /(?:([RUXCBTLSYZH])((?: \d+){7})|([WADMFNPQKJVIOE])|G ([a-z]+))\0([^\0]*)\0([^\0]*)\0/g;
  let observedIds: Set<string> | undefined;
  for (const [
    ,
    readKind,
    version,
    otherKind,
    reason = "",
    path = "",
    otherPath = "",
  ] of text.matchAll(recordPattern)) {
    if (reason === "entered") continue;
    if (reason === "container") {
      observedIds ??= new Set(text.match(/(?<=G entered\0\0)[^\0]+/g));
      if (observedIds.has(otherPath)) continue;
    }
    const kind = (readKind ?? otherKind ?? "G") as FileRecord["kind"];
    yield {
      kind,
      stats: version === undefined ? undefined : parseStats(version),
      reason,
      path,
      otherPath,
    };
  }
}

function parseStats(version: string): FileStats {
  const [, size, modifiedS, modifiedNs, ino, changedS, changedNs, dev] = version.split(" ");
  // Round exactly as Node does. Seconds before 1970 are written as unsigned numbers.
  const toMs = (seconds = "", nanoseconds = "") =>
    Number(seconds.length < 19 ? seconds : BigInt.asIntN(64, BigInt(seconds))) * 1_000 +
    Number(nanoseconds) / 1e6;
  return {
    size: Number(size),
    mtimeMs: toMs(modifiedS, modifiedNs),
    ino: Number(ino),
    ctimeMs: toMs(changedS, changedNs),
    dev: Number(dev),
  };
}
