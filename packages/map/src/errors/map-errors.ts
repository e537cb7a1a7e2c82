// The errors of maps and detached runs. Errors thrown by the user's function are attached to these
// unchanged. Errors about run folders are in `@acme/runs`.

import { AcmeError } from "@acme/protocol";
import { commandText } from "@acme/runtime";
import { systemErrorCode } from "@acme/runtime/files";
import {
  pluralize,
  renderWording,
  type Spelling,
  shellQuote,
  type Wording,
} from "@acme/runtime/text";

/**
 * Thrown before any call if a map's inputs or code were probably not meant as they would run, such as a table's total
 * that would become a call. Each reason says how to state what is meant.
 */
export class AmbiguityError extends AcmeError {
  readonly code = "AMBIGUOUS";
  /** What is ambiguous, each with its remedy. */
  readonly reasons: readonly string[];

  constructor(reasons: readonly string[]) {
    super(
      `no call was made, because${reasons.length === 1 ? " " : ":\n  "}${reasons.join("\n  ")}`,
    );
    this.reasons = reasons;
  }
}

/** A failed call of a map. */
export interface MapFailure {
  /** Position of the call among the inputs. */
  readonly index: number;
  /** Id of the call in messages and file names, if an update made it differ from `index`. */
  readonly taskId?: number | undefined;
  /** Index of `--array`, in a run of `acme sbatch`. */
  readonly arrayIndex?: number | undefined;
  /** The arguments of the call. */
  readonly args: readonly unknown[];
  /** @internal The arguments in Python syntax, if the function is a Python function. */
  readonly pythonArguments?: string | undefined;
  /** The error of the last attempt, with its remote stack trace. */
  readonly error: Error;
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
  /** Duration of the last attempt in milliseconds; undefined if its worker was lost. */
  readonly durationMs?: number | undefined;
  /** @internal The categories of the Python warnings that the last attempt showed. */
  readonly warned?: readonly string[] | undefined;
}

/**
 * Thrown when calls of a map have failed. Results of the other calls are kept; all of them have finished, unless
 * `onError` is `"fail-fast"`.
 *
 * @example
 * ```ts
 * try {
 *   await pmap.compute();
 * } catch (error) {
 *   if (isAcmeError(error, "MAP_FAILED")) console.error(error.message);
 * }
 * ```
 */
export class MapError extends AcmeError {
  readonly code = "MAP_FAILED";
  /** Details of the first failures, in input order. Omitted when the error is printed. */
  declare readonly failures: readonly MapFailure[];
  /** Partial results of `compute()`, with undefined (values) or null (paths) for failed calls; empty from `run()`. */
  declare readonly partial: readonly unknown[];
  /** @internal The calls as they appear in the message, so that Python can replace them with their source text. */
  declare readonly shownCalls?: readonly {
    position: number;
    name: string;
    text: string;
  }[];
  /** Indexes of all failed calls. */
  readonly failedIndexes: readonly number[];
  /** Total number of calls. */
  readonly count: number;
  /** Path of the container with the successful results; undefined for results in memory. */
  readonly resultsContainer: string | undefined;

  constructor(
    message: string,
    details: Pick<
      MapError,
      "failures" | "failedIndexes" | "count" | "resultsContainer" | "shownCalls"
    >,
    partial: readonly unknown[] = [],
  ) {
    super(message, { cause: details.failures[0]?.error });
    // Make these non-enumerable: printing every failure with its stack would push the message off the
    // screen.
    Object.defineProperty(this, "failures", { value: details.failures, enumerable: false });
    Object.defineProperty(this, "partial", { value: partial, enumerable: false });
    Object.defineProperty(this, "shownCalls", { value: details.shownCalls, enumerable: false });
    this.failedIndexes = details.failedIndexes;
    this.count = details.count;
    this.resultsContainer = details.resultsContainer;
  }

  /** @internal Returns a copy of this error with the partial results attached. */
  withPartial(partial: readonly unknown[]): MapError {
    return new MapError(this.message, this, partial);
  }
}

/** Thrown when a {@link MapRun} is closed before all its calls have finished. */
export class ClosedRunError extends AcmeError {
  readonly code = "RUN_CLOSED";

  constructor() {
    super("the map run was closed early: its unfinished calls are cancelled");
  }
}

/** Thrown when a map's inputs, or the files they name, differ from those of the run in its output folder. */
export class InputsChangedError extends AcmeError {
  readonly code = "INPUTS_CHANGED";
  /** Path of the run folder. */
  readonly path: string;
  /** Index of the first call whose arguments differ, if the change concerns single calls. */
  readonly index: number | undefined;

  /** @param customAdvice - a sentence that replaces the default advice */
  constructor(path: string, difference: Wording, index?: number, customAdvice?: string) {
    const advice = (spell: Spelling) =>
      customAdvice ??
      `Give the same inputs to resume that run, or another folder (${spell("outputDir")}) for a new one.`;
    super(
      (spell) =>
        `${path} holds results for other inputs: ${renderWording(difference, spell)}. ${advice(spell)}`,
    );
    this.path = path;
    this.index = index;
  }
}

/** Thrown when a map's function differs from the one that produced the results in its output folder. */
export class CodeChangedError extends AcmeError {
  readonly code = "CODE_CHANGED";
  /** Path of the run folder. */
  readonly path: string;

