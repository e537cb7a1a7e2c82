// What can go wrong with a map as a whole, with one result where it is written, and with the folder
// of a run. Errors of the user's own function are inside these, as they were thrown.

import { AcmeError } from "@acme/protocol";
import { type Spelling, shellQuote, type Wording, worded } from "@acme/runtime/text";

/** One call that failed. */
export interface MapFailure {
  /** Its position among the inputs. */
  readonly index: number;
  /** Its number in messages and file names, where an update has made that another than `index`. */
  readonly taskId?: number | undefined;
  /** The arguments of the call. */
  readonly args: readonly unknown[];
  /** What the function threw where it ran, at the last attempt, with its remote stack. */
  readonly error: Error;
  /** How often it was tried. */
  readonly attempts: number;
  /** Address of the worker of the last attempt; empty if it is not known. */
  readonly worker: string;
  readonly host: string;
  /** Id of the batch system's job; empty without one. */
  readonly jobId: string;
  /** The last that the call wrote. */
  readonly logTail: string;
  /** Milliseconds that the last attempt took; undefined if its worker was lost. */
  readonly durationMs?: number | undefined;
}

/**
 * Some calls of a map failed; all others are done, unless `onError` is `"fail-fast"`, and their
 * files stay where they are.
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
  /** The first failures, by index of the call. Not shown when the error is printed. */
  declare readonly failures: readonly MapFailure[];
  /**
   * What `compute()` would have given, with undefined (values) or null (paths) in the places of
   * calls that have no result. Not shown when the error is printed; empty from `run()`.
   */
  declare readonly partial: readonly unknown[];
  /** Every failed call. */
  readonly failedIndexes: readonly number[];
  /** How many calls there were. */
  readonly count: number;
  /** The container with the good results; undefined when results stay in memory. */
  readonly resultsContainer: string | undefined;

  constructor(
    message: string,
    facts: Pick<MapError, "failures" | "failedIndexes" | "count" | "resultsContainer">,
    partial: readonly unknown[] = [],
  ) {
    super(message, { cause: facts.failures[0]?.error });
    // The message tells the first few; all, with stacks, would push it off the screen.
    Object.defineProperty(this, "failures", { value: facts.failures, enumerable: false });
    Object.defineProperty(this, "partial", { value: partial, enumerable: false });
    this.failedIndexes = facts.failedIndexes;
    this.count = facts.count;
    this.resultsContainer = facts.resultsContainer;
  }

  /** @internal The same error, with the results that there are. */
  withPartial(partial: readonly unknown[]): MapError {
    return new MapError(this.message, this, partial);
  }
}

/** A run was given up by whoever took its outcomes. */
export class ClosedRunError extends AcmeError {
  readonly code = "RUN_CLOSED";

  constructor() {
    super("this run of a map was left before its end: what was not done is cancelled");
  }
}

/** Results of an earlier run are where this one would write. */
export class OutputExistsError extends AcmeError {
  readonly code = "OUTPUT_EXISTS";
  readonly path: string;

  constructor(path: string) {
    super(
      (spell) =>
        `${path} is there already and would be mixed with new results: ` +
        `give another folder (${spell("outputDir")}), or move it away`,
    );
    this.path = path;
  }
}

/** The folder for results cannot be made. */
export class OutputFolderError extends AcmeError {
  readonly code = "OUTPUT_FOLDER";
  readonly path: string;

  constructor(path: string, why: string, cause: unknown) {
    super(
      (spell) =>
        `Cannot make the folder ${path} for results: ${why}. Give another (${spell("outputDir")}).`,
      { cause },
    );
    this.path = path;
  }
}

/** A result does not have the shape that `resultShape` promises; nothing of it was written. */
export class ResultShapeError extends AcmeError {
  readonly code = "RESULT_SHAPE";
  readonly index: number;
  readonly expected: string;
  readonly got: string;

  constructor(index: number, expected: string, got: string) {
    const hasRows = expected.includes(",");
    const flat = hasRows ? ", also as one flat array of as many elements" : "";
    super(
      (spell) =>
        `the result of call ${index} has shape ${got}, but ${spell("resultShape")} asks for ${expected} ` +
        `per call: return that${flat}, or correct ${spell("resultShape")}`,
    );
    this.index = index;
    this.expected = expected;
    this.got = got;
  }
}

/** A file is no serialized result, or is not whole. */
export class SerializedFileError extends AcmeError {
  readonly code = "SERIALIZED_FILE";
  readonly path: string;

  constructor(path: string, why: string, cause: unknown) {
    super(`${path} cannot be read as a serialized result: ${why}`, { cause });
    this.path = path;
  }
}

/** The result of a call was asked for, and cannot be given. */
export class NoResultError extends AcmeError {
  readonly code = "NO_RESULT";
  /** The number of the call. */
  readonly call: number;

  constructor(call: number, why: string, cause?: unknown) {
    super(`there is no result of call ${call}: ${why}`, { cause });
    this.call = call;
  }
}

/** A result cannot be stored as it was asked for; nothing of it was written. */
export class ResultValueError extends AcmeError {
  readonly code = "RESULT_VALUE";
  readonly index: number;

  constructor(index: number, why: Wording, cause: unknown) {
    super((spell) => `the result of call ${index} cannot be stored: ${worded(why, spell)}`, {
      cause,
    });
    this.index = index;
  }
}

