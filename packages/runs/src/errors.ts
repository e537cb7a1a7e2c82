// Errors about run folders and about writing or reading a single result. The client defines the errors of a
// whole map.

import { AcmeError } from "@acme/protocol";
import { renderWording, type Wording } from "@acme/runtime/text";

/** Thrown when the output folder already contains files that would be mixed with the new results. */
export class OutputExistsError extends AcmeError {
  readonly code = "OUTPUT_EXISTS";
  /** Path of the existing results. */
  readonly path: string;

  constructor(path: string) {
    super(
      (spell) =>
        `${path} already exists and would be mixed with new results: ` +
        `give another folder (${spell("outputDir")}), or move it away`,
    );
    this.path = path;
  }
}

/** Thrown when the output folder cannot be created. */
export class OutputFolderError extends AcmeError {
  readonly code = "OUTPUT_FOLDER";
  /** Path of the folder. */
  readonly path: string;

  constructor(path: string, reason: string, cause: unknown) {
    super(
      (spell) =>
        `Cannot make the folder ${path} for results: ${reason}. Give another (${spell("outputDir")}).`,
      { cause },
    );
    this.path = path;
  }
}

/** Thrown when a result does not match `resultShape`. The result is not written. */
export class ResultShapeError extends AcmeError {
  readonly code = "RESULT_SHAPE";
  /** Number of the call (its `taskId`), which may differ from its position after an update of the run. */
  readonly index: number;
  /** The expected shape, as text. */
  readonly expected: string;
  /** The actual shape, as text. */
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

/** Thrown when {@link readSerialized} finds a file missing, damaged or of another format. */
export class SerializedFileError extends AcmeError {
  readonly code = "SERIALIZED_FILE";
  /** Path of the file. */
  readonly path: string;

  constructor(path: string, reason: string, cause: unknown) {
    super(`${path} cannot be read as a serialized result: ${reason}`, { cause });
    this.path = path;
  }
}

/** Thrown when the result of a call is requested but is missing, failed or damaged. */
export class NoResultError extends AcmeError {
  readonly code = "NO_RESULT";
  /** Id of the call. */
  readonly call: number;

  constructor(call: number, reason: string, cause?: unknown, name = `call ${call}`) {
    super(`there is no result of ${name}: ${reason}`, { cause });
    this.call = call;
  }
}

/** Thrown when a result cannot be stored in the requested format or dtype. The result is not written. */
export class ResultValueError extends AcmeError {
  readonly code = "RESULT_VALUE";
  /** Number of the call (its `taskId`), which may differ from its position after an update of the run. */
  readonly index: number;

  constructor(index: number, reason: Wording, cause: unknown) {
    super(
      (spell) => `the result of call ${index} cannot be stored: ${renderWording(reason, spell)}`,
      {
        cause,
      },
    );
    this.index = index;
  }
}

/** Thrown when another process is already computing the run. */
export class RunInUseError extends AcmeError {
  readonly code = "RUN_IN_USE";
  /** Path of the run folder. */
  readonly path: string;
  /** Host of the other process. */
  readonly host: string;
  /** Id of the other process. */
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

/** Thrown when the run folder is deleted or is taken over by another process during a run. */
export class RunFolderLostError extends AcmeError {
  readonly code = "RUN_FOLDER_LOST";
  /** Path of the run folder. */
  readonly path: string;

  constructor(path: string, reason: string, cause?: unknown) {
    super(`The folder of the run, ${path}, cannot be used any more: ${reason}`, { cause });
    this.path = path;
  }
}

/** Thrown before a run folder is changed, if a symbolic link in it could lead the change elsewhere. */
export class RunFolderLinkError extends AcmeError {
  readonly code = "RUN_FOLDER_LINK";
  /** Path of the link. */
  readonly path: string;

  constructor(path: string) {
    super(
      `${path} is a symbolic link, and acme does not write or delete through links in a run folder: ` +
        "remove the link, or replace it with what it points to",
    );
    this.path = path;
  }
}

/** Thrown when a folder contains no run, or a run that cannot be loaded. */
export class NoRunError extends AcmeError {
  readonly code = "NO_RUN";
  /** Path of the folder. */
  readonly path: string;

  constructor(path: string, reason: Wording, cause?: unknown) {
    super((spell) => `${path}: ${renderWording(reason, spell)}`, { cause });
    this.path = path;
  }
}
