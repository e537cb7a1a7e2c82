// The errors of this package: what Python could not do, what is no pickle, what has no form in
// Python. Bounds that were exceeded are the protocol's LimitError.
import { AcmeError } from "@acme/protocol";

/** There is no Python that could do what was asked, or it failed at it. */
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

  constructor(executable: string, why: string) {
    super(`${executable} ${why}: ${adviceFor(why)}`);
    this.executable = executable;
  }
}

function adviceFor(why: string): string {
  if (why.startsWith("cannot")) return "it must have that path on the workers' machines too";
  if (why.includes("SIGKILL")) return "it has probably run out of memory; give workers more";
  if (why.includes("(143)")) return "it was stopped with SIGTERM";
  return "native code has crashed, or os._exit() was called; see the log of the call";
}

/** Bytes that are no pickle this package reads: damaged, hostile, or of a protocol before 2. */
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

/** A run spec is damaged, of a release of dask that is not known, or asks for the impossible. */
export class RunSpecError extends AcmeError {
  readonly code = "RUN_SPEC";
}