/** The arguments of a map, or the files that they name, are not those of the run in its folder. */
export class InputsChangedError extends AcmeError {
  readonly code = "INPUTS_CHANGED";
  readonly path: string;
  /** The first call whose arguments differ; undefined when it is not about one call. */
  readonly index: number | undefined;

  /** @param whatToDo - a sentence */
  constructor(path: string, what: Wording, index?: number, whatToDo?: string) {
    const advice = (spell: Spelling) =>
      whatToDo ??
      `Give the same inputs to go on with that run, or another folder (${spell("outputDir")}) for a new one.`;
    super(
      (spell) => `${path} holds results for other inputs: ${worded(what, spell)}. ${advice(spell)}`,
    );
    this.path = path;
    this.index = index;
  }
}

/** The function of a map is not the one that made the results in its folder. */
export class CodeChangedError extends AcmeError {
  readonly code = "CODE_CHANGED";
  readonly path: string;

  /**
   * @param version - `changes`: in what the versions differ, as far as it is known
   * @param whatToDo - a sentence
   */
  constructor(
    path: string,
    { name, done, changes }: { name: string; done: number; changes: readonly string[] },
    whatToDo: string,
  ) {
    const known = changes.length > 0 ? changes.join("; ") : "its text, captures or imports differ";
    super(`${path} holds ${done} results of another version of ${name} (${known}). ${whatToDo}`);
    this.path = path;
  }
}

/** Another process is working on the run. */
export class RunInUseError extends AcmeError {
  readonly code = "RUN_IN_USE";
  readonly path: string;
  readonly host: string;
  readonly pid: number;

  constructor(path: string, owner: { host: string; pid: number; started: string }) {
    super(
      `${path} is being computed by process ${owner.pid} on ${owner.host} since ${owner.started}: ` +
        "wait for it to end, or stop it, and run this again.",
    );
    this.path = path;
    this.host = owner.host;
    this.pid = owner.pid;
  }
}

/** The folder of a run is gone, full, or in other hands while the run goes on. */
export class RunFolderLostError extends AcmeError {
  readonly code = "RUN_FOLDER_LOST";
  readonly path: string;

  constructor(path: string, why: string, cause?: unknown) {
    super(`The folder of the run, ${path}, cannot be used any more: ${why}`, { cause });
    this.path = path;
  }
}

/** A folder that holds no run, or one that cannot be restored. */
export class NoRunError extends AcmeError {
  readonly code = "NO_RUN";
  readonly path: string;

  constructor(path: string, why: Wording, cause?: unknown) {
    super((spell) => `${path}: ${worded(why, spell)}`, { cause });
    this.path = path;
  }
}

/** A worker does not see the folder that results are to be written to. */
export class FolderNotSharedError extends AcmeError {
  readonly code = "FOLDER_NOT_SHARED";
  readonly path: string;
  readonly hosts: readonly string[];

  constructor(path: string, hosts: readonly string[], why: string) {
    super(
      (spell) =>
        `workers on ${hosts.join(", ")} cannot write results to ${path} (${why}): give an ${spell("outputDir")} ` +
        `on a file system that all nodes share, such as your home folder, or ` +
        `${spell('`output: "memory"`', "--output memory")}.`,
    );
    this.path = path;
    this.hosts = hosts;
  }
}

/** Whoever was asked after a dry run does not want the rest. */
export class DryRunDeclinedError extends AcmeError {
  readonly code = "DRY_RUN_DECLINED";

  constructor() {
    super("no call was sent: the dry run was answered with no");
  }
}

export function systemCodeOf(error: unknown): unknown {
  return typeof error === "object" && error !== null && "code" in error ? error.code : undefined;
}

/** The code of an error of ours, or of a user; null if it has none. */
export function errorCodeOf(error: Error): string | null {
  const code = systemCodeOf(error);
  return typeof code === "string" ? code : null;
}

/** A call of a detached run has no result, because a file of its code changed after the run was submitted. */
export class ScriptEditedError extends AcmeError {
  readonly code = "SCRIPT_EDITED";
  readonly path: string;

  constructor(path: string) {
    super(
      (spell) =>
        `${path} was edited after the run was submitted: undo the edit and resume the run, or resume ` +
        `it with ${spell("resume: { update: true }", "--update")} to compute all calls with the new version`,
    );
    this.path = path;
  }
}

/** A call was killed for exceeding the memory or the time limit of its batch job. */
export class CallKilledError extends AcmeError {
  readonly code = "CALL_KILLED";
  readonly limit: "memory" | "time";

  constructor(limit: "memory" | "time", message: Wording, cause?: unknown) {
    super(message, { cause });
    this.limit = limit;
  }
}

/** SIGKILL is how kernels, batch systems and our nannies end what takes too much memory; a shell reports it as 137. */
export function isOutOfMemory(error: Error): boolean {
  const { code, signal, exitCode, death, limit } = error as Error & Record<string, unknown>;
  if (code === "COMMAND_FAILED") return signal === "SIGKILL" || exitCode === 137;
  if (code === "PYTHON_CRASHED") return error.message.includes("SIGKILL");
  return limit === "memory" || death === "memory" || death === "killed";
}

/** A run is detached and has not ended, so nobody else may compute it. */
export class RunDetachedError extends AcmeError {
  readonly code = "RUN_DETACHED";
  readonly path: string;

  constructor(path: string, state: string) {
    super(
      `${path} holds a detached run whose state is ${state}: wait for it with npx @acme/acme results ` +
        `${shellQuote(path)} --wait, or end it with npx @acme/acme cancel ${shellQuote(path)}`,
    );
    this.path = path;
  }
}
