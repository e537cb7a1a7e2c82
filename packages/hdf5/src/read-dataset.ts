// The elements of a dataset that inspect-file.ts has found: as an array in memory, or as a member of
// another file, copied while that is written.
import { type Dtype, isNumericDtype, itemBytes, type NDArray, numericInfo } from "./dtype.js";
import { readInto } from "./file-range.js";
import { type DatasetSummary, readTexts } from "./inspect-file.js";
import { dataset, type Member, streamedDataset } from "./tree.js";

/** Class of text of variable length, whose elements only refer to a heap. */
const VARIABLE_LENGTH = 9;

/**
 * The array that elements stand for, as they lie in a file. Numbers are not copied.
 *
 * @param bytes - they begin at a multiple of the size of one element
 * @param dtype - a type of numbers, or of text of one width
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
  const [all, width] = [Buffer.from(buffer, byteOffset, length), itemBytes(dtype)];
  const data = Array.from({ length: length / width }, (_, i) => {
    const field = all.subarray(i * width, (i + 1) * width);
    const end = field.indexOf(0);
    return field.toString("utf8", 0, end < 0 ? width : end);
  });
  return { data, shape, dtype };
}

/**
 * Reads all elements of one dataset.
 *
 * @param path - the file that it is in
 * @param summary - which one, as {@link inspectFile} describes it
 * @returns undefined for one that was compressed or is virtual
 * @throws Hdf5Error `read-failed`; errors of the file system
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
 * A copy of one dataset, for another file.
 *
 * @param path - the file that it is in; it has to stay until the copy is written
 * @param summary - which one, as {@link inspectFile} describes it
 * @returns undefined for one that was compressed or is virtual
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
