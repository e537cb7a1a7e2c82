// A pickled data frame cannot be read without its Python library. So `frames.py` puts the frames and series of a
// result, as plain columns, in an extra block at the start of its pickle (see pickled-fields.ts).
// `readPickledFrames` reads that block, and the types describe its contents.
import { readBlock } from "./pickled-fields.js";

const signature = Buffer.from("acme frames 1\n");

/** @internal A vector. */
export interface FrameValues {
  /** The NumPy name of the elements' type, or `str`. */
  readonly elements: string;
  /** Little-endian numbers, or UTF-8 texts that each end in NUL. It is a view of the pickle. */
  readonly data: Buffer;
  readonly length: number;
  /** Whether each text is a value in JSON. */
  readonly isJson?: boolean;
  /** The type in the frame, such as `Int64` or `category`. For times, it is NumPy's. */
  readonly dtype?: string;
  /** The unit in which times are counted. Dates count from 1970, in UTC if they have a zone. */
  readonly unit?: string;
  readonly timeZone?: string | null;
}

/** @internal A column, or a level of the index. It has only a name and a label if it could not be converted. */
export interface FrameColumn extends Partial<FrameValues> {
  /** The label as text, or null if there is none. */
  readonly name: string | null;
  /** The label in JSON. */
  readonly label: string;
  /** One byte per row, which is 1 for a missing value. */
  readonly missing?: Buffer;
  /** What a column of integers has in place of missing values. No other row has it. */
  readonly fill?: number | bigint;
  readonly categories?: FrameValues;
  readonly isOrdered?: boolean;
}

/** @internal */
export interface Frame {
  /** The library and class, such as `pandas.Series`. */
  readonly type: string;
  /** Empty if the rows are only numbered. */
  readonly index: readonly FrameColumn[];
  readonly columns: readonly FrameColumn[];
  /** The names of the levels of the column labels, in JSON. */
  readonly columnLevels?: string | null;
  /** Whether it has pandas' `attrs`, which are not converted. */
  readonly hasAttrs?: boolean;
}

/**
 * @internal A part of a result that has frames. A list or dict with frames is `opened`, and its entries
 * follow. A `value` is something beside a frame that cannot be read from the pickle itself.
 */
export type FramePart =
  | readonly [path: readonly string[], kind: "frame", frame: Frame]
  | readonly [path: readonly string[], kind: "value" | "opened", value: unknown];

/** @internal Reads the columns of a result's frames. A stored result may have none. */
export const readPickledFrames = (pickle: Uint8Array): readonly FramePart[] =>
  (readBlock(pickle, signature) ?? []) as FramePart[];
