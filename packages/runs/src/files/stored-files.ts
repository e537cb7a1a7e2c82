// Locates the bytes of a result's files. Readers can then treat a result in its own file and a result in a
// pack (a file with many results) alike.
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { type FileSummary, inspectFile } from "@acme/hdf5";
import { type FilePart, type FileStart, readStart } from "./frame-files.js";
import type { WrittenResult } from "./result-files.js";

/** One file of a result. */
export interface StoredFile {
  /** The logical file name, whose extension gives the format. */
  readonly name: string;
  /** The path of the file or pack that contains the bytes. */
  readonly path: string;
  /** The range within a pack. Undefined for a separate file. */
  readonly part?: FilePart | undefined;
  /** Its size and checksum as it was written, where those are known. */
  readonly written?: Pick<WrittenResult, "bytes" | "crc32"> | undefined;
  /** All its bytes, if they are in memory already. */
  readonly content?: Buffer | undefined;
}

/** @param name - one of the files in `apart`; defaults to the result's main file */
export function storedFile(folder: string, result: WrittenResult, name = result.file): StoredFile {
  const { file, bytes, apart = [], packed } = result;
  const written = name === file ? result : undefined;
  if (packed === undefined) return { name, path: join(folder, name), written };
  const sizes = [bytes, ...(packed.apartBytes ?? [])];
  const k = 1 + apart.indexOf(name);
  const at = sizes.slice(0, k).reduce((sum, size) => sum + size, packed.at);
  return { name, path: join(folder, packed.pack), part: { at, length: sizes[k] ?? 0 }, written };
}

/** @throws Error if the file's size, or a small file's checksum, has changed since it was written */
export function readCheckedStart({ name, path, part, written, content }: StoredFile): FileStart {
  const start = content
    ? { path, size: content.length, origin: part?.at ?? 0, bytes: content }
    : readStart(path, part);
  const { bytes, size } = start;
  if (written === undefined) return start;
  if (size === written.bytes && (bytes.length < size || crc32(bytes) === written.crc32))
    return start;
  throw new Error(`${name} has changed since it was written`);
}

/**
 * Summarizes a stored HDF5 file. Its datasets can then be read from `file.path`.
 *
 * @returns undefined if it is not a complete HDF5 file
 * @throws as {@link readCheckedStart} does
 */
export function inspectStored(
  file: StoredFile,
  names?: readonly string[],
): Promise<FileSummary | undefined> {
  const { path, bytes, size, origin } = readCheckedStart(file);
  const content = bytes.length === size ? bytes : undefined;
  return inspectFile({ path, at: origin, size, content }, names);
}
