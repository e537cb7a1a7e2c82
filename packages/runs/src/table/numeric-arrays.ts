// Extracts the numeric arrays from a call's outputs and object fields, without loading any of the run's
// code.
import { convert, type NDArray } from "@acme/hdf5";
import { orElse, sizeOf } from "@acme/runtime/values";
import { objectFiles, readFields, tryAsArray } from "../container/object-files.js";
import type { CallState, RunState, StoredResult } from "../state/run-state.js";
import { arrayShapes, readCallArrays } from "./stored-calls.js";

export interface NumericArray {
  readonly name: string;
  readonly shape: readonly number[];
  readonly data: Float64Array;
  /** The type in which the call returned the elements. */
  readonly dtype?: NDArray["dtype"];
}

/**
 * Returns a finished call's numeric arrays that have more than one element.
 *
 * @throws Error if its files are missing or damaged
 */
export async function numericArrays(state: RunState, call: CallState): Promise<NumericArray[]> {
  const { written, folder } = call.result as StoredResult;
  const outputs = [...arrayShapes(written)].flatMap(([name, shape]) =>
    sizeOf(shape) > 1 ? name : [],
  );
  // The numbers of a Python tuple are columns already.
  const hasOutputs = outputs.length > 0 && written.types?.columns === undefined;
  const namedArrays: [string, NDArray | undefined][] = hasOutputs
    ? [...(await readCallArrays(state, call, outputs))]
    : [];
  for (const file of objectFiles(folder, written)) {
    for (const { path, value } of readFields(file, { readsAll: true }).fields) {
      if (typeof value === "object") namedArrays.push([path.join("."), tryAsArray(value)]);
    }
  }
  return namedArrays.flatMap(([name, array]) => {
    const size = array === undefined ? 0 : sizeOf(array.shape);
    // Skip complex arrays, whose data has two entries per element.
    if (array === undefined || size < 2 || array.data.length !== size) return [];
    const data = orElse(() => convert(array, "float64").data as Float64Array, undefined);
    return data === undefined ? [] : { name, shape: array.shape, data, dtype: array.dtype };
  });
}
