// The names of the files in which a call's results are stored.

/** Returns the name of a call's result file, such as `f_3.h5`. */
export const payloadFile = (name: string, index: number, extension = "h5"): string =>
  `${name}_${index}.${extension}`;

/** Returns the file name for an output that HDF5 cannot hold, such as `f_3.result_1.msgpack`. */
export const outputFile = (name: string, index: number, output: number): string =>
  `${name}_${index}.result_${output}.msgpack`;

/** Maps output names to their separate files, as in `{ result_1: "f_3.result_1.msgpack" }`. */
export const separateOutputs = (
  files: readonly string[] = [],
  folder = "",
): Readonly<Record<string, string>> =>
  Object.fromEntries(files.map((file) => [file.split(".").at(-2) as string, folder + file]));

/** Whether a value is a bare file name, without any directory part. */
export const isFileName = (name: unknown): name is string =>
  typeof name === "string" && /^[^/\\\0]+$/.test(name) && name !== "." && name !== "..";
