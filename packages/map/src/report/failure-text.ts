// Formats the failed calls of a run, with their arguments and errors, for `MapError`, the log and `failures.json`.
// `failureText` writes the message, `createMapError` wraps it in an error, and `toFailureRecord` builds an entry of
// the file.
import { isAcmeError } from "@acme/protocol";
import { errorKind, withCauses } from "@acme/protocol/dashboard";
import { wholeArgumentsText } from "@acme/runs";
import { storageLimits } from "@acme/runs/limits";
import { callName, indicesName, pluralize, shortenMiddle } from "@acme/runtime/text";
import { groupBy } from "@acme/runtime/values";
import { getErrorCode, MapError, type MapFailure } from "../errors/map-errors.js";
import { causeText } from "./error-causes.js";
import { messageLimits } from "./limits.js";
import { shownArgumentsText } from "./shown-arguments.js";

export interface FailedRun {
  readonly name: string;
  /** How many calls there are. */
  readonly count: number;
  /** The number of calls with a result. */
  readonly done: number;
  /** The first failures, up to `failuresKept`. */
  readonly failures: readonly MapFailure[];
  readonly failedIndexes: readonly number[];
  /** The number of failures for each {@link failureKind}. By default, `failures` is counted. */
  readonly failuresOfKind?: ReadonlyMap<string, number>;
  readonly resultsContainer: string | undefined;
  /** The path of the file that lists the failures, if there is one. */
  readonly failuresFile?: string | undefined;
  /** Whether the message is for Python, which names moved calls differently. */
  readonly isPython?: boolean;
  /** Instructions for resuming the run, or empty if it cannot be resumed. */
  readonly resumeHint: string;
  /** Returns instructions for debugging a call, or an empty string if that is not possible. */
  readonly debugHint?: ((call: MapFailure) => string) | undefined;
}

/** Formats a summary, one full example for each of the first few kinds of failure, and the next steps. */
export function failureText({ name, count, failures, failedIndexes, ...run }: FailedRun): string {
  const { done, resultsContainer, resumeHint, isPython } = run;
  const locationText = resultsContainer === undefined ? "" : `; container: ${resultsContainer}`;
  const othersPrefix = done + failedIndexes.length === count ? "the other " : "";
  const doneText =
    done === 0 ? "" : ` (${othersPrefix}${done} ${done === 1 ? "is" : "are"} done${locationText})`;
  const shownKinds = groupByKind(failures).map(([kind, group]) => {
    return { group, count: run.failuresOfKind?.get(kind) ?? group.length };
  });
  const texts = shownKinds.map(
    ({ group, count }) =>
      formatFailure(name, group[0], isPython) + repeatCountText(group, count, isPython),
  );
  const omittedCount = failedIndexes.length - shownKinds.reduce((sum, { count }) => sum + count, 0);
  const location = run.failuresFile ?? "failures and failedIndexes";
  const omittedLines = omittedCount > 0 ? [`… and ${omittedCount} more: see ${location}`] : [];
  const head = `${failedIndexes.length} of ${pluralize(count, "call")} of ${name} failed${doneText}`;
  const example = shownKinds[0]?.group[0];
  const debug = example && run.debugHint?.(example);
  const steps = [debug, resumeHint].filter(Boolean).join("\n");
  return [head, ...texts, ...omittedLines, ...(steps === "" ? [] : [steps])].join("\n\n");
}

/** Groups failures by kind, since a missing program or a wrong path fails every call with the same message. */
const groupByKind = (failures: readonly MapFailure[]) =>
  [...groupBy(sortByIndex(failures), failureKind)].slice(0, storageLimits.failuresShown);

const callText = (name: string, failure: MapFailure): string =>
  `${name}(${shownArgumentsText(failure)})`;

export function createMapError(run: FailedRun): MapError {
  return new MapError(failureText(run), {
    failures: sortByIndex(run.failures),
    failedIndexes: run.failedIndexes.toSorted((a, b) => a - b),
    shownCalls: groupByKind(run.failures).map(([, [first]]) => ({
      position: first.index,
      name: callName(first, run.isPython),
      text: callText(run.name, first),
    })),
    count: run.count,
    resultsContainer: run.resultsContainer,
  });
}

/** Returns a failure's message without call-specific details, for grouping. */
export function failureKind({ index, taskId = index, error }: MapFailure): string {
  const { name, message, errorTail } = error as Error & { errorTail?: string };
  const causeKind = errorKind(withCauses("", causeText(error)));
  // Prefer a program's error output, since the message contains its arguments, which differ between calls.
  const description = `${name}: ${errorTail || message}${causeKind}`;
  // Remove the numbers of tasks, processes and addresses from acme's own messages.
  if (isAcmeError(error) && !("exitCode" in error)) return description.replaceAll(/\d+/g, "");
  return description.replaceAll(new RegExp(`\\bcall ${taskId}\\b`, "g"), "call");
}

