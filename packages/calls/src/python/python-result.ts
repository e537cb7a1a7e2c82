// The forms in which Python returns the result of a call, and the value that is stored for each.
// `results.py` and `pickled.py` are the other side.
import {
  markPythonTuple,
  markPythonTypes,
  PickledResult,
  type PythonTypes,
  tuple,
} from "@acme/runs/write";

/**
 * A result from Python. The kind determines what the value holds:
 * - `tuple`: one entry per dataset.
 * - `named`: the names, and one entry per dataset.
 * - `outputs`: a tuple that is stored as one value.
 * - `pickle`: the pickled bytes of a value that only Python can read.
 * - `typed`: the Python types, the names if any, and one entry per dataset.
 */
export type PythonResult = readonly [
  kind: "value" | "tuple" | "named" | "outputs" | "pickle" | "typed",
  value: unknown,
];

/** The return value of the `calls` script in `@acme/python`. An older client's script omits the duration. */
export type PythonReport = readonly [...PythonResult, shown: string, durationMs?: number];

export function resultToStore([kind, value]: PythonResult): unknown {
  if (kind === "pickle") return new PickledResult(value as Uint8Array);
  if (kind === "outputs") return markPythonTuple(value as unknown[]);
  if (kind === "typed") {
    const [types, names, outputs] = value as [PythonTypes, string[], unknown[]];
    return markPythonTypes(markPythonTuple(tuple(...outputs), names), types);
  }
  if (kind !== "named") return kind === "tuple" ? tuple(...(value as unknown[])) : value;
  const [names, outputs] = value as [string[], unknown[]];
  return markPythonTuple(tuple(...outputs), names);
}
