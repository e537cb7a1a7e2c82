// Writes and reads the logs of a packed run, in which many calls share a file (a pack). Each chunk of a
// call's output is one record. Logs and results use separate packs, so that verbose calls do not slow down
// the search for results.
//
// Workers write with `appendLog` and `closeLog`. `PackedLogs` reads.
import { crc32 } from "node:zlib";
import type { StorePlace } from "../files/result-files.js";
import type { PackRecord } from "./pack-format.js";
import { isAnyGone, readRecordData, type ScannedPacks, scanPacks } from "./pack-reader.js";
import { type NewRecord, type PackFolder, threadWriter } from "./pack-writer.js";

/** The destination for the logs of one revision's calls. */
export interface LogPacks extends PackFolder {
  readonly revision: number;
}

/** Returns the log destination in `folder`, or undefined unless the run is packed. */
export function getLogPacks(location: StorePlace, folder: string): LogPacks | undefined {
  const { kind, name, origin, revision = 0 } = location;
  return kind === "packed" ? { folder, name, runId: origin.runId, revision } : undefined;
}

const logRecord = (id: number, revision: number, data: Uint8Array): NewRecord => ({
  id,
  revision,
  timeMs: Date.now(),
  bytes: data.length,
  crc32: crc32(data),
  notes: "",
  data: [data],
});

/**
 * Appends output synchronously, without syncing it to disk.
 *
 * @throws Hdf5Error
 */
export function appendLog(packs: LogPacks, id: number, data: Uint8Array): void {
  threadWriter(packs).append([logRecord(id, packs.revision, data)]);
}

/** Lets other hosts see what this thread has appended. */
export const closeLog = (packs: LogPacks): void => threadWriter(packs).close();

/** Precedes a call's output when it starts again at attempt 1, as after a resume or an update. */
export const restartHeading = "--- started again ---\n";

/** Precedes what a call prints in a retry. */
export const attemptHeading = (attempt: number): string => `--- attempt ${attempt} ---\n`;

/** Marks a record that supersedes all earlier ones of its call, in case they are left behind. */
const mergedLogNotes = JSON.stringify({ whole: true });

function isAttemptHeading(data: Buffer): boolean {
  const text = data.toString();
  return (
    /^--- start \d+ ---\n$/.test(text) || text === attemptHeading(Number(/\d+/.exec(text)?.[0]))
  );
}

/** An index of log records by call number. `read` scans the packs once, and the text is read on demand. */
export class PackedLogs {
  readonly location: PackFolder;
  readonly scanned: ScannedPacks;

  private constructor(location: PackFolder, scanned: ScannedPacks) {
    this.location = location;
    this.scanned = scanned;
  }

  static async read(location: PackFolder): Promise<PackedLogs> {
    return new PackedLogs(location, await scanPacks(location));
  }

  /** Whether a call's records have left the packs in which they were found. */
  hasMoved(id: number): boolean {
    return isAnyGone(this.location.folder, this.recordsOf(id));
  }

  /** Returns the records that make up a call's log, the oldest first. */
  recordsOf(id: number): PackRecord[] {
    const callRecords = this.scanned.byCall.get(id) ?? [];
    callRecords.sort((a, b) => a.revision - b.revision || a.timeMs - b.timeMs);
    // Only merged records have notes.
    const lastMergedIndex = callRecords.findLastIndex(({ notesBytes }) => notesBytes > 0);
    return callRecords.slice(Math.max(0, lastMergedIndex));
  }

  #join(records: readonly PackRecord[]): Buffer {
    const pieces = records.flatMap((record, at) => {
      const data = Buffer.concat(
        Array.from(readRecordData(this.location.folder, record), (one) => Buffer.from(one)),
      );
      if (crc32(data) !== record.crc32) return Buffer.from("[this part of the log is damaged]\n");
      // Detect restarts while reading, since writers cannot see earlier output. Each attempt writes to one
      // pack, so a change of pack without a retry heading means that the call was restarted.
      const isRestart = at > 0 && records[at - 1]?.pack !== record.pack && !isAttemptHeading(data);
      return isRestart ? [Buffer.from(restartHeading), data] : data;
    });
    return Buffer.concat(pieces);
  }

  /** Returns a call's output from all its attempts. */
  readText(id: number): string {
    return this.#join(this.recordsOf(id)).toString();
  }

  /** Merges records of one call into one, which supersedes them and all earlier ones. */
  merge(pieces: readonly PackRecord[]): NewRecord | undefined {
    const last = pieces.at(-1);
    if (last === undefined) return undefined;
    const record = logRecord(last.id, last.revision, this.#join(pieces));
    return { ...record, timeMs: last.timeMs + 1, notes: mergedLogNotes };
  }
}
