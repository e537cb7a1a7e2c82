// Reads the complete value of a `.msgpack` or `.pickle` result, loading any JavaScript functions in it.

import { expectKind } from "@acme/protocol";
import { readPythonPickle } from "@acme/python";
import { isGone } from "@acme/runtime/files";
import { decodeValue } from "@acme/serialize";
import { SerializedFileError } from "../errors.js";
import { readFrames, readPart, readStart } from "../files/frame-files.js";
import type { StoredFile } from "../files/stored-files.js";

/**
 * Reads a result from a `.msgpack` or `.pickle` file, as written by `output: "serialized"` and for values that HDF5
 * cannot hold. Functions in a msgpack file are loaded, so read only files you trust. Pickles are never executed:
 * Python-only values become a `PythonObject`.
 *
 * @param path - one of the paths that `compute()` returns
 * @throws SerializedFileError if the file is missing, damaged or of another format
 * @example
 * ```ts
 * const paths = await new ParallelMap(fit, subjects).compute({ output: "serialized" });
 * const fits = await Promise.all(paths.map((path) => readSerialized<Fit>(path)));
 * ```
 */
export async function readSerialized<T = unknown>(path: string): Promise<T> {
  expectKind(["the file of readSerialized()", path], "text", 'readSerialized("f_0.msgpack")');
  return (await readObject({ name: path, path })) as T;
}

/**
 * Like `readSerialized`, for a file that may be in a pack.
 *
 * @throws SerializedFileError
 */
export async function readObject({ name, path, part }: StoredFile): Promise<unknown> {
  try {
    if (!name.endsWith(".pickle")) return await decodeValue(readFrames(path, part));
    const start = readStart(path, part);
    const { buffer, byteOffset, length } = readPart(start, { at: 0, length: start.size });
    return readPythonPickle(Buffer.from(buffer, byteOffset, length));
  } catch (error) {
    throw new SerializedFileError(path, readProblem(path, error), error);
  }
}

function readProblem(path: string, error: unknown): string {
  if (isGone(error)) return "there is no such file; see the paths that compute() gives";
  if (path.endsWith(".h5")) return "it is HDF5: read it with readResults(folder), h5wasm or h5py";
  if (path.endsWith(".pack"))
    return `${(error as Error).message}. A pack is read with readResults(folder)`;
  return `${(error as Error).message}. If it is damaged, delete it and resume the run`;
}
