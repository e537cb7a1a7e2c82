// Builds the container's groups `results` and `results_present`, with one dataset for each field of the
// objects that calls returned.
import {
  type Attributes,
  dataset,
  group,
  type Member,
  type NDArray,
  streamedDataset,
  textWidth,
} from "@acme/hdf5";
import { type ElementSource, inFixedWidth, stackedElements } from "../files/stacked-arrays.js";
import { resultLimits } from "../limits.js";
import type { Cell, FieldColumn } from "./field-collector.js";
import { fieldNames, keyOf, reserveName } from "./fields.js";

/** The calls of a container. */
export interface CallAxis {
  /** The name of the call dimension. */
  readonly dimension: string;
  /** 1 for each call that is done. */
  readonly completed: Uint8Array;
}

/**
 * Adds the groups to the root of a container, with the scales of the dimensions of arrays.
 *
 * @returns the names of the datasets
 */
export function addFieldGroups(
  root: Map<string, Member>,
  columns: readonly FieldColumn[],
  { dimension, completed }: CallAxis,
): string[] {
  const inRoot = new Set(root.keys());
  const results = new Map<string, Member>();
  const present = new Map<string, Member>();
  const paths = columns.map(({ path }) => path);
  for (const [k, name] of fieldNames(paths, datasetName).entries()) {
    const { path, cells: sparse } = columns[k] as FieldColumn;
    const cells = Array.from(completed, (_, at) => sparse[at]);
    const dimensionsOf = (shape: readonly number[]) => [
      dimension,
      ...shape.map((length, axis) => {
        const scale = reserveName(`${name}_dim_${axis + 1}`, inRoot);
        const indexes = Int32Array.from({ length }, (_, i) => i);
        root.set(scale, dataset(indexes, { isScale: true }));
        return scale;
      }),
    ];
    const attributes = keyOf(path) === keyOf([name]) ? {} : { field: keyOf(path) };
    results.set(name, memberOf(cells, attributes, dimensionsOf));
    if (cells.every((cell, at) => cell !== undefined || completed[at] === 0)) continue;
    const data = Uint8Array.from(cells, (cell) => Number(cell !== undefined));
    const mask = { data, shape: [data.length], dtype: "bool" };
    present.set(name, dataset(mask, { dimensions: [dimension] }));
  }
  if (results.size > 0) root.set(reserveName("results", inRoot), group({ members: results }));
  if (present.size > 0)
    root.set(reserveName("results_present", inRoot), group({ members: present }));
  return [...results.keys()];
}

const datasetName = (path: readonly string[]): string =>
  path
    .join(".")
    .slice(0, resultLimits.nameChars)
    .replaceAll(/[/\p{Cc}\p{Cs}]|^\.?$/gu, "_");

type Cells = readonly (Cell | undefined)[];

function memberOf(
  cells: Cells,
  attributes: Attributes,
  dimensionsOf: (shape: readonly number[]) => string[],
): Member {
  const given = cells.filter((cell) => cell !== undefined);
  if (given.every((cell) => typeof cell !== "object" || "json" in cell)) {
    const { array, encoding } = columnOf(cells);
    const all = { ...attributes, ...encoding };
    return dataset(inFixedWidth(array), { attributes: all, dimensions: dimensionsOf([]) });
  }
  const kinds = new Set(given.map(stackKind));
  if (kinds.size > 1 || kinds.has(undefined)) {
    const members = cells.flatMap((cell, at): [string, Member][] =>
      cell === undefined ? [] : [[`comp_${at}`, memberOfCall(cell)]],
    );
    return group({ members: new Map(members), attributes });
  }
  const { shape } = elementsIn(given[0]) as ElementSource;
  const stack = stacked(shape, cells.map(elementsIn));
  const whole = { shape: [cells.length, ...shape], dimensions: dimensionsOf(shape) };
  return streamedDataset({ ...stack, ...whole, attributes });
}

const elementsIn = (cell: Cell | undefined): ElementSource | undefined =>
  typeof cell === "object" && "elements" in cell ? cell.elements : undefined;

/** Returns a key that is equal for arrays that can be stacked without converting numbers. */
function stackKind(cell: Cell): string | undefined {
  const { dtype, shape } = elementsIn(cell) ?? {};
  return dtype && `${textWidth(dtype) === undefined ? dtype : "text"}[${shape}]`;
}

function stacked(slot: readonly number[], sources: readonly (ElementSource | undefined)[]) {
  const { dtype, blocks } = stackedElements({ slot, stackAt: 0, dtype: null }, sources);
  return { dtype, blocks };
}

function memberOfCall(cell: Cell): Member {
  if (typeof cell === "object" && "texts" in cell) return dataset(cell.texts);
  const source = elementsIn(cell);
  if (source) return streamedDataset({ ...stacked(source.shape, [source]), shape: source.shape });
  const { array, encoding } = columnOf([cell]);
  return dataset({ ...array, shape: [] }, { attributes: encoding });
}

/** Converts scalars to an array of a type that fits them all, or to JSON strings if there is no such type. */
function columnOf(cells: Cells): { readonly array: NDArray; readonly encoding: Attributes } {
  const are = (test: (cell: Cell) => boolean) => cells.every((c) => c === undefined || test(c));
  const as = (dtype: NDArray["dtype"], data: NDArray["data"], encoding: Attributes = {}) => ({
    array: { data, dtype, shape: [cells.length] },
    encoding,
  });
  if (are((cell) => typeof cell === "number")) {
    return as("float64", Float64Array.from(cells, Number));
  }
  if (are((cell) => typeof cell === "boolean")) return as("bool", Uint8Array.from(cells, Number));
  if (are(isInt64)) {
    const whole = (cell: Cell | undefined) => BigInt((cell ?? 0) as number | bigint);
    return as("int64", BigInt64Array.from(cells, whole));
  }
  const isText = are((cell) => typeof cell === "string");
  const texts = cells.map((cell) =>
    isText || cell === undefined ? String(cell ?? "") : json(cell),
  );
  return as("str", texts, isText ? {} : { encoding: "json" });
}

const isInt64 = (cell: Cell): boolean =>
  typeof cell === "bigint" ? BigInt.asIntN(64, cell) === cell : Number.isSafeInteger(cell);

/** Formats a cell as JSON, with `NaN` and `Infinity` as Python's parser accepts them. */
function json(cell: Cell): string {
  if (typeof cell === "object") return (cell as { readonly json: string }).json;
  return typeof cell === "string" ? JSON.stringify(cell) : String(cell);
}
