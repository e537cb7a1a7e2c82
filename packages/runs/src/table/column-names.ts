// Names the columns of a run's table after their fields, adding a prefix only where names would collide.

import { reserveName } from "../container/fields.js";
import { callColumn, statusColumns } from "./call-columns.js";

type Paths = readonly (readonly string[])[];

/**
 * @param inputs - the paths of the input fields, each starting with the argument's name
 * @param resultNames - the names of the result fields
 * @returns the column names, with the inputs first
 */
export function columnNames(inputs: Paths, resultNames: readonly string[]): string[] {
  // Omit the argument's name from its fields, unless two arguments have the same field.
  const shortNames = inputs.map((path) => (path.length > 1 ? path.slice(1) : path).join("."));
  const isRepeated = duplicateChecker(shortNames);
  const inputNames = shortNames.map((name, k) =>
    isRepeated(name) ? (inputs[k] ?? []).join(".") : name,
  );
  const fixedNames = [callColumn, ...statusColumns];
  const collides = duplicateChecker([
    ...fixedNames,
    ...new Set(inputNames),
    ...new Set(resultNames),
  ]);
  const candidates = [
    ...inputNames.map((name) => ({ name, prefix: "input_" })),
    ...resultNames.map((name) => ({ name, prefix: "result_" })),
  ];
  const needsPrefix = (name: string) => name === "" || collides(name);
  const unprefixedNames = new Set(
    candidates.map(({ name }) => name).filter((name) => !needsPrefix(name)),
  );
  const usedNames = new Set([...fixedNames, ...unprefixedNames]);
  return candidates.map(({ name, prefix }) => {
    // The first column with a name keeps it unchanged.
    if (unprefixedNames.delete(name)) return name;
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
  resultNames: readonly string[],
  isExtra: readonly boolean[],
): string[] {
  const regularNames = columnNames(
    inputs.filter((_, k) => !isExtra[k]),
    resultNames.filter((_, k) => !isExtra[inputs.length + k]),
  );
  const usedNames = new Set(["", callColumn, ...statusColumns, ...regularNames]);
  return [...inputs.map((path) => path.join(".")), ...resultNames].map((name, k) => {
    if (!isExtra[k]) return regularNames.shift() as string;
    const prefix = k < inputs.length ? "input_" : "result_";
    return reserveName(name, usedNames, prefix);
  });
}

function duplicateChecker(names: readonly string[]): (name: string) => boolean {
  const seen = new Set<string>();
  const repeated = new Set(names.filter((name) => seen.has(name) || !seen.add(name)));
  return (name) => repeated.has(name);
}
