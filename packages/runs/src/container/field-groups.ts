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
import { type ElementSource, toFixedWidth } from "../files/stacked-arrays.js";
import type { Cell, FieldColumn } from "./field-collector.js";
import { datasetName, fieldKey, fieldNames, reserveName } from "./fields.js";
import { missingInteger, stackWithFill, storageOf } from "./missing-integers.js";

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
  const rootNames = new Set(root.keys());
  const results = new Map<string, Member>();
  const presenceMasks = new Map<string, Member>();
  const paths = columns.map(({ path }) => path);
  for (const [k, name] of fieldNames(paths, datasetName).entries()) {
    const { path, cells: sparseCells } = columns[k] as FieldColumn;
    const cells = Array.from(completed, (_, at) => sparseCells[at]);
    const addDimensions = (shape: readonly number[]) => [
      dimension,
      ...shape.map((length, axis) => {
        const scale = reserveName(`${name}_dim_${axis + 1}`, rootNames);
        const indexes = Int32Array.from({ length }, (_, i) => i);
        root.set(scale, dataset(indexes, { isScale: true }));
        return scale;
      }),
    ];
    const attributes = fieldKey(path) === fieldKey([name]) ? {} : { field: fieldKey(path) };
    results.set(name, buildFieldMember(cells, attributes, addDimensions));
    if (cells.every((cell, at) => cell !== undefined || completed[at] === 0)) continue;
    const data = Uint8Array.from(cells, (cell) => Number(cell !== undefined));
    const mask = { data, shape: [data.length], dtype: "bool" };
    presenceMasks.set(name, dataset(mask, { dimensions: [dimension] }));
  }
  if (results.size > 0) root.set(reserveName("results", rootNames), group({ members: results }));
  if (presenceMasks.size > 0)
    root.set(reserveName("results_present", rootNames), group({ members: presenceMasks }));
  return [...results.keys()];
}

type Cells = readonly (Cell | undefined)[];

function buildFieldMember(
  cells: Cells,
  attributes: Attributes,
  addDimensions: (shape: readonly number[]) => string[],
): Member {
  const definedCells = cells.filter((cell) => cell !== undefined);
  if (definedCells.every((cell) => typeof cell !== "object" || "json" in cell)) {
    const { array, encoding } = toColumnArray(cells);
    const allAttributes = { ...attributes, ...encoding };
    return dataset(toFixedWidth(array), {
      attributes: allAttributes,
      dimensions: addDimensions([]),
    });
  }
  const kinds = new Set(definedCells.map(stackKind));
  if (kinds.size > 1 || kinds.has(undefined)) {
    const members = cells.flatMap((cell, at): [string, Member][] =>
      cell === undefined ? [] : [[`comp_${at}`, buildCallMember(cell)]],
    );
    return group({ members: new Map(members), attributes });
  }
  const { shape } = cellElements(definedCells[0]) as ElementSource;
  const stack = stackSources(shape, cells.map(cellElements));
  const extent = { shape: [cells.length, ...shape], dimensions: addDimensions(shape) };
  return streamedDataset({
    ...stack,
    ...extent,
    attributes: { ...attributes, ...stack.attributes },
  });
}

const cellElements = (cell: Cell | undefined): ElementSource | undefined =>
  typeof cell === "object" && "elements" in cell ? cell.elements : undefined;

/** Returns a key that is equal for arrays that can be stacked without converting numbers. */
function stackKind(cell: Cell): string | undefined {
  const { dtype, shape } = cellElements(cell) ?? {};
  return dtype && `${textWidth(dtype) === undefined ? dtype : "text"}[${shape}]`;
}

function stackSources(slot: readonly number[], sources: readonly (ElementSource | undefined)[]) {
  const { dtype, blocks, attributes } = stackWithFill({ slot, stackAt: 0, dtype: null }, sources);
  return { dtype, blocks, attributes };
}

function buildCallMember(cell: Cell): Member {
  if (typeof cell === "object" && "frame" in cell) return cell.frame;
  if (typeof cell === "object" && "texts" in cell) return dataset(cell.texts);
  const source = cellElements(cell);
  if (source)
    return streamedDataset({ ...stackSources(source.shape, [source]), shape: source.shape });
  const { array, encoding } = toColumnArray([cell]);
  return dataset({ ...array, shape: [] }, { attributes: encoding });
}

/** Converts scalars to an array of a type that fits them all, or to JSON strings if there is no such type. */
function toColumnArray(cells: Cells): { readonly array: NDArray; readonly encoding: Attributes } {
  const allCellsMatch = (test: (cell: Cell) => boolean) =>
    cells.every((c) => c === undefined || test(c));
  const makeColumn = (
    dtype: NDArray["dtype"],
    data: NDArray["data"],
    encoding: Attributes = {},
  ) => ({
    array: { data, dtype, shape: [cells.length] },
    encoding,
  });
  if (allCellsMatch((cell) => typeof cell === "number")) {
    return makeColumn("float64", Float64Array.from(cells, Number));
  }
  if (allCellsMatch((cell) => typeof cell === "boolean"))
    return makeColumn("bool", Uint8Array.from(cells, Number));
  if (allCellsMatch(isInt64)) {
    const data = BigInt64Array.from(cells, (cell) =>
      BigInt((cell ?? missingInteger("int64")) as number | bigint),
    );
    return makeColumn("int64", data, storageOf("int64", cells.includes(undefined)).attributes);
  }
  const isText = allCellsMatch((cell) => typeof cell === "string");
  const texts = cells.map((cell) =>
    isText || cell === undefined ? String(cell ?? "") : toJson(cell),
  );
  return makeColumn("str", texts, isText ? {} : { encoding: "json" });
}

const isInt64 = (cell: Cell): boolean =>
  typeof cell === "bigint" ? BigInt.asIntN(64, cell) === cell : Number.isSafeInteger(cell);

/** Formats a cell as JSON, with `NaN` and `Infinity` as Python's parser accepts them. */
function toJson(cell: Cell): string {
  if (typeof cell === "object") return (cell as { readonly json: string }).json;
  return typeof cell === "string" ? JSON.stringify(cell) : String(cell);
}
