// What there is to tell of a run: counts, what failed with which arguments and why, and what to do
// next, in the words of where its reader is. Programs, people and the dashboard are told elsewhere.

import { relative } from "node:path";
import { isAcmeError } from "@acme/protocol";
import { errorKind } from "@acme/protocol/dashboard";
import { shellQuote } from "@acme/runtime/text";
import type { AnyFunction } from "../graph/call-batch.js";
import { mapLimits } from "../limits.js";
import { pythonFacts } from "../python/python-function.js";
import type { ComputeMapOptions, MapPlan } from "./compute-options.js";
import type { Inputs } from "./inputs.js";
import {
  argumentsText,
  errorCodeOf,
  MapError,
  type MapFailure,
  wholeArgumentsText,
} from "./map-errors.js";
import { argumentName } from "./markers.js";

/** How a run is or was. */
export interface MapReport {
  readonly status: "waiting" | "running" | "complete" | "failed" | "cancelled";
  /** Calls; Infinity while the inputs have not told how many they are. */
  readonly total: number;
  /** Calls with a result, those of earlier runs included. */
  readonly done: number;
  readonly failed: number;
  /** Results that were there from an earlier run. */
  readonly resumed: number;
  /** Attempts that failed and were followed by another. */
  readonly retried: number;
  /** The first failures that happened, with everything known of them. */
  readonly failures: readonly MapFailure[];
  /** Every failed call, in the order of their ends. */
  readonly failedIndexes: readonly number[];
  readonly elapsedMs: number;
}

export class RunningReport implements MapReport {
  status: MapReport["status"] = "waiting";
  total: number;
  done = 0;
  resumed = 0;
  retried = 0;
  readonly failures: MapFailure[] = [];
  readonly failedIndexes: number[] = [];
  /** How often each kind of failure came, also where the failures themselves are not kept. */
  readonly failuresOfKind = new Map<string, number>();
  /** The same by what pages take for one kind. */
  readonly errorKinds = new Map<string, number>();
  /** Hears of each failure, also of those that are not kept. */
  onFailure: ((failure: MapFailure) => void) | undefined;
  #startMs = performance.now();
  #endMs: number | undefined;

  constructor(total: number) {
    this.total = total;
  }

  get failed(): number {
    return this.failedIndexes.length;
  }

