// Lists every part of a call's result, whether or not the table or the container can hold it, without loading any
// of the run's code. `outputParts` covers the HDF5 file, and `objectParts` the `.msgpack` and `.pickle` files.
import type { NDArray } from "@acme/hdf5";
import { isPlainObject } from "@acme/runtime/values";
import { fieldKey, fieldNames } from "../container/fields.js";
import { type ObjectFile, objectFiles, readFields } from "../container/object-files.js";
import { onlyElement } from "../files/array-values.js";
import type { WrittenResult } from "../files/result-files.js";
import type { CallState, RunState, StoredResult } from "../state/run-state.js";
import { type ResultFrame, recordsFrame, storedFrame } from "./frames/result-frames.js";
import { resultFields } from "./result-fields.js";
import { arrayShapes, readCallArrays } from "./stored-calls.js";

/** A part that can be drawn. */
export interface NumericArray {
  readonly name: string;
  readonly shape: readonly number[];
  readonly data: Float64Array;
  /** The type in which the call returned the elements. */
  readonly dtype?: NDArray["dtype"];
}

export interface ResultPart {
  readonly path: readonly string[];
  readonly name: string;
  /**
   * What follows an expression for the result to get this part, such as `["fits"][0]`. Where that is not known,
   * it leads to the value that contains the part.
   */
  readonly access: string;
  /** Bytes are a `Buffer`. */
  readonly value?: unknown;
  /** The type and shape in Python, if it has recorded them. */
  readonly type?: string;
  readonly shape?: readonly number[] | null;
  readonly frame?: ResultFrame | undefined;
}

/** @throws Error if the call's file is missing or damaged */
export async function outputParts(state: RunState, call: CallState): Promise<ResultPart[]> {
  const { written } = call.result as StoredResult;
  const outputs = [...arrayShapes(written).keys()];
  if (outputs.length === 0) return [];
  const arrays = await readCallArrays(state, call, outputs);
  const members = written.types?.columns;
  if (members !== undefined) {
    const array = arrays.get("result_0") as NDArray;
    const width = array.data.length / members.length;
    const parts = members.map((name, k) => {
      const member = { ...array, shape: [], data: array.data.slice(k * width, (k + 1) * width) };
      return { path: [name], name, access: `[${k}]`, value: onlyElement(member) ?? member };
    });
    const further = Object.entries(written.types?.further ?? {}).map(([name, text]) => ({
      path: [name],
      name,
      access: `.${name}`,
      value: Number(text),
    }));
    return [...parts, ...further];
  }
  return outputs.map((output, k) => {
    const array = arrays.get(output) as NDArray;
    const name = written.names?.[k] ?? output;
    const isScalar =
      array.shape.length === 0 ||
      (array.shape.length === 1 && !written.form && outputs.length === 1);
    const value = isBytes(written, output, array)
      ? Buffer.from(array.data as Uint8Array)
      : ((isScalar ? onlyElement(array) : undefined) ?? array);
    return { path: [name], name, access: outputAccess(written, output), value };
  });
}

const outputNumber = (output: string): number => Number(output.slice("result_".length));

function outputAccess({ shapes = [], apart = [], form }: WrittenResult, output: string): string {
  const isSplit = shapes.length + apart.length > 1 || form?.of === "list" || form?.of === "tuple";
  return isSplit ? `[${outputNumber(output)}]` : "";
}

/** Bytes are stored like an array of them. Python's recipe refers to a real array as one. */
function isBytes({ form, types }: WrittenResult, output: string, array: NDArray): boolean {
  if (array.dtype !== "uint8" || array.shape.length !== 1) return false;
  const k = outputNumber(output);
  if (types === undefined) return form?.bytes?.includes(k) === true;
  return !Buffer.from(types.recipe, "base64").includes(`[${k}, [${array.shape[0]}], [`);
}

/** @throws Error if a file of the call is missing or damaged */
export function objectParts({ folder, written }: StoredResult): ResultPart[] {
  if (written.shapes !== undefined && written.apart === undefined) return [];
  const parts = objectFiles(folder, written).flatMap((file) =>
    partsInFile(file, file.output === undefined ? "" : outputAccess(written, file.output)),
  );
  const names = fieldNames(parts.map(({ path }) => path));
  return parts.map((part, k) => ({ ...part, name: names[k] as string }));
}

type UnnamedPart = Omit<ResultPart, "name">;

function partsInFile(file: ObjectFile, fileAccess: string): UnnamedPart[] {
  const stored = readFields(file, { readsAll: true, withFrames: true, withParts: true });
  const parts = new Map<string, UnnamedPart>();
  // A result that is one field is named like the first member of a tuple.
  const [first] = stored.fields;
  const isOneField = stored.frames.length === 0 && first?.value === stored.value;
  const add = (path: readonly string[], details: Partial<UnnamedPart>) => {
    const access =
      fileAccess + (isOneField ? "" : accessIn(stored.value, path.slice(file.output ? 1 : 0)));
    parts.set(fieldKey(path), { path, access, ...parts.get(fieldKey(path)), ...details });
  };
  for (const [path, access, type, shape] of stored.parts) add(path, { access, type, shape });
  for (const { path, frame } of stored.frames)
    add(path, { frame: storedFrame(frame, parts.get(fieldKey(path))?.shape?.[0]) });
  // The labelled values of a series are fields too.
  const isInSeries = (path: readonly string[]) =>
    stored.frames.some((one) => one.isWhole || fieldKey(one.path) === fieldKey(path.slice(0, -1)));
  for (const { path, value } of resultFields(stored)) {
    if (isInSeries(path)) continue;
    const frame = recordsFrame(value, file.name.endsWith(".pickle"));
    add(path, { value, ...(frame && { frame }) });
  }
  return [...parts.values()];
}

/** Follows a path as far as plain objects and lists lead. The expression is the same in JavaScript and Python. */
function accessIn(value: unknown, [name, ...rest]: readonly string[]): string {
  if (name === undefined) return "";
  if (isPlainObject(value) && Object.hasOwn(value, name))
    return `[${JSON.stringify(name)}]${accessIn(value[name], rest)}`;
  const at = /^(?:result_)?(\d+)$/.exec(name)?.[1];
  return at !== undefined && Array.isArray(value)
    ? `[${at}]${accessIn(value[Number(at)], rest)}`
    : "";
}
