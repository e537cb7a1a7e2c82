// A call can read parts of another run: a result, the table, the count or a log (see `run-reads.ts`).
// This file fingerprints those parts, so that a later change outdates the call. `RunParts` records the
// fingerprints while the call reads, and `currentRunParts` computes them again for a plan to compare.
import { createHash, hash } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Dependency } from "@acme/changes";
import { noRun, parseRead, type RunPart, readName, rerunLimits, withoutMark } from "@acme/changes";
import { getOrInsert } from "@acme/runtime/values";
import { objectFiles } from "../container/object-files.js";
import { NoRunError } from "../errors.js";
import { readPart, readStart } from "../files/frame-files.js";
import { activeReadListener } from "../files/read-listener.js";
import { findRun, type WhichRun } from "../records/find-run.js";
import type { StoredRun } from "../records/run-file.js";
import { givenFolder } from "../records/run-paths.js";
import { type CallState, RunState, type StoredResult } from "../state/run-state.js";
import { detailColumns } from "./call-columns.js";
import { logReader } from "./call-logs.js";
import { openTable } from "./open-table.js";
import { pythonRowFormat } from "./results-table.js";
import { arrayShapes, positionOf, readCallArrays } from "./stored-calls.js";
import type { TableRows } from "./table-rows.js";

/** The fingerprint of a result that cannot be read. */
const noResult = "none";
const runExists = "found";

const shortened = (hexHash: string): string => hexHash.slice(0, rerunLimits.resultHashChars);
const hashJson = (value: unknown): string => shortened(hash("sha256", JSON.stringify(value)));

/** Like `findRun`, for a reader that a call may use. */
export async function findRunToRead(folder: string, which: WhichRun = {}): Promise<StoredRun> {
  try {
    const storedRun = await findRun(folder, which);
    activeReadListener()?.note(readName({ ...storedRun.paths, part: "run" }), runExists);
    return storedRun;
  } catch (error) {
    const read = { name: which.name ?? "", part: "run" } as const;
    if (error instanceof NoRunError)
      activeReadListener()?.note(readName({ ...read, folder: givenFolder(folder) }), noRun);
    throw error;
  }
}

export class RunParts {
  readonly #state: RunState;
  #table: TableRows | undefined;
  /** A call may ask for one part many times. */
  readonly #fingerprints = new Map<RunPart, Promise<string>>();

  constructor(state: RunState, table?: TableRows) {
    this.#state = state;
    this.#table = table;
  }

