// The types that the text and workbook readers return to read-table.ts, and their common error.
import type { ValueType } from "@acme/config";
import { AcmeError } from "@acme/protocol";

/** Thrown when a file cannot be parsed as a table. */
export class TableError extends AcmeError {
  readonly code = "TABLE";
  /** Path of the file. */
  readonly file: string;
  /** Line number of the problem, starting at 1. */
  readonly line: number | undefined;

  constructor(file: string, line: number | undefined, reason: string, cause?: unknown) {
    super(`${file}${line === undefined ? "" : `, line ${line}`}: ${reason}`, { cause });
    this.file = file;
    this.line = line;
  }
}

/** One record, and the line that it begins in. */
export interface Line {
  readonly line: number;
  readonly cells: readonly string[];
}

/** The rows of a file that are not empty, the header first. */
export interface TableFile {
  readonly lines: readonly Line[];
  /** True if numbers may have a decimal comma, because values are separated by semicolons. */
  readonly hasCommas: boolean;
  /** By position: the type of each column whose cells are stored as text or as booleans. */
  readonly storedTypes: readonly (ValueType | undefined)[];
  /** True for a workbook, in which numbers may be stored as text by accident. */
  readonly isWorkbook?: boolean;
}

/** @internal Values that were probably not meant as they are read. A map does not begin calls with them. */
export interface Ambiguity {
  /** Names the cause, and how to say what is meant. */
  readonly text: string;
  /** Set if only calls that use this column are affected. */
  readonly column?: string | undefined;
}

/** The callbacks that a table reader gets from its caller. */
export interface ReadCallbacks {
  readonly onWarning: (message: string) => void;
  readonly onAmbiguity: (ambiguity: Ambiguity) => void;
  readonly usesColumn: (name: string) => boolean;
}

/** A decoded text file or sheet, whose table may begin below its first line. */
export interface TableSource {
  /** Reads the table as if the lines before `firstLine` were empty. Throws a TableError if it is malformed. */
  readonly read: (firstLine: number, use: ReadCallbacks) => TableFile;
  /** Returns the header below a title or comments, or undefined if there is no unmistakable one. */
  readonly findHeader: () => Line | undefined;
}
