// The failed calls of a run in words, for its error, its log and its file of failures: which they were,
// with which arguments, and why.
import { isAcmeError } from "@acme/protocol";
import { wholeArgumentsText } from "@acme/runs";
import { storageLimits } from "@acme/runs/limits";
import { counted } from "@acme/runtime/text";
import { groupBy } from "@acme/runtime/values";
import { errorCodeOf, MapError, type MapFailure } from "../errors/map-errors.js";
import { messageLimits } from "./limits.js";
import { shownArgumentsText } from "./shown-arguments.js";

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
  /** How to make the call with that number again under a debugger; empty if there is no way. */
  readonly howToDebug?: ((id: number, position: number) => string) | undefined;
}

/** What failed, the first of each kind in full as far as they are few, and how to go on. */
export function failureText({ name, count, failures, failedIndexes, ...run }: FailedRun): string {
  const { done, resultsContainer, howToGoOn } = run;
  const where = resultsContainer === undefined ? "" : `; container: ${resultsContainer}`;
  const others = done + failedIndexes.length === count ? "the other " : "";
  const kept = done === 0 ? "" : ` (${others}${done} ${done === 1 ? "is" : "are"} done${where})`;
  const first = shownKinds(failures).map(([kind, group]) => {
    return { group, count: run.failuresOfKind?.get(kind) ?? group.length };
  });
  const texts = first.map(({ group, count }) => describe(name, group[0]) + timesText(group, count));
  const more = failedIndexes.length - first.reduce((sum, { count }) => sum + count, 0);
  const place = run.failuresFile ?? "failures and failedIndexes";
  const rest = more > 0 ? [`… and ${more} more: see ${place}`] : [];
  const head = `${failedIndexes.length} of ${counted(count, "call")} of ${name} failed${kept}`;
  const example = first[0]?.group[0];
  const debug = example && run.howToDebug?.(example.taskId ?? example.index, example.index);
  const steps = [debug, howToGoOn].filter(Boolean).join("\n");
  return [head, ...texts, ...rest, ...(steps === "" ? [] : [steps])].join("\n\n");
}

/** A program that is not there, or a wrong path, fails every call in the same words. */
const shownKinds = (failures: readonly MapFailure[]) =>
  [...groupBy(byIndex(failures), kindOf)].slice(0, storageLimits.failuresTold);

const callText = (name: string, failure: MapFailure): string =>
  `${name}(${shownArgumentsText(failure)})`;

export function mapError(run: FailedRun): MapError {
  return new MapError(failureText(run), {
    failures: byIndex(run.failures),
    failedIndexes: run.failedIndexes.toSorted((a, b) => a - b),
    shownCalls: shownKinds(run.failures).map(([, [first]]) => ({
      position: first.index,
      id: first.taskId ?? first.index,
      text: callText(run.name, first),
    })),
    count: run.count,
    resultsContainer: run.resultsContainer,
  });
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
  const { indexesTold } = messageLimits;
  const indexes = group.slice(0, indexesTold).map(({ index, taskId }) => taskId ?? index);
  const rest = count > indexes.length ? ", …" : "";
  return `\n  ${count} times: calls ${indexes.join(", ")}${rest}`;
}

const byIndex = (failures: readonly MapFailure[]): MapFailure[] =>
  failures.toSorted((a, b) => a.index - b.index);

function describe(name: string, failure: MapFailure): string {
  const { index, error, attempts, worker, host, jobId, logTail } = failure;
  const tries = attempts > 1 ? `${attempts} attempts` : "";
  const job = jobId === "" ? "" : `job ${jobId}`;
  const place = worker === "" ? "" : `on ${host}, worker ${worker}`;
  const facts = [tries, place, job].filter((fact) => fact !== "").join(", ");
  const log = logTail === "" ? "" : `\n  last output:\n${indented(indented(logTail.trimEnd()))}`;
  const head = `call ${failure.taskId ?? index}, ${callText(name, failure)}${facts === "" ? "" : ` ${facts}`}:`;
  return `${head}\n${indented(stackText(error))}${log}`;
}

/** Name, message and stack, without what called the function. */
export function stackText(error: Error, maxLines: number = messageLimits.stackLines): string {
  const stack = error.stack ?? "";
  const head = `${error.name}: ${error.message}`;
  // Not thrown by the user's code: the stack is ours alone.
  const { code } = error as { code?: unknown };
  if (isAcmeError(error) || String(code).startsWith("COMMAND_")) return head;
  const lines = (stack.includes(error.message) ? stack : `${head}\n${stack}`).split("\n");
  // What called the function is the same for every call, and says nothing to its author.
  const ours = lines.findIndex((line) => ourFrame.test(line));
  return lines.slice(0, Math.min(ours < 0 ? lines.length : ours, maxLines)).join("\n");
}

const ourFunctions =
  "runEach|callOnce|(?:un)?timed|withTimeLimit|runInterruptibly|resultArrays|(?:TaskCalls|ResultFiles)\\.#?\\w+";

const ourFiles = "(?:client|calls)/(?:dist/bundle|(?:src|dist)/(?:parallel-)?map)/";

const ourFrame = new RegExp(
  `^\\s*at (?:async )?(?:(?:${ourFunctions}) \\(.*/${ourFiles}|.*/node_modules/@acme/\\w+/dist/)`,
);

const indented = (text: string): string => text.replaceAll(/^/gm, "  ");

/** A failed call, as recorded in `failures.json`. */
export interface FailureRecord {
  /** Position of the call among the inputs. */
  readonly index: number;
  /** Id of the call in messages and file names, if an update made it differ from `index`. */
  readonly taskId?: number;
  /** The call's arguments, as text. */
  readonly arguments: string;
  /** The error of the last attempt. */
  readonly error: {
    readonly name: string;
    readonly message: string;
    readonly code: string | null;
    readonly stack: string;
  };
  /** Number of attempts made. */
  readonly attempts: number;
  /** Address of the worker of the last attempt; empty if unknown. */
  readonly worker: string;
  /** Host of the last attempt. */
  readonly host: string;
  /** Id of the batch job; empty if there was none. */
  readonly jobId: string;
  /** Last part of the call's output. */
  readonly logTail: string;
}

export function recordOf({ index, args, error, ...facts }: MapFailure): FailureRecord {
  const { attempts, worker, host, jobId, logTail } = facts;
  return {
    index,
    ...(facts.taskId === undefined ? {} : { taskId: facts.taskId }),
    arguments: facts.pythonArguments ?? wholeArgumentsText(args),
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
