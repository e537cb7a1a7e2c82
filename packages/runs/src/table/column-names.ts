// Names the columns of a run's table after their fields, adding a prefix only where names would collide.

import { reserveName } from "../container/fields.js";
import { callColumn, statusColumns } from "./results-table.js";

type Paths = readonly (readonly string[])[];

/**
 * @param inputs - the paths of the input fields, each starting with the argument's name
 * @param made - the names of the result fields
 * @returns the column names, with the inputs first
 */
export function columnNames(inputs: Paths, made: readonly string[]): string[] {
  // Omit the argument's name from its fields, unless two arguments have the same field.
  const short = inputs.map((path) => (path.length > 1 ? path.slice(1) : path).join("."));
  const isRepeated = repeatedIn(short);
  const given = short.map((name, k) => (isRepeated(name) ? (inputs[k] ?? []).join(".") : name));
  const fixed = [callColumn, ...statusColumns];
  const collides = repeatedIn([...fixed, ...new Set(given), ...new Set(made)]);
  const wanted = [
    ...given.map((name) => ({ name, prefix: "input_" })),
    ...made.map((name) => ({ name, prefix: "result_" })),
  ];
  const needsPrefix = (name: string) => name === "" || collides(name);
  const plain = new Set(wanted.map(({ name }) => name).filter((name) => !needsPrefix(name)));
  const usedNames = new Set([...fixed, ...plain]);
  return wanted.map(({ name, prefix }) => {
    // The first column with a name keeps it unchanged.
    if (plain.delete(name)) return name;
    return reserveName(needsPrefix(name) ? prefix + name : name, usedNames);
  });
}

/**
 * As {@link columnNames}, but extra columns are named last, so that they never rename another column.
 *
 * @param isExtra - for each of the inputs, and then for each of the results
 */
export function namesWithExtras(
  inputs: Paths,
  made: readonly string[],
  isExtra: readonly boolean[],
): string[] {
  const regular = columnNames(
    inputs.filter((_, k) => !isExtra[k]),
    made.filter((_, k) => !isExtra[inputs.length + k]),
  );
  const usedNames = new Set([callColumn, ...statusColumns, ...regular]);
  return [...inputs.map((path) => path.join(".")), ...made].map((name, k) => {
    if (!isExtra[k]) return regular.shift() as string;
    const prefix = k < inputs.length ? "input_" : "result_";
    return reserveName(name === "" || usedNames.has(name) ? prefix + name : name, usedNames);
  });
}

function repeatedIn(names: readonly string[]): (name: string) => boolean {
  const seen = new Set<string>();
  const repeated = new Set(names.filter((name) => seen.has(name) || !seen.add(name)));
  return (name) => repeated.has(name);
}
