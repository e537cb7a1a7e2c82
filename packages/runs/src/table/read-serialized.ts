// Reads the whole value of a result that is not in HDF5. Functions in it are loaded.
// Knows nothing of the run that it belongs to.

import { readFile } from "node:fs/promises";
import { expectKind } from "@acme/protocol";
import { readPythonPickle } from "@acme/python";
import { decodeValue } from "@acme/serialize";
import { SerializedFileError, systemCodeOf } from "../errors.js";
import { readFrames } from "../files/frame-files.js";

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
  try {
    if (path.endsWith(".pickle")) return readPythonPickle(await readFile(path)) as T;
    return (await decodeValue(readFrames(path))) as T;
  } catch (error) {
    throw new SerializedFileError(path, whyNot(path, error), error);
  }
}

function whyNot(path: string, error: unknown): string {
  if (systemCodeOf(error) === "ENOENT")
    return "there is no such file; see the paths that compute() gives";
  if (path.endsWith(".h5")) return "it is HDF5: read it with readResults(folder), h5wasm or h5py";
  return `${(error as Error).message}. If it is damaged, delete it and resume the run`;
}
