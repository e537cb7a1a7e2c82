// Reads the results of individual calls from the stacked array `result_0` of a container.
import {
  arrayOfBytes,
  convert,
  type DatasetSummary,
  type Dtype,
  inspectFile,
  missingElement,
  type NDArray,
  readDataset,
  readInto,
} from "@acme/hdf5";
import { sizeOf } from "@acme/runtime/values";
import type { ResultLayout } from "../files/result-values.js";
import { storageLimits } from "../limits.js";
import type { StoredRun } from "../records/run-file.js";
import { returnedTypeAttribute } from "./missing-integers.js";

interface StoredStack {
  readonly path: string;
  readonly whole: DatasetSummary;
  readonly layout: ResultLayout;
  /** The length of each result, if lengths vary. */
  readonly lengths: NDArray | undefined;
  /** The type of the results, if the array has a wider one. */
  readonly returnedType: string | undefined;
}

/** Get one from `open`. `read` then cuts the results of some calls out of the array, and removes their padding. */
export class StackedReader {
  /** How many consecutive calls may be read together. */
  readonly callsAtOnce: number;
  readonly #stack: StoredStack;
  readonly #dtype: Dtype;
  readonly #elementBytes: number;
  /** The shape of one result, including padding. */
  readonly #slot: readonly number[];
  readonly #raggedAxis: number;

  /** @returns undefined unless the container has such an array */
  static async open({ rules: { layout }, paths }: StoredRun): Promise<StackedReader | undefined> {
    const path = paths.container;
    const summary = layout && (await inspectFile(path, ["result_0", "result_0_lengths"]));
    const [dataset, lengthsDataset] = summary?.datasets ?? [];
    const lengths = lengthsDataset && (await readDataset(path, lengthsDataset));
    const returnedType = summary?.attributes.get(returnedTypeAttribute) as string | undefined;
    return layout && dataset
      ? new StackedReader({ path, whole: dataset, layout, lengths, returnedType })
      : undefined;
  }

  private constructor(stack: StoredStack) {
    const { whole, layout } = stack;
    this.#stack = stack;
    this.#dtype = (whole.dtype ?? whole.textType) as Dtype;
    this.#elementBytes = missingElement(this.#dtype).length;
    this.#slot = whole.shape.toSpliced(layout.stackAt, 1);
    this.#raggedAxis = layout.slot.indexOf(Number.POSITIVE_INFINITY);
    this.callsAtOnce = storageLimits.stackBytes / (sizeOf(this.#slot) * this.#elementBytes);
  }

  /** Returns the shape of one call's result, without padding. */
  shapeAt(position: number): readonly number[] {
    const length = this.#stack.lengths?.data[position];
    return length === undefined ? this.#slot : this.#slot.with(this.#raggedAxis, Number(length));
  }

  /** @param positions - in ascending order */
  read(positions: readonly number[]): Map<number, NDArray> {
    const { path, whole, layout, returnedType } = this.#stack;
    const { shape, contiguous } = whole;
    const { stackAt } = layout;
    const [first = 0, last = 0] = [positions[0], positions.at(-1)];
    // In the stacked array, a result is split into contiguous pieces of this size. There is one piece for
    // each index of the dimensions that precede the call dimension.
    const pieceBytes = sizeOf(shape.slice(stackAt + 1)) * this.#elementBytes;
    const rowCount = sizeOf(shape.slice(0, stackAt));
    const strideBytes = (shape[stackAt] as number) * pieceBytes;
    const spanBytes = (last - first + 1) * pieceBytes;
    const results = positions.map(() => Buffer.alloc(rowCount * pieceBytes));
    // Read several rows at once, because a piece is a single element if calls are the last dimension.
    const rowsPerRead = Math.max(
      1,
      Math.min(rowCount, Math.floor(storageLimits.blockBytes / (strideBytes || 1))),
    );
    const block = Buffer.allocUnsafe((rowsPerRead - 1) * strideBytes + spanBytes);
    for (let from = 0; from < rowCount; from += rowsPerRead) {
      const count = Math.min(rowsPerRead, rowCount - from);
      const start = (contiguous?.at ?? 0) + from * strideBytes + first * pieceBytes;
      readInto(path, start, block.subarray(0, (count - 1) * strideBytes + spanBytes));
      for (const [k, at] of positions.entries()) {
        for (let row = 0; row < count; row++) {
          const begin = row * strideBytes + (at - first) * pieceBytes;
          block.copy(results[k] as Buffer, (from + row) * pieceBytes, begin, begin + pieceBytes);
        }
      }
    }
    return new Map(
      positions.map((at, k) => {
        const array = this.#cropPadding(results[k] as Buffer, at);
        return [at, returnedType === undefined ? array : convert(array, returnedType)];
      }),
    );
  }

  #cropPadding(padded: Buffer, position: number): NDArray {
    const shape = this.shapeAt(position);
    if (this.#raggedAxis < 0) return arrayOfBytes(padded, this.#dtype, shape);
    const [paddedBytes = 0, usedBytes = 0] = [this.#slot, shape].map(
      (sizes) => sizeOf(sizes.slice(this.#raggedAxis)) * this.#elementBytes,
    );
    const lineCount = sizeOf(shape.slice(0, this.#raggedAxis));
    for (let i = 0; i < lineCount; i++)
      padded.copyWithin(i * usedBytes, i * paddedBytes, i * paddedBytes + usedBytes);
    return arrayOfBytes(padded.subarray(0, lineCount * usedBytes), this.#dtype, shape);
  }
}
