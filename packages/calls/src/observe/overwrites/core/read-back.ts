// Decides whether a call has read back its own content, or what another call has put in its place.
//
// A process that is about to empty, replace or remove a file appends a note with the file's content to that
// path's log, which all workers share. Each call records marks: how long the log was when it wrote or read the
// file. So the notes between a call's write and its read are those of other calls, and the first of them has
// the content that the call had written. No clock is compared.
//
//   call 1 writes "a"   mark: write at 0
//   call 2 writes "b"   note 0: "a" is destroyed
//   call 1 reads "b"    mark: read at 1, of "b"   ->  note 0 is in between, and "a" is not "b"

/** A file's size in the upper 32 bits, and a hash of its bytes in the lower. */
export type Content = bigint;

export interface FileIdentity {
  readonly device: number;
  readonly inode: number;
}

export interface Note extends FileIdentity {
  /** A hash of the host's name. */
  readonly host: number;
  readonly content: Content;
}

export interface Mark extends FileIdentity {
  readonly action: "write" | "read" | "destroy";
  /** Without links. Empty for `destroy`. */
  readonly path: string;
  /** The name of the path's log, and how many notes that had. */
  readonly key: string;
  readonly position: number;
  /** What was read. */
  readonly content: Content;
  /** The position at which a write began. If that is earlier, the note before `position` is its own. */
  readonly began: number;
}

export interface ReadBack {
  readonly write: Mark;
  readonly read: Mark;
}

/** Pairs each read with the call's last write before it. Marks of several processes may come in any order. */
export function readBacks(marks: readonly Mark[]): ReadBack[] {
  const lastChanges = new Map<string, Mark>();
  const pairs: ReadBack[] = [];
  for (const mark of [...marks].sort((a, b) => a.position - b.position)) {
    const write = lastChanges.get(mark.key);
    if (mark.action !== "read") lastChanges.set(mark.key, mark);
    else if (write?.action === "write") pairs.push({ write, read: mark });
  }
  return pairs;
}

/** Names a write among all calls of a session. */
export const writeName = ({ key, position }: Pick<Mark, "key" | "position">): string =>
  `${key}:${position}`;

export interface Overwrite {
  /**
   * The writes of other calls that this call may have damaged in turn, because it was still writing when they
   * opened the file. They cannot notice that themselves.
   */
  readonly damaged: readonly string[];
  /** Whether the calls used the file in the same moment. The order of its log then proves nothing. */
  readonly isRace: boolean;
}

/**
 * Returns undefined if the call has read what it wrote.
 *
 * @param notes - those from the beginning of the write up to the read
 * @param place - this host, and whether the file is on a disk of its own
 */
export function findOverwrite(
  { write, read }: ReadBack,
  notes: readonly Note[],
  place: { readonly host: number; readonly isLocal: boolean },
): Overwrite | undefined {
  // One path can name several files, as /tmp does on two nodes, or in two jobs with a private /tmp.
  const isOfFile = ({ host, device, inode }: Note) =>
    host === place.host ? device === write.device && inode === write.inode : !place.isLocal;
  const hasOwnNote = write.began < write.position;
  const others = notes
    .map((note, at) => ({ ...note, key: write.key, position: write.began + at + 1 }))
    .filter((note) => isOfFile(note) && !(hasOwnNote && note.position === write.position));
  const isCrossed = others.some(
    ({ position, content }) => position < write.position && content !== read.content,
  );
  const own = others.find(({ position }) => position > write.position)?.content ?? read.content;
  if (own === read.content && !isCrossed) return undefined;
  const [ownBytes, readBytes] = [own >> 32n, read.content >> 32n];
  const isRace = isCrossed || ownBytes === 0n || readBytes === 0n;
  return { isRace, damaged: isRace || ownBytes < readBytes ? others.map(writeName) : [] };
}
