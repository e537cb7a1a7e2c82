// With `checkpoints`, a call is started anew in each job, and each start leaves a record. `StartFile` writes the
// record of the running start, and `readStarts` reads those of a call. Workers write them, because a coordinator
// often ends together with the job.
//
// The n-th start of a call creates the file `<call>.<n>`, which only one can do. Its first line is the time at
// which the start was last alive. Each further line has fields of its record as JSON.
import { closeSync, fdatasyncSync, openSync, writeSync } from "node:fs";
import { join } from "node:path";
import { Worker } from "node:worker_threads";
import {
  cleanUpSync,
  existsNow,
  makeSubfolder,
  namesInSync,
  readTextNow,
  systemErrorCode,
} from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { startLimits } from "../limits.js";
import { openSeries, type StartRecord, totalMs } from "./core/start-rules.js";

/** @param records - the folder of a run's records */
export const startsFolder = (records: string): string => join(records, ".starts");

const startPath = (folder: string, id: number, number: number): string =>
  join(folder, `${id}.${number}`);

/** Returns all starts of a call, in order. */
export function readStarts(folder: string, id: number): StartRecord[] {
  const starts: StartRecord[] = [];
  while (true) {
    const text = readTextNow(startPath(folder, id, starts.length + 1));
    if (text === undefined) return starts;
    starts.push(parseStart(text));
  }
}

/** The file may still be empty, or end in part of a line. */
function parseStart(text: string): StartRecord {
  const [alive, ...lines] = text.split("\n");
  const parts = lines.map((line): Partial<StartRecord> => orElse(() => JSON.parse(line), {}));
  const aliveMs = Number(alive) || 0;
  const blank = { revision: -1, startMs: aliveMs, host: "", pid: 0, found: "" };
  const written = parts.flatMap((part) => part.written ?? []);
  return Object.assign(blank, ...parts, { aliveMs, written });
}

/** Returns the names of the starts that followed another one. Their number only grows. */
export const laterStarts = (folder: string): string[] =>
  orElse(() => namesInSync(folder), []).filter((name) => /^\d+\.(?!1$)\d+$/.test(name));

/** The starts of a call that has needed several. */
export interface CallStarts {
  readonly taskId: number;
  readonly starts: number;
  readonly ms: number;
}

/** Describes the latest series of the calls that the given starts belong to, unless it has only one start. */
export function continuedCalls(folder: string, names = laterStarts(folder)): CallStarts[] {
  const ids = [...new Set(names.map((name) => Number.parseInt(name, 10)))].sort((a, b) => a - b);
  return ids.flatMap((taskId) => {
    const earlier = readStarts(folder, taskId);
    const last = earlier.pop();
    if (last === undefined) return [];
    // The record of a refusal ends its series, but the call did not run.
    const series = [...openSeries(earlier, last.revision), ...(last.found === "" ? [] : [last])];
    return series.length > 1 ? { taskId, starts: series.length, ms: totalMs(series) } : [];
  });
}

/** Keeps the file's first line current. It has its own thread, because a JavaScript call may block for hours. */
const heartbeatProgram = `
const { fdatasyncSync, writeSync } = require("node:fs");
const { descriptor, beatMs } = require("node:worker_threads").workerData;
setInterval(() => {
  try {
    writeSync(descriptor, String(Date.now()), 0);
    fdatasyncSync(descriptor);
  } catch {}
}, beatMs);`;

/** The file of a start that runs in this thread. */
export class StartFile {
  readonly #path: string;
  readonly #nextPath: string;
  readonly #descriptor: number;
  readonly #heartbeat: Worker;
  #bytes = 0;

  /**
   * Returns undefined if another start has taken this number.
   *
   * @throws errors of the file system
   */
  static create(folder: string, id: number, number: number): StartFile | undefined {
    makeSubfolder(folder);
    try {
      return new StartFile(startPath(folder, id, number), startPath(folder, id, number + 1));
    } catch (error) {
      if (systemErrorCode(error) === "EEXIST") return undefined;
      throw error;
    }
  }

  private constructor(path: string, nextPath: string) {
    this.#path = path;
    this.#nextPath = nextPath;
    this.#descriptor = openSync(path, "wx");
    this.#bytes = writeSync(this.#descriptor, `${Date.now()}\n`);
    const workerData = { descriptor: this.#descriptor, beatMs: startLimits.beatMs };
    this.#heartbeat = new Worker(heartbeatProgram, { eval: true, workerData, execArgv: [] });
  }

  /** Whether another start has taken this one for lost. */
  get isSuperseded(): boolean {
    return existsNow(this.#nextPath);
  }

  /** Sets fields of the record. `written` adds to the earlier paths. */
  add(fields: Partial<StartRecord>): void {
    this.#bytes += writeSync(this.#descriptor, `${JSON.stringify(fields)}\n`, this.#bytes);
    fdatasyncSync(this.#descriptor);
  }

  /** @param end - if omitted, the start leaves no record */
  async close(end?: StartRecord["end"]): Promise<void> {
    await this.#heartbeat.terminate();
    // After an error here, the next start takes this one for killed.
    orElse(() => {
      writeSync(this.#descriptor, String(Date.now()), 0);
      if (end !== undefined) this.add({ end });
    }, undefined);
    orElse(() => closeSync(this.#descriptor), undefined);
    if (end === undefined) cleanUpSync(this.#path);
  }
}
