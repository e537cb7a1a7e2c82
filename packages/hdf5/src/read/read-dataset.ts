// Reads a dataset found by inspect-file.ts into memory, or copies it into another file.
import {
  type Dtype,
  isNumericDtype,
  itemBytes,
  type NDArray,
  numericInfo,
} from "../arrays/dtype.js";
import { readInto } from "../publish/file-range.js";
import { dataset, type Member, streamedDataset } from "../tree.js";
import { type DatasetSummary, readTexts } from "./inspect-file.js";

/** The datatype class of variable-length strings, whose elements are heap references. */
const VARIABLE_LENGTH = 9;

/**
 * Interprets the stored bytes of a dataset as an array. Numeric data is not copied.
 *
 * @param bytes - must be aligned to the element size
 * @param dtype - a numeric or fixed-width string type
 * @example
 * arrayOfBytes(new Uint8Array(16), "float64", [2]); // two zeros
 */
export function arrayOfBytes(bytes: Uint8Array, dtype: Dtype, shape: readonly number[]): NDArray {
  const { buffer, byteOffset, length } = bytes;
  if (isNumericDtype(dtype)) {
    const View = numericInfo(dtype).create(0).constructor as Float64ArrayConstructor;
    const data = new View(buffer as ArrayBuffer, byteOffset, length / View.BYTES_PER_ELEMENT);
    return { data, shape, dtype };
  }
  const [allBytes, width] = [Buffer.from(buffer, byteOffset, length), itemBytes(dtype)];
  const data = Array.from({ length: length / width }, (_, i) => {
    const field = allBytes.subarray(i * width, (i + 1) * width);
    const end = field.indexOf(0);
    return field.toString("utf8", 0, end < 0 ? width : end);
  });
  return { data, shape, dtype };
}

/**
 * Reads all elements of a dataset.
 *
 * @param path - the file that contains the dataset
 * @param summary - the dataset's description from {@link inspectFile}
 * @returns undefined if the dataset is compressed or virtual
 * @throws Hdf5Error `read-failed`; file system errors are passed on
 * @example
 * await publishFile("f_0.h5", file({ members: { result_0: dataset([1, 2]) } }));
 * const found = await inspectFile("f_0.h5");
 * console.log(await readDataset("f_0.h5", found.datasets[0]));
 */
export async function readDataset(
  path: string,
  { shape, dtype, textType, contiguous, elements, within }: DatasetSummary,
): Promise<NDArray | undefined> {
  if (contiguous === undefined) return undefined;
  const { at = 0, bytes } = contiguous;
  const type = dtype ?? textType;
  if (type === undefined)
    return { data: await readTexts(path, at, bytes, within), shape, dtype: "str" };
  return arrayOfBytes(elements ?? readInto(path, at, new Uint8Array(bytes)), type, shape);
}

/**
 * Returns a member that copies a dataset into another file.
 *
 * @param path - the source file, which must exist until the copy is written
 * @param summary - the dataset's description from {@link inspectFile}
 * @returns undefined if the dataset is compressed or virtual
 * @example
 * await publishFile("f_0.h5", file({ members: { result_0: dataset([1, 2]) } }));
 * const found = await inspectFile("f_0.h5");
 * const copy = await copyDataset("f_0.h5", found.datasets[0]);
 * await publishFile("f.h5", file({ members: { result_0: copy } }));
 */
export async function copyDataset(
  path: string,
  summary: DatasetSummary,
): Promise<Member | undefined> {
  const { shape, datatype, contiguous } = summary;
  if (contiguous === undefined) return undefined;
  if ((datatype[0]! & 0x0f) === VARIABLE_LENGTH) {
    return dataset((await readDataset(path, summary)) as NDArray);
  }
  const { at = 0, bytes } = contiguous;
  return streamedDataset({ shape, dtype: datatype, blocks: () => [{ path, at, length: bytes }] });
}
