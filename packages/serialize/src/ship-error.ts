// The errors and warnings of serialization. An error message states the problem, its cause, the path to the
// value and a remedy.
import { AcmeError } from "@acme/protocol";
import { adviceFor } from "./library-advice.js";

/** Why a function or value could not be shipped, or not be loaded. */
export type ShipErrorCode =
  | "PRIVATE_STATE"
  | "PRIVATE_SCOPE"
  | "NOT_CALLABLE"
  | "ACCESSOR"
  | "LEXICAL_THIS"
  | "SUPER"
  | "UNRESOLVED"
  | "USER_GLOBAL"
  | "SET_UP_LEFT_BEHIND"
  | "CHANGES_VARIABLE"
  | "EVAL"
  | "LIVE_OBJECT"
  | "UNIQUE_SYMBOL"
  | "PROXY"
  | "NATIVE_CODE"
  | "NOT_INITIALISED"
  | "NOT_IMPORTABLE"
  | "MODULE_MISMATCH"
  | "MODULE_OUTDATED"
  | "MODULE_NOT_FOUND"
  | "MODULE_FAILED"
  | "TYPESCRIPT_SUPPORT"
  | "CAPTURE_SIZE"
  | "CYCLIC_CLASS"
  | "SYNTAX"
  | "BAD_DOCUMENT"
  | "NO_INSPECTOR";

/** The parts of a {@link FunctionShipError}. */
export interface ShipProblem {
  /** What cannot be serialized, and why. */
  readonly what: string;
  /** What the user should do instead. */
  readonly hint?: string | undefined;
  /** The path to the offending value, outermost first. */
  readonly path?: readonly string[] | undefined;
  /** `file:line:column` of the function at fault, if known. */
  readonly location?: string | undefined;
  readonly cause?: unknown;
}

/**
 * Thrown when a function or value cannot be serialized, or cannot be loaded on the worker.
 *
 * @example
 * ```ts
 * try {
 *   await packFunction(() => socket.write("x"));
 * } catch (error) {
 *   if (isAcmeError(error, "LIVE_OBJECT")) console.error(error.message);
 * }
 * ```
 */
export class FunctionShipError extends AcmeError {
  /** Stable identifier of the cause. */
  readonly code: ShipErrorCode;
  /** Path to the offending value, outermost first. */
  readonly path: readonly string[];
  /** `file:line:column` of the function at fault; undefined when no function was involved. */
  readonly location: string | undefined;

  constructor(code: ShipErrorCode, problem: ShipProblem) {
    super(
      formatMessage(problem),
      problem.cause === undefined ? undefined : { cause: problem.cause },
    );
    this.code = code;
    this.path = problem.path ?? [];
    this.location = problem.location;
  }
}

function formatMessage(problem: ShipProblem): string {
  const lines = [problem.what];
  if (problem.path !== undefined && problem.path.length > 0) {
    lines.push(pathLine(problem.path));
  }
  const hint = adviceFor(problem.hint, problem.path ?? [], problem.location);
  if (hint !== undefined) lines.push(`  what to do: ${hint}`);
  return lines.join("\n");
}

const pathLine = (path: readonly string[]): string => `  reached through: ${path.join(" -> ")}`;

/**
 * Changes the `path` of a {@link FunctionShipError}, in its message and stack too. The error may have
 * come from another process, or be the cause of one that quotes it. Other errors stay as they are.
 */
export function renamePath(
  error: Error,
  rename: (path: readonly string[]) => readonly string[],
): void {
  const { path } = [error, error.cause].find(hasPath) ?? {};
  if (path === undefined || !error.message.includes(pathLine(path))) return;
  const renamed = rename(path);
  const replacePath = (text = "") => text.replace(pathLine(path), () => pathLine(renamed));
  const fields = { message: replacePath(error.message), stack: replacePath(error.stack) };
  Object.assign(error, fields, hasPath(error) && { path: renamed });
}

const hasPath = (error: unknown): error is Pick<FunctionShipError, "path"> =>
  Array.isArray((error as { path?: unknown } | null | undefined)?.path);

/** A warning about a serialized function or value, shown to the user once. */
export interface FunctionWarning {
  readonly code:
    | "ASSIGNS_CAPTURE"
    | "CHANGED_MODULE"
    | "LARGE_CAPTURE"
    | "RECREATED_CONST"
    | "SHARED_MEMORY"
    | "USER_GLOBAL"
    | "USES_THIS";
  readonly message: string;
  /** `file:line:column` of the function. */
  readonly location: string | undefined;
}

/**
 * One step of a path into a value: an index, a key, or a phrase such as `captured variable 'db'`. Steps are
 * formatted only if there is an error.
 */
export type Step = string | number | { readonly phrase: string };

/** Formats a path. Phrases stay separate, and consecutive keys are joined, as in `.pool[2]`. */
export function describePath(steps: readonly Step[]): string[] {
  const phrases: string[] = [];
  let joinedKeys = "";
  const flush = () => {
    if (joinedKeys !== "") phrases.push(joinedKeys);
    joinedKeys = "";
  };
  for (const step of steps) {
    if (typeof step === "object") {
      flush();
      phrases.push(step.phrase);
    } else joinedKeys += typeof step === "number" ? `[${step}]` : keyText(step);
  }
  flush();
  return phrases;
}

function keyText(key: string): string {
  return /^[\p{ID_Start}$_][\p{ID_Continue}$]*$/u.test(key)
    ? `.${key}`
    : `[${JSON.stringify(key)}]`;
}
