// The types of what a map reports to the dashboard: its progress (`MapStatus`), its failures, and the calls behind
// its tasks. Also has the functions that format error messages, and `errorKind`, by which similar errors are
// grouped.

/** The progress of a `ParallelMap`. The client reports it, because one task may run many calls. */
export interface MapStatus {
  readonly id: string;
  readonly name: string;
  readonly state: "running" | "done" | "failed" | "cancelled";
  /** The total number of calls, or null while inputs are still being read. */
  readonly calls: number | null;
  readonly done: number;
  readonly failed: number;
  /** The calls among `done` whose results an earlier session made. */
  readonly reused: number;
  /** The mean duration of the calls that succeeded in this session, or null if there are none. */
  readonly callMs: number | null;
  /** False if the calls run in processes that the profile does not sample, as Python and programs do. */
  readonly hasProfile: boolean;
  readonly startedMs: number;
  readonly endedMs: number | null;
  /** The results folder, or null if results are only kept in the client's memory. */
  readonly folder: string | null;
  readonly container: string | null;
  /** The command that generates a results report. */
  readonly reportCommand: string | null;
  /** The first few calls that failed permanently. */
  readonly failures: readonly FailedCall[];
  readonly kinds: readonly KindCount[];
}

/** How often one {@link errorKind} occurred over all calls of a map. */
export interface KindCount {
  readonly kind: string;
  readonly count: number;
  /** When the scheduler learned of the first and of the latest one. */
  readonly firstMs: number;
  readonly lastMs: number;
}

/** Normalizes an error message for grouping, by replacing numbers, quoted text and paths. */
export const errorKind = (error: string): string =>
  headLines(error).map(lineKind).join(`; ${causePrefix}`);

const causePrefix = "caused by ";

/** Appends the causes of an error, which have a line each. */
export const withCauses = (error: string, cause: string | null | undefined): string =>
  [error, ...(cause ? cause.split("\n") : [])].join(`\n${causePrefix}`);

/** The first line of an error, and of each cause that {@link withCauses} has appended. */
const headLines = (error: string): string[] =>
  error.split(`\n${causePrefix}`).map((one) => one.trim().split("\n", 1)[0] as string);

/** An error with its causes, in one line. */
export const errorHeadline = (error: string): string => headLines(error).join(`; ${causePrefix}`);

function lineKind(line: string): string {
  return (
    line
      .slice(0, kindChars)
      // Python's repr of an error quotes the whole message, so unquote it first.
      .replace(/^([\w.]+)\((["'])(.*)\2\)$/, "$1: $3")
      .replace(/(["'`])(?:(?!\1).)*\1/g, "$1…$1")
      .replace(/(?:\/[\w.@-]+){2,}/g, "…")
      .replace(/\b0x[\da-f]+\b|[-+]?\d[\d.,:e+-]*(?<=\d)/gi, "…")
  );
}

/**
 * How many characters of an error determine its kind. Errors are never truncated to fewer characters, so a
 * truncated error has the same kind as the full one.
 */
const kindChars = 400;

export interface FailedCall {
  readonly index: number;
  readonly atMs: number;
  /** The number of the attempt that failed last. */
  readonly attempt: number;
  readonly error: string;
  readonly traceback: string;
  readonly inputs: string;
  /** Address of the worker of the last attempt; empty if it is not known. */
  readonly worker: string;
  /** The end of the call's output. `log` is the file with the full output. */
  readonly output: string;
  readonly log: string | null;
}

/** One attempt of a call. */
export interface TaskCall {
  readonly index: number;
  readonly inputs: string;
  /** Null until it has ended, and if its worker was lost. */
  readonly durationMs: number | null;
  /** Null unless the attempt failed. */
  readonly traceback: string | null;
}

/** The calls of one task of a map. Of a batch, only the failed and the slowest ones are listed. */
export interface TaskCalls {
  /** The number of the task's first call. With `attempt`, it identifies the task. */
  readonly first: number;
  readonly attempt: number;
  readonly worker: string | null;
  readonly calls: readonly TaskCall[];
}

/** A listed call of a task. `failure` is set if the call has failed for good in this attempt. */
export interface CallDetails extends TaskCall {
  readonly failure: FailedCall | null;
}