/** Returns the class of a Python exception, also after it has been sent or stored; undefined for other errors. */
export const getPythonType = (error: Error): string | undefined =>
  (error as { pythonType?: string }).pythonType;

/** The text by which the dashboard shows and groups an error. */
export const newsText = (error: Error): string =>
  withCauses(`${error.name}: ${error.message}`.slice(0, messageLimits.newsChars), causeText(error));

function repeatCountText(group: readonly MapFailure[], count: number, isPython?: boolean): string {
  if (count === 1) return "";
  const { indexesShown } = messageLimits;
  const shown = group.slice(0, indexesShown);
  const indices = group.flatMap(({ arrayIndex }) => arrayIndex ?? []);
  if (indices.length > 0)
    return `\n  ${count} times: ${indicesName(indices)}${count > group.length ? ", …" : ""}`;
  const haveMoved = shown.some(({ index, taskId = index }) => taskId !== index);
  const calls = haveMoved
    ? shown.map((one) => callName(one, isPython)).join(", ")
    : `calls ${shown.map(({ index }) => index).join(", ")}`;
  return `\n  ${count} times: ${calls}${count > shown.length ? ", …" : ""}`;
}

const sortByIndex = (failures: readonly MapFailure[]): MapFailure[] =>
  failures.toSorted((a, b) => a.index - b.index);

function formatFailure(name: string, failure: MapFailure, isPython?: boolean): string {
  const { error, attempts, worker, host, jobId, logTail } = failure;
  const attemptsText = attempts > 1 ? `${attempts} attempts` : "";
  const job = jobId === "" ? "" : `job ${jobId}`;
  const location = worker === "" ? "" : `on ${host}`;
  const details = [attemptsText, location, job].filter((detail) => detail !== "").join(", ");
  const log = logTail === "" ? "" : `\n  last output:\n${indent(indent(logTail.trimEnd()))}`;
  const head = `${callName(failure, isPython)}, ${callText(name, failure)}${details === "" ? "" : ` ${details}`}:`;
  return `${head}\n${indent(stackText(error))}${log}`;
}

/** Formats an error's name, message, stack and causes, without acme's own frames. */
export function stackText(error: Error, maxLines: number = messageLimits.stackLines): string {
  const stack = error.stack ?? "";
  // Python has removed acme's frames and limited the length, and its last lines matter most.
  if (getPythonType(error) !== undefined) return stack;
  const head = `${error.name}: ${error.message}`;
  // Omit the stack of acme's own errors, since it contains no user code.
  const { code } = error as { code?: unknown };
  if (isAcmeError(error) || workerErrorCode.test(String(code))) return head;
  const lines = (stack.includes(error.message) ? stack : `${head}\n${stack}`).split("\n");
  // The frames that called the function are the same for every call and do not help its author.
  const firstInternalFrame = lines.findIndex((line) => internalFramePattern.test(line));
  const end = Math.min(firstInternalFrame < 0 ? lines.length : firstInternalFrame, maxLines);
  return withCauses(lines.slice(0, end).join("\n"), causeText(error));
}

const workerErrorCode = /^(?:COMMAND_|PYTHON_CRASHED|FILE_OVERWRITTEN|JOB_FILE_SHARED)/;

const internalFunctions =
  "runEach|callOnce|(?:un)?timed|withTimeLimit|runInterruptibly|resultArrays|(?:TaskCalls|ResultFiles)\\.#?\\w+";

const internalFiles = "(?:client|calls)/(?:dist/bundle|(?:src|dist)/(?:parallel-)?map)/";

const internalFramePattern = new RegExp(
  `^\\s*at (?:async )?(?:(?:${internalFunctions}) \\(.*/${internalFiles}|.*/node_modules/@acme/\\w+/dist/)`,
);

const indent = (text: string): string => text.replaceAll(/^/gm, "  ");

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

export function toFailureRecord({ index, args, error, ...details }: MapFailure): FailureRecord {
  const { attempts, worker, host, jobId, logTail } = details;
  return {
    index,
    ...(details.taskId === undefined ? {} : { taskId: details.taskId }),
    arguments: details.pythonArguments ?? wholeArgumentsText(args),
    error: {
      name: error.name,
      message: error.message,
      code: getErrorCode(error),
      stack: shortenMiddle(stackText(error), messageLimits.listedStackChars),
    },
    attempts,
    worker,
    host,
    jobId,
    logTail,
  };
}
