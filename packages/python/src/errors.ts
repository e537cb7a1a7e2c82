// The errors for failed Python processes, invalid pickles and unconvertible values. Exceeded limits throw
// the protocol's LimitError instead.
import { AcmeError } from "@acme/protocol";

/** No suitable Python is available, or it failed to handle a request. */
export class PythonError extends AcmeError {
  readonly code: "PYTHON_UNAVAILABLE" | "PYTHON_FAILED";

  constructor(code: PythonError["code"], message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** Thrown when the Python process of a call cannot start or crashes. */
export class PythonCrashError extends AcmeError {
  readonly code = "PYTHON_CRASHED";
  /** The Python interpreter that was used. */
  readonly executable: string;

  constructor(executable: string, reason: string) {
    super(`${executable} ${reason}: ${adviceFor(reason)}`);
    this.executable = executable;
  }
}

function adviceFor(reason: string): string {
  if (reason.startsWith("cannot")) return "it must have that path on the workers' machines too";
  if (reason.includes("SIGKILL")) return "it has probably run out of memory; give workers more";
  if (reason.includes("(143)")) return "it was stopped with SIGTERM";
  return "native code has crashed, or os._exit() was called; see the log of the call";
}

/** A pickle is damaged or uses an unsupported protocol (older than 2). */
export class PickleFormatError extends AcmeError {
  readonly code = "PICKLE_FORMAT";
  /** Byte offset inside the pickle. */
  readonly offset: number;

  constructor(message: string, offset: number) {
    super(`${message}, at byte ${offset} of a pickle`);
    this.offset = offset;
  }
}

/** Thrown when a JavaScript value cannot be converted to Python. */
export class PythonValueError extends AcmeError {
  readonly code = "PYTHON_VALUE";
}

/** A run spec is damaged, inconsistent, or from an unsupported Dask release. */
export class RunSpecError extends AcmeError {
  readonly code = "RUN_SPEC";
}
