// Builds the container's group for one data frame or series, with a dataset for each column and for each
// level of its index.
import { type Attributes, asArray, type GroupNode, group, type Member } from "@acme/hdf5";
import type { Frame, FrameColumn, FrameValues } from "@acme/python";
import { datasetName, fieldNames, ownName } from "./fields.js";
import { fillAttribute } from "./missing-integers.js";

/** Makes the dataset of a vector, whose elements need not stay in memory. */
export type VectorStore = (values: FrameValues, attributes: Attributes) => Member;

const hasValues = (column: FrameColumn): column is FrameColumn & FrameValues =>
  column.data !== undefined;

/** Returns the vectors that the group will hold, other than masks. */
export const frameVectors = ({ index, columns }: Frame): FrameValues[] =>
  [...index, ...columns].filter(hasValues).flatMap((one) => [one, one.categories ?? []].flat());

/** @returns the group, and the names of the parts of the frame that it lacks */
export function frameGroup(
  frame: Frame,
  store: VectorStore,
): { readonly member: GroupNode; readonly leftOut: readonly string[] } {
  const { type, index, columnLevels, hasAttrs } = frame;
  const columns = [...index, ...frame.columns];
  const names = columnNames(frame);
  const usedNames = new Set(names);
  const masks = { name: ownName("missing", usedNames), members: new Map<string, Member>() };
  const levels = { name: ownName("categories", usedNames), members: new Map<string, Member>() };
  const members = new Map<string, Member>();
  const leftOut = hasAttrs ? ["attrs"] : [];
  for (const [k, column] of columns.entries()) {
    const name = names[k] as string;
    if (!hasValues(column)) {
      leftOut.push(name);
      continue;
    }
    const { label, missing, categories, isOrdered, length, fill } = column;
    if (missing) masks.members.set(name, store({ elements: "bool", data: missing, length }, {}));
    if (categories) levels.members.set(name, store(categories, describeValues(categories)));
    const attributes = {
      order: int32(members.size),
      ...describeValues(column),
      ...(!(label.startsWith('"') && column.name === name) && { label }),
      ...(isOrdered && { ordered: int32(1) }),
      ...(missing && { missing: `${masks.name}/${name}` }),
      ...(fill !== undefined && fillAttribute(fill, column.elements)),
      ...(categories && { categories: `${levels.name}/${name}` }),
    };
    members.set(name, store(column, attributes));
  }
  for (const extra of [masks, levels])
    if (extra.members.size > 0) members.set(extra.name, group({ members: extra.members }));
  const attributes = {
    type,
    index_levels: int32(index.filter(hasValues).length),
    ...(columnLevels && { column_levels: columnLevels }),
  };
  return { member: group({ members, attributes }), leftOut };
}

const int32 = (value: number) => asArray({ data: Int32Array.of(value), shape: [] });

const describeValues = ({ dtype = "object", unit, timeZone, isJson }: FrameValues): Attributes => ({
  dtype,
  ...(unit && { unit }),
  ...(timeZone && { time_zone: timeZone }),
  ...(isJson && { encoding: "json" }),
});

/** Names the levels of the index, and then the columns. A column keeps its name before a level does. */
function columnNames({ index, columns }: Frame): string[] {
  const named = [...columns, ...index].filter(({ name }) => name !== null);
  const given = fieldNames(
    named.map(({ name }) => [name as string]),
    datasetName,
  );
  const names = new Map(named.map((column, k) => [column, given[k]]));
  const usedNames = new Set(given);
  const levelName = (k: number) => (index.length === 1 ? "index" : `level_${k}`);
  return [
    ...index.map((level, k) => names.get(level) ?? ownName(levelName(k), usedNames)),
    ...columns.map((column) => names.get(column) ?? ownName("values", usedNames)),
  ];
}
