// Implements `python()`, which refers to a Python function by module name, by file or by source text. It returns a
// JavaScript stub that throws if it is called. The stub's description is kept in the weak maps below, where the
// rest of the client looks it up with `getPythonInfo` and the other getters.

import { basename, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { readPythonFile } from "@acme/config";
import { expectKind, type PickledFunction } from "@acme/protocol";
import { KeywordArguments, type PythonCallRules, type PythonSource } from "@acme/python";
import { ArgumentError } from "../errors.js";
import { registerPacker } from "../graph/packers.js";
import type { AnyFunction } from "../graph/task-batch.js";
import type { PythonFunctionInfo, PythonTarget } from "./function-info.js";
import { pythonPacker } from "./pack-python.js";

type UntypedFunction = (...args: unknown[]) => unknown;

/** A function that runs on Python workers; see {@link python}. */
export type PythonFunction<F extends AnyFunction = UntypedFunction> = F & {
  /**
   * The same function with keyword arguments, as `functools.partial`.
   *
   * @param keywords - by name; undefined ones are left out
   */
  with(keywords: Readonly<Record<string, unknown>>): PythonFunction<F>;
};

const infoByFunction = new WeakMap<object, PythonFunctionInfo>();

/** Returns the description of a Python function, or undefined for any other function. */
export const getPythonInfo = (fn: object): PythonFunctionInfo | undefined => infoByFunction.get(fn);

/** Returns the pickled form of a function that Python has pickled, or undefined for any other function. */
export function getPickled(fn: object): PickledFunction | undefined {
  const target = infoByFunction.get(fn)?.target;
  return target?.type === "source" ? target.source.pickled : undefined;
}

/** The path of each source file as the user wrote it. */
const displayPaths = new WeakMap<PythonTarget, string>();

/** Returns the path to show in messages about a function's file, if the user gave one. */
export const getDisplayPath = (target: PythonTarget): string | undefined =>
  displayPaths.get(target);

const sourcePaths = new WeakMap<PythonTarget, string>();

/** Returns the absolute path of a function's source file, or undefined if it has none. */
export const sourceFile = (target: PythonTarget): string | undefined => sourcePaths.get(target);

/** A file of the user's that a function may import. */
export interface UserModule {
  readonly path: string;
  /** Whether the file is found through the function's folder or package, the working folder or PYTHONPATH. */
  readonly isNeighbour: boolean;
}

/**
 * The user modules that each function imports, and the config files that they only parse. Refreshed each session, if
 * an interpreter is available.
 */
export const modulesByTarget = new WeakMap<
  PythonTarget,
  { readonly modules: readonly UserModule[]; readonly parsed?: readonly string[] | undefined }
>();

/**
 * Creates a Python function from source text.
 *
 * @param path - the absolute path of the source file
 * @param location - the path as the user wrote it
 */
export function pythonFromText<F extends AnyFunction = UntypedFunction>(
  source: PythonSource,
  path?: string,
  location?: string,
): PythonFunction<F> {
  const target = { type: "source", source } as const;
  if (path !== undefined) sourcePaths.set(target, path);
  if (location !== undefined) displayPaths.set(target, location);
  return createPythonFunction<F>({ target, keywords: {} });
}

const identifier = "[A-Za-z_][A-Za-z0-9_]*";
const dottedName = new RegExp(`^${identifier}(\\.${identifier})*$`);

/**
 * Refers to a Python function, for use with `submit`, `map`, `delayed` and `ParallelMap`. A `ParallelMap` runs it in
 * Python processes of its own workers (see its `python` option); the others use the cluster's Dask workers.
 *
 * @param location - `"numpy.linalg:norm"` for a module that workers can import, or `"./connectome.py:compute"` for a
 *   local file, which is sent to them
 * @throws ArgumentError if the name is invalid or the file cannot be read
 * @example
 * ```ts
 * const norm = python<(a: Float64Array) => number>("numpy.linalg:norm");
 * await client.submit(norm, [Float64Array.of(3, 4)]).result(); // 5
 * await client.submit(norm.with({ ord: 1 }), [Float64Array.of(3, 4)]).result(); // 7
 * ```
 */
export function python(location: string): PythonFunction;
/** Refers to a Python function, with an explicit TypeScript signature. */
export function python<F extends AnyFunction>(location: string): PythonFunction<F>;
export function python<F extends AnyFunction>(locationText: string): PythonFunction<F> {
  expectKind(
    ["the name of a Python function", locationText],
    "text",
    'python("numpy.linalg:norm")',
  );
  const colon = locationText.lastIndexOf(":");
  const location = locationText.slice(0, colon);
  const name = locationText.slice(colon + 1);
  if (colon < 1 || !dottedName.test(name)) {
    throw new ArgumentError(
      `${JSON.stringify(locationText)} names no Python function: write "module:function", ` +
        'or "./file.py:function"',
    );
  }
  if (/[/\\]|\.py$/.test(location)) {
    const path = location.startsWith("file:") ? fileURLToPath(location) : location;
    const source = { text: readSource(path), filename: basename(location), name };
    return pythonFromText<F>(source, resolve(path), location);
  }
  if (!dottedName.test(location)) {
    throw new ArgumentError(
      `${JSON.stringify(location)} is neither a Python module nor a .py file`,
    );
  }
  return createPythonFunction<F>({
    target: { type: "module", module: location, name },
    keywords: {},
  });
}

/**
 * A Python function from source text.
 *
 * @param text - a module that defines it
 * @param name - of the function
 * @param filename - what tracebacks call the text
 * @example
 * ```ts
 * const square = python.source<(x: number) => number>("def square(x):\n    return x * x", "square");
 * await client.submit(square, [3]).result(); // 9
 * ```
 */
python.source = source;
function source(text: string, name: string, filename?: string): PythonFunction;
function source<F extends AnyFunction>(
  text: string,
  name: string,
  filename?: string,
): PythonFunction<F>;
function source<F extends AnyFunction>(
  text: string,
  name: string,
  filename = `<${name}>`,
): PythonFunction<F> {
  if (!dottedName.test(name)) {
    throw new ArgumentError(`${JSON.stringify(name)} is not a valid Python function name`);
  }
  return pythonFromText<F>({ text, filename, name });
}

/**
 * Passes keyword arguments to a Python function; must be the last argument.
 *
 * @param entries - by name; futures among them stand for their values
 * @example
 * ```ts
 * client.map(python("builtins:sorted"), [[[2, 1], [3, 4]], [kwargs({ reverse: true }), kwargs({})]]);
 * ```
 */
export function kwargs(entries: Readonly<Record<string, unknown>>): KeywordArguments {
  expectKind(["what kwargs() is given", entries], "object", "kwargs({ axis: 0 })");
  return new KeywordArguments(entries);
}

/** Returns a variant of the function for maps, which pass the call and attempt numbers as first arguments. */
export const withMapRules = (fn: object, rules: PythonCallRules): PythonFunction =>
  createPythonFunction({ ...(infoByFunction.get(fn) as PythonFunctionInfo), rules });

function createPythonFunction<F extends AnyFunction>(info: PythonFunctionInfo): PythonFunction<F> {
  const { target } = info;
  const name = target.type === "module" ? target.name : target.source.name;
  const fn = (..._args: unknown[]): never => {
    throw new ArgumentError(
      `${name}() is a Python function: it runs on a cluster, as in client.submit(${name}, [...])`,
    );
  };
  Object.defineProperty(fn, "name", { value: name.slice(name.lastIndexOf(".") + 1) });
  infoByFunction.set(fn, info);
  registerPacker(fn, pythonPacker(info));
  return Object.assign(fn as unknown as F, {
    with: (keywords: Readonly<Record<string, unknown>>) =>
      createPythonFunction<F>({ ...info, keywords: { ...info.keywords, ...keywords } }),
  });
}

function readSource(path: string): string {
  try {
    return readPythonFile(path);
  } catch (cause) {
    throw new ArgumentError(`cannot read the Python file ${path}: ${(cause as Error).message}`, {
      cause,
    });
  }
}