  /** Notes a part before it is read, so that a change in between outdates the call. */
  async note(part: RunPart): Promise<void> {
    const listener = activeReadListener();
    listener?.note(
      this.#nameOf(part),
      await getOrInsert(this.#fingerprints, part, () => this.fingerprint(part)),
    );
  }

  /** Like `note`, for getters. Returns the value. */
  noted<T>(part: "count" | "columns", value: T): T {
    activeReadListener()?.note(this.#nameOf(part), this.#outlineFingerprint(part));
    return value;
  }

  #nameOf(part: RunPart): string {
    return readName({ ...this.#state.storedRun.paths, part });
  }

  /** @param known - earlier fingerprints of this part */
  async fingerprint(part: RunPart, known: Iterable<string> = []): Promise<string> {
    const [kind, number] = part.split(" ");
    if (part === "run") return runExists;
    if (part === "table" || part === "columns")
      this.#table ??= (await openTable(this.#state)).table;
    if (part === "count" || part === "columns") return this.#outlineFingerprint(part);
    if (part === "table") return hashTable(this.#table as TableRows);
    if (part === "status") {
      const calls = await this.#state.calls();
      return hashJson(calls.map(({ result, failure }) => result !== undefined || failure?.error));
    }
    const at = kind === "position" ? Number(number) : positionOf(this.#state, Number(number));
    if (at === undefined || !Number.isInteger(at) || at < 0 || at >= this.#state.count)
      return noResult;
    if (kind === "log") return hashJson(await logReader(this.#state.storedRun)(Number(number)));
    return this.#resultFingerprint(at, known);
  }

  #outlineFingerprint(part: "count" | "columns"): string {
    const { inputColumns, resultColumns } = this.#table ?? {};
    return part === "count" ? `${this.#state.count}` : hashJson([inputColumns, resultColumns]);
  }

  async #resultFingerprint(at: number, known: Iterable<string>): Promise<string> {
    const [call] = await this.#state.callsAt([at]);
    if (call?.result === undefined) return noResult;
    const { revision, endedMs, written } = call.result;
    const mark = hashJson([this.#state.storedRun.run.runId, revision, endedMs, written.crc32]);
    const same = [...known].find((one) => one === `${withoutMark(one)} ${mark}`);
    // The reader reports a damaged file itself.
    return (
      same ??
      hashValue(this.#state, call).then(
        (one) => `${one} ${mark}`,
        () => noResult,
      )
    );
  }
}

/** A result's HDF5 file also says which code made it, so only its arrays are hashed. */
async function hashValue(state: RunState, call: CallState): Promise<string> {
  const { written, folder } = call.result as StoredResult;
  const content = createHash("sha256").update(JSON.stringify([written.names, written.types]));
  if (written.form) content.update(JSON.stringify(written.form));
  const addBytes = ({ buffer, byteOffset, byteLength }: ArrayBufferView) => {
    content.update(` ${byteLength} `);
    // One update takes less than 2 GiB.
    for (let at = 0; at < byteLength; at += rerunLimits.hashedFileBytes) {
      const length = Math.min(rerunLimits.hashedFileBytes, byteLength - at);
      content.update(new Uint8Array(buffer, byteOffset + at, length));
    }
  };
  for (const name of arrayShapes(written).keys()) {
    for (const { data, shape, dtype } of (await readCallArrays(state, call, [name])).values()) {
      const isText = !ArrayBuffer.isView(data);
      content.update(JSON.stringify([name, shape, isText ? data : dtype]));
      if (!isText) addBytes(data);
    }
  }
  for (const { path, part, output = "" } of objectFiles(folder, written)) {
    const start = readStart(path, part);
    content.update(output);
    addBytes(readPart(start, { at: 0, length: start.size }));
  }
  return shortened(content.digest("hex"));
}

/** Leaves out the columns from `seconds` on, which may differ when a call is repeated, except its warnings. */
async function hashTable(table: TableRows): Promise<string> {
  const { columns } = table;
  const hashedCount = columns.indexOf("seconds");
  const content = createHash("sha256").update(
    JSON.stringify(columns.slice(0, -detailColumns.length)),
  );
  const textOf = pythonRowFormat(columns);
  for await (const batch of table.read({ isExact: true })) {
    for (const cells of batch) {
      const warnings = cells.at(-1) as string | null;
      content.update(`${textOf(cells.slice(0, hashedCount))}\n${warnings ?? ""}`);
    }
  }
  return shortened(content.digest("hex"));
}

/** Returns today's fingerprint of each part of another run that these entries name. */
export async function currentRunParts(entries: Iterable<Dependency>): Promise<Map<string, string>> {
  const known = new Map<string, Set<string>>();
  for (const [kind, name, state] of entries)
    if (kind === "result") getOrInsert(known, name, () => new Set()).add(state);
  const runs = new Map<string, Promise<RunParts | undefined>>();
  const fingerprints = new Map<string, string>();
  for (const [text, earlier] of known) {
    const { folder, name, part } = parseRead(text);
    const parts = await getOrInsert(runs, `${folder}/${name}`, () => openParts(folder, name));
    fingerprints.set(text, (await parts?.fingerprint(part, earlier)) ?? noRun);
    if (fingerprints.size % rerunLimits.filesPerTurn === 0) await nextTurn();
  }
  return fingerprints;
}

/** A run that is damaged or unreadable is as good as gone. */
const openParts = (folder: string, name: string): Promise<RunParts | undefined> =>
  findRun(folder, { name: name || undefined })
    .then(async (storedRun) => new RunParts(await RunState.load(storedRun)))
    .catch(() => undefined);
