// The logs of a packed run: each piece that a call prints is a record in a pack of its thread. They have
// packs of their own, so that finding results does not take longer for calls that print much.
import { crc32 } from "node:zlib";
import { addTo } from "@acme/runtime/values";
import type { StorePlace } from "../files/result-files.js";
import type { PackRecord } from "./pack-format.js";
import { dataOf, scanPack } from "./pack-reader.js";
import { type NewRecord, type PackFolder, threadWriter } from "./pack-writer.js";

/** Where the calls of one revision print to. */
export interface LogPacks extends PackFolder {
  readonly revision: number;
}

/** Undefined unless the results are packed. @param folder - of the logs */
export function logPacksOf(place: StorePlace, folder: string): LogPacks | undefined {
  const { kind, name, origin, revision = 0 } = place;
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

/** It is in the file when this returns, but not synced. @throws Hdf5Error */
export function appendLog(packs: LogPacks, id: number, data: Uint8Array): void {
  threadWriter(packs).append([logRecord(id, packs.revision, data)]);
}

/** Lets other hosts see what this thread has appended. */
export const closeLog = (packs: LogPacks): void => threadWriter(packs).close();

/** Precedes what a call prints when it is made again with attempt 1, as by a resume or an update. */
export const restartHeading = "--- started again ---\n";

/** Precedes what a call prints in a retry. */
export const attemptHeading = (attempt: number): string => `--- attempt ${attempt} ---\n`;

/** Of a record that replaces all earlier ones of its call, which a crash during tidying may leave behind. */
const wholeLogNotes = JSON.stringify({ whole: true });

function isAttemptHeading(data: Buffer): boolean {
  const text = data.toString();
  return text === attemptHeading(Number(/\d+/.exec(text)?.[0]));
}

export class PackedLogs {
  readonly #folder: string;
  readonly #byCall = new Map<number, PackRecord[]>();

  private constructor(folder: string) {
    this.#folder = folder;
  }

  static async read(place: PackFolder, packs: readonly string[]): Promise<PackedLogs> {
    const logs = new PackedLogs(place.folder);
    const take = (record: PackRecord) => addTo(logs.#byCall, record.id, record);
    for (const pack of packs) await scanPack(place, pack, take);
    return logs;
  }

  #piecesOf(id: number): PackRecord[] {
    const all = this.#byCall.get(id) ?? [];
    all.sort((a, b) => a.revision - b.revision || a.timeMs - b.timeMs);
    const whole = all.findLastIndex(({ notesBytes }) => notesBytes > 0);
    return all.slice(Math.max(0, whole));
  }

  #join(records: readonly PackRecord[]): Buffer {
    const pieces = records.flatMap((record, at) => {
      const data = Buffer.concat(
        Array.from(dataOf(this.#folder, record), (one) => Buffer.from(one)),
      );
      if (crc32(data) !== record.crc32) return Buffer.from("[this part of the log is damaged]\n");
      // Writers cannot see earlier output, but one attempt prints into one pack.
      const isRestart = at > 0 && records[at - 1]?.pack !== record.pack && !isAttemptHeading(data);
      return isRestart ? [Buffer.from(restartHeading), data] : data;
    });
    return Buffer.concat(pieces);
  }

  /** What a call has printed in all its attempts. */
  textOf(id: number): string {
    return this.#join(this.#piecesOf(id)).toString();
  }

  /** One record with all that a call has printed from a revision on; undefined if that is nothing. */
  merged(id: number, sinceRevision: number): NewRecord | undefined {
    const pieces = this.#piecesOf(id).filter(({ revision }) => revision >= sinceRevision);
    const last = pieces.at(-1);
    if (last === undefined) return undefined;
    const record = logRecord(id, last.revision, this.#join(pieces));
    return { ...record, timeMs: last.timeMs + 1, notes: wholeLogNotes };
  }
}
