// Reads the public names of the Python package. python-model.py does the work, with Python's own parser.
import { execFileSync } from "node:child_process";
import { repositoryRoot } from "../code-rules/repository.js";

export interface PythonEntry {
  /** A property counts as a variable. */
  readonly kind: "class" | "function" | "variable";
  readonly name: string;
  /** The module that defines it, such as `acme_js._map`, and the line there. */
  readonly module: string;
  readonly line: number;
  readonly doc: string;
  /** The annotation of a variable, or of a function's result. */
  readonly type: string;
  /** As in the source, without `self`. */
  readonly parameters: readonly string[];
  readonly bases: readonly string[];
  /** Includes private ones. */
  readonly members: readonly PythonEntry[];
}

export interface PythonModule {
  readonly name: string;
  readonly doc: string;
  /** The names in its `__all__`. */
  readonly entries: readonly PythonEntry[];
}

const publicModules = ["acme_js", "acme_js.joblib", "acme_dask", "acme_abcpy"];

export function readPythonApi(): PythonModule[] {
  const args = ["e2e/src/reference/python-model.py", "python/src", ...publicModules];
  return JSON.parse(execFileSync("python3", args, { cwd: repositoryRoot, encoding: "utf8" }));
}
