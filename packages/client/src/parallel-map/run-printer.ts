// A run and the people in front of it: what it prints while it goes on and writes into its log
// file, and Ctrl-C. Everything goes to standard error; the program's own output stays its own.
import { appendFile, stat } from "node:fs/promises";
import { join, resolve } from "node:path";
import { formatStamp } from "@acme/config";
import { dashboardLines } from "@acme/credentials/dashboard-link";
import { isUnderNohup, standardError } from "@acme/runtime";
import { ArgumentError } from "../errors.js";
import { mapLimits } from "../limits.js";
import type { Session } from "../shell/session.js";
import type { RunFolder } from "./folder/run-folder.js";
import type { Inputs } from "./inputs.js";
import { type FailedRun, failureText, type MapReport, type Reader } from "./run-report.js";

/** How a run begins. */
interface RunStart {
  /** In words. */
  readonly where: string;
  readonly cluster?: Pick<Session, "address" | "dashboard"> | undefined;
  /** What is odd about what was asked for. */
  readonly notes: readonly string[];
  /** Results of earlier runs. */
  readonly known: number;
}

export class RunPrinter {
  readonly #name: string;
  readonly #report: MapReport;
  readonly #prints: boolean;
  /** false: only what is odd; true: also what calls write. */
  readonly #verbose: boolean | undefined;
  /** Gets everything that is said, printed or not. */
  log: LogFile | undefined;
  #bar: ProgressBar | undefined;

  /** @param how - `prints` false: it prints nothing but what a signal asks for */
  constructor(
    name: string,
    report: MapReport,
    how: { readonly prints: boolean; readonly verbose?: boolean | undefined },
  ) {
    this.#name = name;
    this.#report = report;
    this.#prints = how.prints;
    this.#verbose = how.verbose;
  }

