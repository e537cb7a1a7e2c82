// The forms in which Python returns the result of a call, and the value that is stored for each.
// `results.py` and `pickled.py` are the other side.
import {
  markPythonOriginal,
  markPythonTuple,
  markPythonTypes,
  PickledResult,
  type PythonTypes,
  type ReturnedKind,
  tuple,
} from "@acme/runs/write";

/**
 * A result from Python. The kind determines what the value holds:
 * - `list`: one entry per dataset.
 * - `tuple`: the same; a single dataset is a scalar.
 * - `named`: a tuple's names if any, and one entry per dataset.
 * - `outputs`: a tuple that is stored as one value.
 * - `pickle`: the pickled bytes of a value that only Python can read; if they are many, a list of pieces.
 * - `typed`: the Python types, the names if any, one entry per dataset, and what kind of value they were.
 */
export type PythonResult = readonly [
  kind: "value" | "list" | "tuple" | "named" | "outputs" | "pickle" | "typed",
  value: unknown,
];

/** What a Python call returns. Only the script on Dask's workers adds the duration. */
export type PythonReport = readonly [...PythonResult, shown?: string, durationMs?: number];

type TypedResult = [PythonTypes, string[], unknown[], ReturnedKind];

export function resultToStore([kind, value]: PythonResult): unknown {
  if (kind === "pickle") return new PickledResult(...[value as Uint8Array[]].flat());
  if (kind === "outputs") return markPythonTuple(value as unknown[]);
  if (kind === "typed") {
    const [types, names, outputs, original] = value as TypedResult;
    const marked = markPythonTypes(markPythonTuple(tuple(...outputs), names), types);
    return markPythonOriginal(marked, original);
  }
  if (kind === "value") return value;
  if (kind !== "named") {
    const outputs = tuple(...(value as unknown[]));
    if (kind === "list") return markPythonOriginal(outputs, "list");
    return outputs.length === 1 ? markPythonOriginal(outputs, "scalar") : outputs;
  }
  const [names, outputs] = value as [string[], unknown[]];
  return markPythonTuple(tuple(...outputs), names);
}
