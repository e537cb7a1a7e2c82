// The plain data that describes a Python function in a JavaScript program. python-function.ts creates it,
// and pack-python.ts packs its calls.
import type { PythonCallRules, PythonImport, PythonSource } from "@acme/python";

/** A Python function, identified by its module or by source text. */
export type PythonTarget =
  | ({ readonly type: "module" } & PythonImport)
  | { readonly type: "source"; readonly source: PythonSource };

/** The description behind a `PythonFunction`. */
export interface PythonFunctionInfo {
  readonly target: PythonTarget;
  /** Keyword arguments of every call. */
  readonly keywords: Readonly<Record<string, unknown>>;
  /** The calling rules, if a map calls the function. */
  readonly rules?: PythonCallRules | undefined;
}

/** Returns the source or import name that a worker needs to load the function. */
export const getFunctionReference = ({ target }: PythonFunctionInfo) => {
  if (target.type === "source") return target.source;
  return { module: target.module, name: target.name };
};
