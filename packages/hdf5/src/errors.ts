// The package's error class. Like acme's other errors, it has a `code`, structured fields and a `cause`.

/** Identifies the kind of error. */
export type Hdf5ErrorCode =
  | "unsupported-value"
  | "ragged-array"
  | "mixed-array"
  | "unknown-dtype"
  | "lossy-conversion"
  | "invalid-view"
  | "invalid-name"
  | "invalid-text"
  | "invalid-path"
  | "invalid-option"
  | "invalid-selection"
  | "attribute-too-large"
  | "message-too-large"
  | "unsupported-host"
  | "disk-full"
  | "write-failed"
  | "read-failed";

/** Structured details of an error, such as `{ path, bytes }`. */
export type ErrorFields = Readonly<Record<string, string | number | bigint>>;

/**
 * The class of all operational errors that this package throws.
 *
 * @example
 * try {
 *   asArray([[1, 2], [3]]);
 * } catch (error) {
 *   if (error instanceof Hdf5Error && error.code === "ragged-array") console.log(error.fields);
 * }
 */
export class Hdf5Error extends Error {
  override readonly name = "Hdf5Error";
  readonly code: Hdf5ErrorCode;
  readonly fields: ErrorFields;

  constructor(code: Hdf5ErrorCode, message: string, fields: ErrorFields = {}, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
    this.fields = fields;
  }
}
