// Names what differs between two maps that Python has pickled, down to an attribute such as `model.coef_`. Only
// fingerprints are compared: nothing is unpickled. `changedParts` describes changes of the code, and
// `describeArgumentChange` those of an argument.
import { isAbsolute, resolve } from "node:path";
import { firstOf } from "@acme/changes";
import type { PickledFunction } from "@acme/protocol";

/** The function stored with a run, and the function of the current map. */
export interface PickledPair {
  readonly before: PickledFunction;
  readonly now: PickledFunction;
}

type Details = Readonly<Record<string, string>> | undefined;

/** Returns phrases that describe the changed parts of the code. */
export function changedParts({ before, now }: PickledPair): string[] {
  const [oldParts, newParts] = [before.parts, now.parts];
  return Object.keys({ ...newParts, ...oldParts }).flatMap((name) => {
    if (oldParts[name] === newParts[name]) return [];
    // Skip added and removed variables: they result from an edited function, which is reported itself.
    // Settings, and values that the program has stored in a module, are always reported.
    const isVariable = !/[ .]/.test(name);
    if (isVariable && !(Object.hasOwn(oldParts, name) && Object.hasOwn(newParts, name))) return [];
    return (
      partialCompareWarning(name, name, { before, now }) ??
      changeText(name, before.details?.[name], now.details?.[name])
    );
  });
}

/**
 * Explains a value that looks changed because the stored fingerprint ignored some of its state. Returns
 * undefined for any other value.
 *
 * @param key - the name of a part, or an argument's fingerprint
 */
export function partialCompareWarning(
  name: string,
  key: string,
  { before, now }: PickledPair,
): string | undefined {
  const kinds = before.format === now.format ? {} : (now.extended ?? {});
  if (!Object.hasOwn(kinds, key)) return undefined;
  const release = before.format === undefined ? "0.3.0" : "0.4.0";
  return `acme ${release} ignored part of the state of the ${kinds[key]} in ${name}, so results may be stale`;
}

/**
 * Finds the modules that are now imported from a different file, as after a change of `sys.path`.
 *
 * @param importedPaths - the absolute paths of the modules that the function imports
 * @param hasMoved - whether the project has moved, in which case its sibling folders may have moved too
 */
export function switchedModules(
  { before, now }: PickledPair,
  importedPaths: readonly string[],
  hasMoved: boolean,
): string[] {
  return Object.entries(now.modules ?? {}).flatMap(([name, path]) => {
    const oldPath = before.modules?.[name] ?? path;
    const isSame = oldPath === path || (hasMoved && isAbsolute(oldPath));
    return isSame || !importedPaths.includes(resolve(path))
      ? []
      : `the module ${name} is now ${path}`;
  });
}

/** Says how the value of an argument has changed, given its earlier and its present reference. */
export function describeArgumentChange(
  name: string,
  [oldReference, newReference]: readonly [string, string],
  pair: PickledPair | undefined,
): string {
  const [before, now] = [
    pair?.before.details?.[oldReference.slice(1)],
    pair?.now.details?.[newReference.slice(1)],
  ];
  const [typeBefore, typeNow] = [
    before?.[""] ?? referenceType(oldReference),
    now?.[""] ?? referenceType(newReference),
  ];
  if (typeBefore && typeNow && typeBefore !== typeNow) {
    return `${name} changed its type from ${typeBefore} to ${typeNow}`;
  }
  return (
    (pair && partialCompareWarning(name, newReference.slice(1), pair)) ??
    changeText(name, before, now)
  );
}

function changeText(name: string, before: Details, now: Details): string {
  if (before === undefined || now === undefined) return `${name} changed`;
  const isNestedIn = (inner: string, outer: string) =>
    inner.startsWith(`${outer}.`) || inner.startsWith(`${outer}[`);
  const paths = Object.keys({ ...now, ...before }).filter((path) => before[path] !== now[path]);
  const isInBoth = (path: string) => path in before && path in now;
  // If an attribute was added or removed, omit the attributes nested in it.
  const reportedPaths = paths.filter(
    (path) => !paths.some((one) => !isInBoth(one) && isNestedIn(path, one)),
  );
  const innermost = reportedPaths.filter(
    (path) => !reportedPaths.some((other) => isNestedIn(other, path)),
  );
  const names = innermost.filter((path) => !path.startsWith(".__")).map((path) => name + path);
  return `${firstOf(names, ", ") || name} changed`;
}

const numpyKinds: Readonly<Record<string, string>> = {
  i: "int",
  u: "uint",
  f: "float",
  c: "complex",
};

/** Returns the Python type in a reference to a literal (`=1.5`) or a NumPy scalar (`~…`), and otherwise undefined. */
function referenceType(reference: string): string | undefined {
  const [, kind, bytes] = /^~.(\w)(\d+)/.exec(reference) ?? [];
  if (kind === "b") return "numpy.bool";
  if (kind) return numpyKinds[kind] && `numpy.${numpyKinds[kind]}${8 * Number(bytes)}`;
  if (/^=-?\d+$/.test(reference)) return "int";
  if (/^=-?\d/.test(reference)) return "float";
  if (/^=["']/.test(reference)) return "str";
  return /^=(True|False)$/.test(reference) ? "bool" : undefined;
}
