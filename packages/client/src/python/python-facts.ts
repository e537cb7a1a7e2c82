// What a Python function of a JavaScript program stands for, as plain data. How it is made is in
// `python-function.ts`, how its calls are sent in `pack-python.ts`.
import type { PythonCallRules, PythonImport, PythonSource } from "@acme/python";

/** A function of Python by name, or in a text. */
export type PythonTarget =
  | ({ readonly type: "module" } & PythonImport)
  | { readonly type: "source"; readonly source: PythonSource };

/** What a `PythonFunction` stands for. */
export interface PythonFacts {
  readonly target: PythonTarget;
  /** Keyword arguments of every call. */
  readonly keywords: Readonly<Record<string, unknown>>;
  /** Calls are made as those of a map. */
  readonly rules?: PythonCallRules | undefined;
}

/** What there is to know of the function where it runs. */
export const namedIn = ({ target }: PythonFacts) => {
  if (target.type === "source") return target.source;
  return { module: target.module, name: target.name };
};