  get elapsedMs(): number {
    return (this.#endMs ?? performance.now()) - this.#startMs;
  }

  /** What messages tell of the failures. */
  get facts() {
    const { total: count, done, failures, failedIndexes, failuresOfKind } = this;
    return { count, done, failures, failedIndexes, failuresOfKind };
  }

  begin(): void {
    this.status = "running";
    this.#startMs = performance.now();
  }

  fail(failure: MapFailure): void {
    if (this.failures.length < mapLimits.failuresKept) this.failures.push(failure);
    this.failedIndexes.push(failure.index);
    this.onFailure?.(failure);
    countOne(this.failuresOfKind, kindOf(failure));
    const { name, message } = failure.error;
    countOne(this.errorKinds, errorKind(`${name}: ${message}`));
  }

  end(status: "complete" | "failed" | "cancelled"): void {
    this.#endMs = performance.now();
    this.status = status;
    this.total = status === "complete" ? this.done + this.failed : this.total;
  }
}

function countOne(counts: Map<string, number>, kind: string): void {
  const count = counts.get(kind);
  if (count === undefined && counts.size >= mapLimits.failuresKept) return;
  counts.set(kind, (count ?? 0) + 1);
}

export interface FailedRun {
  readonly name: string;
  /** How many calls there are. */
  readonly count: number;
  /** Those with a result. */
  readonly done: number;
  /** At most `failuresKept` of them. */
  readonly failures: readonly MapFailure[];
  readonly failedIndexes: readonly number[];
  /** How many there are of each {@link kindOf}; default: those among `failures`. */
  readonly failuresOfKind?: ReadonlyMap<string, number>;
  readonly resultsContainer: string | undefined;
  /** Path of the file that tells of all of them, if there is one. */
  readonly failuresFile?: string | undefined;
  /** What to do to have the rest computed; empty if there is nothing. */
  readonly howToGoOn: string;
}

/** What failed, the first of each kind in full as far as they are few, and how to go on. */
export function failureText({ name, count, failures, failedIndexes, ...run }: FailedRun): string {
  const { done, resultsContainer, howToGoOn } = run;
  const where = resultsContainer === undefined ? "" : `; container: ${resultsContainer}`;
  const others = done + failedIndexes.length === count ? "the other " : "";
  const kept = done === 0 ? "" : ` (${others}${done} are done${where})`;
  const first = [...alike(failures)].slice(0, mapLimits.failuresTold).map(([kind, group]) => {
    return { group, count: run.failuresOfKind?.get(kind) ?? group.length };
  });
  const texts = first.map(({ group, count }) => describe(name, group[0]) + timesText(group, count));
  const more = failedIndexes.length - first.reduce((sum, { count }) => sum + count, 0);
  const place = run.failuresFile ?? "failures and failedIndexes";
  const rest = more > 0 ? [`… and ${more} more: see ${place}`] : [];
  const head = `${failedIndexes.length} of ${count} calls of ${name} failed${kept}`;
  return [head, ...texts, ...rest, ...(howToGoOn === "" ? [] : [howToGoOn])].join("\n\n");
}

export function mapError(run: FailedRun): MapError {
  return new MapError(failureText(run), {
    failures: byIndex(run.failures),
    failedIndexes: run.failedIndexes.toSorted((a, b) => a - b),
    count: run.count,
    resultsContainer: run.resultsContainer,
  });
}

/** A program that is not there, or a wrong path, fails every call in the same words. */
function alike(failures: readonly MapFailure[]): Map<string, [MapFailure, ...MapFailure[]]> {
  const groups = new Map<string, [MapFailure, ...MapFailure[]]>();
  for (const failure of byIndex(failures)) {
    const kind = kindOf(failure);
    const group = groups.get(kind);
    if (group === undefined) groups.set(kind, [failure]);
    else group.push(failure);
  }
  return groups;
}

/** The words of a failure, but for which call it was. */
export function kindOf({ index, taskId = index, error }: MapFailure): string {
  const { name, message, errorTail } = error as Error & { errorTail?: string };
  // A program's arguments are in the message, and differ.
  const words = `${name}: ${errorTail || message}`;
  // Messages of ours name tasks, processes and addresses.
  if (isAcmeError(error) && !("exitCode" in error)) return words.replaceAll(/\d+/g, "");
  return words.replaceAll(new RegExp(`\\bcall ${taskId}\\b`, "g"), "call");
}

function timesText(group: readonly MapFailure[], count: number): string {
  if (count === 1) return "";
  const { indexesTold } = mapLimits;
  const indexes = group.slice(0, indexesTold).map(({ index, taskId }) => taskId ?? index);
  const rest = count > indexes.length ? ", …" : "";
  return `\n  ${count} times: calls ${indexes.join(", ")}${rest}`;
}

const byIndex = (failures: readonly MapFailure[]): MapFailure[] =>
  failures.toSorted((a, b) => a.index - b.index);

function describe(name: string, failure: MapFailure): string {
  const { index, args, error, attempts, worker, host, jobId, logTail } = failure;
  const tries = attempts > 1 ? `${attempts} attempts` : "";
  const job = jobId === "" ? "" : `job ${jobId}`;
  const place = worker === "" ? "" : `on ${host}, worker ${worker}`;
  const facts = [tries, place, job].filter((fact) => fact !== "").join(", ");
  const log = logTail === "" ? "" : `\n  it wrote last:\n${indented(indented(logTail.trimEnd()))}`;
  const head = `call ${failure.taskId ?? index}, ${name}(${argumentsText(args)})${facts === "" ? "" : ` ${facts}`}:`;
  return `${head}\n${indented(stackText(error))}${log}`;
}

/** Name, message and stack, without what called the function. */
export function stackText(error: Error): string {
  const stack = error.stack ?? "";
  const head = `${error.name}: ${error.message}`;
  // Not thrown by the user's code: the stack is ours alone.
  const { code } = error as { code?: unknown };
  if (isAcmeError(error) || String(code).startsWith("COMMAND_")) return head;
  const lines = (stack.includes(error.message) ? stack : `${head}\n${stack}`).split("\n");
  // What called the function is the same for every call, and says nothing to its author.
  const ours = lines.findIndex((line) => ourFrame.test(line));
  return lines.slice(0, Math.min(ours < 0 ? lines.length : ours, mapLimits.stackLines)).join("\n");
}

const ourFunctions =
  "runEach|callOnce|withTimeLimit|runInterruptibly|resultArrays|(?:TaskCalls|ResultFiles)\\.#?\\w+";

const ourFiles = "client/(?:dist/bundle|(?:src|dist)/parallel-map)/";

const ourFrame = new RegExp(
  `^\\s*at (?:async )?(?:(?:${ourFunctions}) \\(.*/${ourFiles}|.*/node_modules/@acme/\\w+/dist/)`,
);

const indented = (text: string): string => text.replaceAll(/^/gm, "  ");

/** One failed call as it stands in the file. */
export interface FailureRecord {
  readonly index: number;
  /** Where an update has made its number another than its position. */
  readonly taskId?: number;
  readonly arguments: string;
  readonly error: {
    readonly name: string;
    readonly message: string;
    readonly code: string | null;
    readonly stack: string;
  };
  readonly attempts: number;
  readonly worker: string;
  readonly host: string;
  readonly jobId: string;
  readonly logTail: string;
}

export function recordOf({ index, args, error, ...facts }: MapFailure): FailureRecord {
  const { attempts, worker, host, jobId, logTail } = facts;
  return {
    index,
    ...(facts.taskId === undefined ? {} : { taskId: facts.taskId }),
    arguments: wholeArgumentsText(args),
    error: {
      name: error.name,
      message: error.message,
      code: errorCodeOf(error),
      stack: stackText(error),
    },
    attempts,
    worker,
    host,
    jobId,
    logTail,
  };
}

/** Whom it is for. */
export type Reader = ComputeMapOptions["advice"];

/**
 * To have the rest of the run in a folder computed.
 *
 * @param name - of the function, where the folder holds runs of several
 */
export function howToGoOn(folder: string, reader?: Reader, name?: string): string {
  if (reader === "shell") {
    const which = name === undefined ? "" : ` ${nameText(name, reader)}`;
    return `to go on with it: npx @acme/acme resume ${asTyped(folder)}${which}`;
  }
  const text = JSON.stringify(folder);
  const which = name === undefined ? "" : `, ${nameText(name, reader)}`;
  return `to go on with it: the same map with outputDir: ${text}, or ParallelMap.resume(${text}${which})`;
}

/** Which of the runs in a folder is meant. */
export function nameText(name: string, reader?: Reader): string {
  return reader === "shell" ? `--name ${name}` : `{ name: ${JSON.stringify(name)} }`;
}

/** That a function came out of the records of its run, whatever has become of its file since. */
export function storedFunctionText(fn: (...args: never[]) => unknown, reader?: Reader): string {
  const name = fn.name || "the function";
  // No word of the command names a function of Python.
  const change =
    reader === "shell" && pythonFacts(fn) === undefined
      ? `--function FILE#${name} --accept-new-code`
      : `ParallelMap.resume(folder, { fn, resume: { acceptNewCode: true } })`;
  return `${name} is used as it was stored with the run; if you have changed it since: ${change}`;
}

/** That results are used again although it is not certain that they belong to these inputs. */
export function uncomparedText(results: number, reader?: Reader): string {
  const place = reader === "shell" ? "--output-dir" : "outputDir";
  return (
    `${results} results of an earlier run are used again; inputs that are read only once are compared ` +
    `as far as they were recorded, and their files not at all: if those have changed, give another ${place}`
  );
}

let typedIn = "";
try {
  // Before `acme resume` changes to the directory where its run was started.
  typedIn = process.cwd();
} catch {
  // The working directory has been deleted, which is no reason for an import to fail.
}

/** From the folder where it is typed, as long as that is shorter to read. */
function asTyped(folder: string): string {
  const near = relative(typedIn, folder) || ".";
  return shellQuote(near.startsWith("..") ? folder : near);
}

const start = "reached through: ";

/** The same error, whose way to the value begins with what users know. */
export function inWordsOfMap<T>(error: T, { fn, inputs }: Pick<MapPlan, "fn" | "inputs">): T {
  if (!(error instanceof Error)) return error;
  const line = error.message.split("\n").find((text) => text.includes(start));
  if (line === undefined) return error;
  const from = line.indexOf(start) + start.length;
  const path = line.slice(from).split(" -> ");
  const words = wordsOf(path, fn, inputs);
  const inWords = `${line.slice(0, from)}${words.join(" -> ")}`;
  const replaced = (text: string | undefined) => text?.replace(line, () => inWords);
  const facts: Record<string, unknown> = { message: replaced(error.message) };
  if ("path" in error) facts.path = words;
  if (error.stack?.includes(line)) facts.stack = replaced(error.stack);
  for (const [name, value] of Object.entries(facts)) {
    Object.defineProperty(error, name, { value, configurable: true, writable: true });
  }
  return error;
}

function wordsOf(path: readonly string[], fn: AnyFunction, inputs: Inputs): readonly string[] {
  const [first = "", second] = path;
  // The function is part of what a task of the map is made of.
  if (first === "bound argument 0" && second === ".fn") return path.slice(2);
  const shared = (at: string) => {
    const place = inputs.layout.arguments.findIndex((source) => {
      return source.from !== "own" && source.at === Number(at);
    });
    return argumentName(fn, place);
  };
  const own = (at: number) => inputs.columns[at]?.name ?? `argument ${at + 1}`;
  const words = first
    .replace(/^argument ([1-9]\d*)$/, (_, at: string) => shared(String(Number(at) - 1)))
    .replace(/^\.shared\[(\d+)\]/, (_, at: string) => shared(at))
    .replace(/^\.columns\[(\d+)\]/, (_, at: string) => own(Number(at)))
    .replace(
      /^\[0\]\.rows\[\d+\]\[(\d+)\]/,
      (_, at: string) => `an entry of ${own(Number(at) - 1)}`,
    )
    .replace(/^\.values\[\d+\]/, "what it returned");
  return words === first ? path : [words, ...path.slice(1)];
}
