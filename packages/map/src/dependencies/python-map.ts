// Describes a map's Python function as the plain data that the package `changes` takes.
import type { PythonMap } from "@acme/changes";
import { getPickled, getPythonInfo, sourceFile } from "@acme/futures";
import { referencesAt } from "../inputs/labelled-inputs.js";
import type { MapInFolder } from "../options/compute-options.js";

/** Returns undefined for any other function. */
export function pythonMapOf({ fn, inputs, options, cwd }: MapInFolder): PythonMap | undefined {
  const target = getPythonInfo(fn)?.target;
  if (target === undefined) return undefined;
  const place = {
    cwd,
    executable: typeof options.python === "string" ? options.python : undefined,
  };
  const pickled = getPickled(fn);
  if (pickled !== undefined) {
    const { names, path, positional, versions } = pickled;
    const named = () =>
      Object.keys(referencesAt(inputs, 0)).filter((one) => !positional.includes(one));
    const parameters = () => (inputs.isLazy ? undefined : { positional, named: named() });
    // A resume has no kernel, whose packages it could name.
    return { ...place, names, pickled: { path, parameters, isResumed: versions === undefined } };
  }
  if (target.type === "module") {
    const { module, name } = target;
    const defined = { module: `/${module.replaceAll(".", "/")}`, name };
    return { ...place, names: `${module}.${name}`.split("."), defined };
  }
  const { name } = target.source;
  const module = sourceFile(target)?.replace(/(?:\/__init__)?\.py$/, "");
  return {
    ...place,
    names: name.split("."),
    defined: module === undefined ? undefined : { module, name },
  };
}
