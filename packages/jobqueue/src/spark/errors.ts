// The errors specific to Spark and its archives. General job-queue errors are in ../errors.ts.
import { AcmeError } from "@acme/protocol";

/** Thrown when the Spark application for the workers cannot be started. */
export class SparkStartError extends AcmeError {
  readonly code = "SPARK_START";
  /** Path of Spark's log; null if Spark writes to the program's output. */
  readonly log: string | null;

  constructor(reason: string, log: string | null, cause?: unknown) {
    const logHint = log === null ? "" : `; Spark's full output is in ${log}`;
    super(`Spark was not started: ${reason}${logHint}`, { cause });
    this.log = log;
  }
}

/** Thrown when `acme spark pack` cannot create its archive. */
export class PackError extends AcmeError {
  readonly code = "PACK_FAILED";
}