  say(text: string, level: LogLevel = "INFO"): void {
    this.log?.line(level, text);
    const isQuiet = this.#verbose === false && level !== "WARNING" && level !== "ERROR";
    if (!this.#prints || isQuiet) return;
    this.#bar?.clear();
    tell(text);
  }

  /** The same estimate, with a word before and after it; undefined if calls cannot be tried here. */
  estimated(estimateMemory: () => Promise<number>): () => Promise<number | undefined> {
    return async () => {
      this.say("making a few calls here, to know how much memory they take");
      try {
        const bytes = await estimateMemory();
        this.say(`a call takes up to ${Math.ceil(bytes / 1e6)} MB, its worker included`);
        return bytes;
      } catch (error) {
        // What it needs may be on the nodes only.
        const [why] = (error instanceof Error ? error.message : String(error)).split("\n");
        this.say(`calls cannot be tried here (${why})`, "WARNING");
        return undefined;
      }
    };
  }

  /** What one call wrote. */
  callLog(index: number, text: string): void {
    this.#bar?.clear();
    const lines = text.trimEnd().split("\n");
    standardError.write(lines.map((line) => `[${this.#name} ${index}] ${line}\n`).join(""));
  }

  /** The run has ended with an error, which whoever began it gets. */
  thrown(error: unknown): void {
    this.log?.line(
      "ERROR",
      error instanceof Error ? (error.stack ?? error.message) : String(error),
    );
  }

  begin({ count, description }: Inputs, { where, cluster, notes, known }: RunStart): void {
    const calls = Number.isFinite(count) ? `${count} calls` : "calls";
    this.say(`${calls} of ${this.#name} on ${where}`);
    if (cluster !== undefined) this.#sayDashboard(cluster);
    // Calls without arguments have none.
    if (description !== "") this.say(description);
    const of = Number.isFinite(count) ? ` of ${count}` : "";
    if (known > 0) this.say(`${known}${of} results are there already, from an earlier run`);
    for (const note of notes) this.say(note, "WARNING");
    if (!this.#prints || this.#verbose === false) return;
    this.#bar = new ProgressBar(count, standardError, undefined, known);
  }

  #sayDashboard({ address, dashboard }: Pick<Session, "address" | "dashboard">): void {
    if (dashboard === null) return;
    for (const line of dashboardLines(dashboard, address, false)) this.log?.line("INFO", line);
    if (!this.#prints || this.#verbose === false) return;
    const isSeen = standardError.isTTY;
    for (const line of dashboardLines(dashboard, address, isSeen)) tell(line);
  }

  update(): void {
    const { done, failed, resumed } = this.#report;
    this.#bar?.update({ done: done + failed, failed, resumed });
  }

  end(): void {
    this.#bar?.end(this.#report.total);
    this.#bar = undefined;
  }

  failures(run: FailedRun): void {
    this.say(failureText(run), "WARNING");
  }

  results(
    { container, paths: { folder, payload }, fallbacks, rows }: RunFolder,
    reader?: Reader,
  ): void {
    const { done, total } = this.#report;
    this.log?.line("ANNOUNCE", `${done} of ${total} calls of ${this.#name} are done`);
    this.say(`results are in ${container ?? folder}`);
    const pickles = fallbacks.filter((file) => file.endsWith(".pickle"));
    const others = fallbacks.filter((file) => !file.endsWith(".pickle"));
    if (others.length > 0) {
      this.say(
        `${others.length} results are no arrays and lie beside the container, as .msgpack, which ` +
          `readSerialized reads: ${firstOf(others)}`,
        "WARNING",
      );
    }
    if (rows !== undefined) this.say(rowsText(rows, reader));
    if (pickles.length === 0) return;
    const example = JSON.stringify(join(payload, pickles[0] as string));
    this.say(
      `${pickles.length} results are objects that only Python knows, and are pickles in ${payload}: ` +
        `${firstOf(pickles)}. Read one in Python with pickle.load(open(${example}, "rb"))`,
      "WARNING",
    );
  }

  interrupted(signalName: string): void {
    this.#bar?.breakLine();
    const how = signalName === "SIGINT" ? "Ctrl-C" : signalName;
    tell(`${how}: cancelling; what is done is kept. A second one leaves at once`);
  }

  /** @param counts - what there is of the run, with what ended while it was cancelled */
  leaving({ done, failed }: Pick<MapReport, "done" | "failed">, howToGoOn: string): void {
    const { total } = this.#report;
    const of = Number.isFinite(total) ? ` of ${total}` : "";
    const failures = failed === 0 ? "" : `, ${failed} failed`;
    tell(`${done}${of} calls of ${this.#name} are done${failures}`);
    if (howToGoOn !== "") tell(howToGoOn);
  }
}

const rowsText = ([rows, length]: readonly [number, number], reader: Reader): string =>
  `a list of ${rows} lists is ${rows} outputs, result_0 to result_${rows - 1}; to store a matrix, return ` +
  `{ data: rows.flat(), shape: [${rows}, ${length}] }, or give ` +
  (reader === "shell"
    ? `--result-shape _,${rows},${length}`
    : `resultShape: [null, ${rows}, ${length}]`);

function firstOf(files: readonly string[]): string {
  const { fallbacksTold } = mapLimits;
  return files.slice(0, fallbacksTold).join(", ") + (files.length > fallbacksTold ? ", …" : "");
}

function tell(text: string): void {
  standardError.write(`acme: ${text}\n`);
}

/** Where it is shown; `standardError` fits. */
export interface ProgressStream {
  readonly isTTY?: boolean | undefined;
  readonly columns?: number | undefined;
  write(text: string): unknown;
}

/** Calls that have ended, and those among them that are not of this run's making. */
interface ProgressCounts {
  /** Failed ones included. */
  readonly done: number;
  readonly failed: number;
  /** Done by an earlier run; they say nothing of how fast this one is. */
  readonly resumed?: number | undefined;
}

interface ProgressState extends ProgressCounts {
  /** Infinity: nobody knows. */
  readonly total: number;
  readonly elapsedMs: number;
}

export class ProgressBar {
  #total: number;
  readonly #stream: ProgressStream;
  readonly #nowMs: () => number;
  readonly #startMs: number;
  readonly #everyMs: number;
  readonly #tick: NodeJS.Timeout;
  #nextMs: number;
  #counts: ProgressCounts;

  /** @param resumed - calls that an earlier run has done */
  constructor(total: number, stream: ProgressStream, nowMs = () => performance.now(), resumed = 0) {
    this.#total = total;
    this.#counts = { done: resumed, failed: 0, resumed };
    this.#stream = stream;
    this.#nowMs = nowMs;
    this.#startMs = nowMs();
    this.#everyMs = stream.isTTY ? mapLimits.barMs : mapLimits.lineMs;
    this.#nextMs = this.#startMs + this.#everyMs;
    // The time goes on although nothing ends; waiting for it keeps no process alive.
    this.#tick = setInterval(() => this.#show(), Math.max(this.#everyMs, 1_000)).unref();
    if (stream.isTTY) this.#show();
  }

  update(counts: ProgressCounts): void {
    this.#counts = counts;
    if (this.#nowMs() >= this.#nextMs) this.#show();
  }

  /** Shows the final state and ends the line. @param total - as is known by now */
  end(total = this.#total): void {
    clearInterval(this.#tick);
    this.#total = total;
    this.#show();
    this.breakLine();
  }

  /** What is written next stands in its place; it comes again below that. */
  clear(): void {
    if (this.#stream.isTTY) this.#stream.write("\r\u001b[K");
  }

  /** What is written next begins a line of its own. */
  breakLine(): void {
    if (this.#stream.isTTY) this.#stream.write("\n");
  }

  #show(): void {
    const nowMs = this.#nowMs();
    this.#nextMs = nowMs + this.#everyMs;
    const elapsedMs = nowMs - this.#startMs;
    const state = { ...this.#counts, total: this.#total, elapsedMs };
    if (!this.#stream.isTTY) {
      this.#stream.write(`acme: ${progressText(state)}\n`);
      return;
    }
    // A terminal that does not tell its width says 0.
    this.#stream.write(`\r${progressBar(state, this.#stream.columns || 80)}\u001b[K`);
  }
}

/**
 * ` 100%|####| 21/21 [01:46<00:00, 5.0it/s]`, as wide as the terminal and never wider: a line that
 * breaks cannot be written over.
 */
export function progressBar(state: ProgressState, columns: number): string {
  // A Ctrl-C shows as two more columns.
  const room = Math.max(columns - 3, 0);
  if (!Number.isFinite(state.total)) return progressText(state).slice(0, room);
  const share = state.total === 0 ? 1 : state.done / state.total;
  const left = `${Math.floor(share * 100)}%|`.padStart(6);
  const right = `| ${progressText(state)}`;
  const width = Math.min(room, mapLimits.barColumnsMax) - left.length - right.length;
  if (width < 0) return narrowText(state).slice(0, room);
  const filled = Math.floor(width * share);
  return left + "#".repeat(filled) + " ".repeat(width - filled) + right;
}

/** `21/21 [01:46<00:00, 5.0it/s]` */
function progressText(state: ProgressState): string {
  const { done, failed, total, elapsedMs } = state;
  const failures = failed === 0 ? "" : `, ${failed} failed`;
  const counts = Number.isFinite(total) ? `${done}/${total}` : `${done}`;
  const perSecond = rate(speed(state));
  return `${counts} [${clock(elapsedMs / 1_000)}<${timeLeft(state)}, ${perSecond}${failures}]`;
}

/** `21/30 <00:03, 2 failed`: what matters most, for terminals with room for nothing else. */
function narrowText(state: ProgressState): string {
  const { done, failed, total } = state;
  return `${done}/${total} <${timeLeft(state)}${failed === 0 ? "" : `, ${failed} failed`}`;
}

/** Calls per second; those of earlier runs do not count. */
function speed({ done, resumed = 0, elapsedMs }: ProgressState): number {
  return elapsedMs > 0 ? ((done - resumed) / elapsedMs) * 1_000 : 0;
}

function timeLeft(state: ProgressState): string {
  const { done, total } = state;
  const perSecond = speed(state);
  if (done === total) return clock(0);
  return perSecond > 0 && Number.isFinite(total) ? clock((total - done) / perSecond) : "?";
}

function rate(perSecond: number): string {
  if (perSecond === 0) return "?it/s";
  if (perSecond < 1) return `${(1 / perSecond).toFixed(1)}s/it`;
  return `${perSecond.toFixed(perSecond < 100 ? 1 : 0)}it/s`;
}

/** `01:46`, and `1:02:03` from an hour on. */
function clock(seconds: number): string {
  const whole = Math.round(seconds);
  const pad = (part: number) => String(part).padStart(2, "0");
  const minutes = `${pad(Math.floor(whole / 60) % 60)}:${pad(whole % 60)}`;
  return whole < 3_600 ? minutes : `${Math.floor(whole / 3_600)}:${minutes}`;
}

export type LogLevel = "DEBUG" | "INFO" | "ANNOUNCE" | "WARNING" | "ERROR";

/** Where the log of a run goes. */
export interface LogPlace {
  /** The option: default is a log beside results in files. */
  readonly logfile: boolean | string | undefined;
  /** Folder of the results; undefined where there is none. */
  readonly folder: string | undefined;
  /** The function's name in file names. */
  readonly name: string;
}

/** To be asked before anything is made. @throws ArgumentError for a path that is a folder */
export async function checkLogfile(logfile: LogPlace["logfile"]): Promise<void> {
  if (typeof logfile !== "string") return;
  const path = resolve(logfile);
  const found = await stat(path).catch(() => undefined);
  if (found?.isDirectory()) throw new ArgumentError(`logfile ${path} is a folder: name a file`);
}

/** The path of the log; undefined if there is to be none. */
export function logPath({ logfile, folder, name }: LogPlace): string | undefined {
  if (typeof logfile === "string") return resolve(logfile);
  if (logfile === false || (logfile === undefined && folder === undefined)) return undefined;
  return join(folder ?? resolve("."), `ACME_${name}_${formatStamp(new Date())}.log`);
}

export class LogFile {
  readonly #path: string;
  #waiting = "";
  #writing: Promise<void> | undefined;
  #isHeld = true;

  constructor(path: string) {
    this.#path = path;
  }

  /** Costs no I/O; lines are written in their order. */
  line(level: LogLevel, text: string): void {
    this.#waiting += `${new Date().toISOString()} ${level.padEnd(8)} ${text}\n`;
    if (!this.#isHeld) this.#writing ??= this.#write();
  }

  /** Lines are kept back until now: a run that cannot begin leaves nothing behind. */
  begin(): void {
    this.#isHeld = false;
    if (this.#waiting !== "") this.#writing ??= this.#write();
  }

  /** Everything is written. */
  async written(): Promise<void> {
    await this.#writing;
  }

  async #write(): Promise<void> {
    // Lines that are said together are written together.
    await new Promise((done) => setImmediate(done));
    while (this.#waiting !== "") {
      const text = this.#waiting;
      this.#waiting = "";
      await appendFile(this.#path, text).catch(() => {});
    }
    this.#writing = undefined;
  }
}

const exitCodes = { SIGHUP: 129, SIGINT: 130, SIGTERM: 143 } as const;

type SignalName = keyof typeof exitCodes;

/** Ends a map that runs; resolves when nothing of it is left that has to be put in order. */
type Interrupt = (name: SignalName) => Promise<void>;

const running = new Set<Interrupt>();

let first: SignalName | undefined;

let stopListening: (() => void) | undefined;

/**
 * Ctrl-C, SIGTERM and SIGHUP while maps run: the first one lets them end in good order and the process after
 * them, the second one ends it at once. A program that listens for them itself is left alone.
 *
 * @returns how to stop it
 */
export function handleInterrupts(interrupt: Interrupt): () => void {
  stopListening ??= listen();
  running.add(interrupt);
  return () => {
    running.delete(interrupt);
    if (running.size > 0 || first !== undefined) return;
    stopListening?.();
    stopListening = undefined;
  };
}

function listen(): () => void {
  const isFree = (name: SignalName) => process.listenerCount(name) === 0;
  const isOurs = isFree("SIGINT") && isFree("SIGTERM");
  const listeners = new Map<SignalName, (name: SignalName) => void>();
  if (isOurs) listeners.set("SIGINT", interrupted).set("SIGTERM", interrupted);
  if (isUnderNohup()) listeners.set("SIGHUP", () => {});
  else if (isOurs && isFree("SIGHUP")) listeners.set("SIGHUP", interrupted);
  for (const [name, listener] of listeners) process.on(name, listener);
  return () => {
    for (const [name, listener] of listeners) process.off(name, listener);
  };
}

function interrupted(name: SignalName): void {
  // A terminal that closes may send it twice.
  if (first !== undefined && name === "SIGHUP") return;
  if (first !== undefined) process.exit(exitCodes[name]);
  first = name;
  const all = [...running].map((interrupt) => interrupt(name));
  void Promise.allSettled(all).then(() => process.exit(exitCodes[name]));
}