  /**
   * @param version - `changes` lists the known differences between the two versions
   * @param customAdvice - a sentence of advice for the user
   */
  constructor(
    path: string,
    { name, done, changes }: { name: string; done: number; changes: readonly string[] },
    customAdvice: string,
  ) {
    const changesText =
      changes.length > 0 ? changes.join("; ") : "the function or something it uses changed";
    super(
      `${path} holds ${pluralize(done, "result")} of another version of ${name} (${changesText}). ${customAdvice}`,
    );
    this.path = path;
  }
}

/** Thrown when something has changed that the calls of existing results may have used. */
export class DoubtfulResultsError extends AcmeError {
  readonly code = "RESULTS_DOUBTFUL";
  /** Path of the run folder. */
  readonly path: string;
  /** What has changed, with the `taskId`s of the calls that it concerns. */
  readonly changes: readonly { readonly reason: string; readonly calls: readonly number[] }[];

  constructor(path: string, changes: DoubtfulResultsError["changes"], description: string) {
    super(`in ${path}, ${description}`);
    this.path = path;
    this.changes = changes;
  }
}

/** Thrown when `acme accept` or `acme redo` finds no stop that it could answer. */
export class NoStopError extends AcmeError {
  readonly code = "NO_STOP";
  /** Path of the run folder. */
  readonly path: string;

  constructor(path: string, reason: string) {
    super(`the run in ${path} has no stop to answer: ${reason}`);
    this.path = path;
  }
}

/** Thrown when workers cannot write to the output folder, usually because it is not on a shared file system. */
export class FolderNotSharedError extends AcmeError {
  readonly code = "FOLDER_NOT_SHARED";
  /** Path of the folder. */
  readonly path: string;
  /** Hosts that cannot write to the folder. */
  readonly hosts: readonly string[];

  constructor(path: string, hosts: readonly string[], reason: string) {
    super(
      (spell) =>
        `workers on ${hosts.join(", ")} cannot write results to ${path} (${reason}): give an ${spell("outputDir")} ` +
        `on a file system that all nodes share, such as your home folder, or ` +
        `${spell('`output: "memory"`', "--output memory")}.`,
    );
    this.path = path;
    this.hosts = hosts;
  }
}

/** Thrown when the user declines to continue after a dry run. */
export class DryRunDeclinedError extends AcmeError {
  readonly code = "DRY_RUN_DECLINED";

  constructor() {
    super("no calls were submitted: you declined after the dry run");
  }
}

/** Returns the `code` of any error, or null if it has none. */
export function getErrorCode(error: Error): string | null {
  return systemErrorCode(error) ?? null;
}

/** Thrown when a call is killed for exceeding the memory or time limit of its batch job, or this machine's memory. */
export class CallKilledError extends AcmeError {
  readonly code = "CALL_KILLED";
  /** The limit that was exceeded. */
  readonly limit: "memory" | "time";

  constructor(limit: "memory" | "time", message: Wording, cause?: unknown) {
    super(message, { cause });
    this.limit = limit;
  }
}

/** Thrown on an attempt to compute a run that is detached and still active. */
export class RunDetachedError extends AcmeError {
  readonly code = "RUN_DETACHED";
  /** Path of the run folder. */
  readonly path: string;

  constructor(path: string, state: string) {
    const commands =
      `${commandText("acme")} results ${shellQuote(path)} --wait, ` +
      `or end it with ${commandText("acme")} cancel ${shellQuote(path)}`;
    const methods = `acme_js.open_run(${JSON.stringify(path)}).wait(), or end it with .cancel()`;
    super(
      (spell) =>
        `${path} holds a detached run whose state is ${state}: ` +
        `wait for it with ${spell(commands, commands, methods)}`,
    );
    this.path = path;
  }
}

/** Thrown when another user's run is cancelled or taken over, or its code is private or would run without consent. */
export class OtherUsersRunError extends AcmeError {
  readonly code = "OTHER_USERS_RUN";
  /** Path of the run folder. */
  readonly path: string;
  /** Name of the user who owns the run. */
  readonly owner: string;

  constructor(path: string, owner: string, consequence: string) {
    super(`the run in ${path} belongs to ${owner}: ${consequence}`);
    this.path = path;
    this.owner = owner;
  }
}

/** Thrown when calls have drawn the same random numbers from their copies of a generator that cannot be split. */
export class RepeatedDrawsError extends AcmeError {
  readonly code = "REPEATED_DRAWS";
  /** The variable or argument that holds the generator. */
  readonly generator: string;

  constructor(generator: string, calls: string, isPython: boolean) {
    const remedy = isPython
      ? 'make it, or the object that holds it, in the function from the seed int(os.environ["ACME_SEED"]), ' +
        "or draw before the map and pass the numbers as arguments. If all calls should draw the same " +
        "numbers, let each use a copy.deepcopy() of the object"
      : "make the generator in the function from getTaskContext().seed, or draw before the map and pass " +
        "the numbers as arguments";
    super(
      (spell) =>
        `${calls} drew the same random numbers, each from its own copy of the generator '${generator}': ` +
        `${remedy}. Stored results then need ${spell("resume: { update: true }", "--update")}`,
    );
    this.generator = generator;
  }
}
