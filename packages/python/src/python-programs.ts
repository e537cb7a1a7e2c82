// Loads the Python programs in `_acme/`, and embeds them in pickles and expressions, so that they can run
// in any Python process without being installed. Which function to use:
//
// - `pythonArguments` starts one of acme's own Python processes, which imports the programs from their files.
// - `runRequest` makes a Dask worker call a program's function once.
// - `programFunction` refers to such a function from inside any pickle.
// - `sourceCall` makes a Dask worker load a user's function.
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { fileURLToPath, pathToFileURL } from "node:url";
import type { PickledFunction } from "@acme/protocol";
import { getOrInsert } from "@acme/runtime/values";
import { type PickleNode, pyCall, pyGlobal } from "./pickle/nodes.js";
import { writePickle } from "./pickle/write-pickle.js";

/** The files in `_acme/` that are sent as text. They import no other file of that package. */
const textPaths = {
  aside: "aside.py",
  calls: "calls.py",
  fields: "storing/fields.py",
  frames: "storing/frames.py",
  guard: "guard.py",
  hollow: "hollow.py",
  keywords: "serving/keywords.py",
  materialize: "materialize.py",
  results: "results.py",
  shuffle: "shuffle.py",
  source: "source.py",
  tracebacks: "serving/tracebacks.py",
  workers: "workers.py",
} as const;

export type PythonTextName = keyof typeof textPaths;

const textCache = new Map<PythonTextName, string>();

/**
 * The source of one of the Python programs that come with this package.
 *
 * @param name - of its file
 * @example
 * ```ts
 * const source = pythonText("materialize");
 * ```
 */
export function pythonText(name: PythonTextName): string {
  return getOrInsert(textCache, name, () => readFileSync(textFile(textPaths[name]), "utf8"));
}

/** What a Python process of acme is for; `acme-python.py` has the program of each role. */
export type PythonRole =
  "calls" | "check" | "dask-graphs" | "outline" | "places" | "scheduler-functions";

/** The arguments with which an interpreter starts such a process. */
export const pythonArguments = (role: PythonRole): string[] => [
  fileURLToPath(textFile("acme-python.py")),
  role,
];

/** Locates a program relative to package.json, because this code may be bundled into another package. */
const textFile = (path: string): URL => {
  const manifest = createRequire(import.meta.url).resolve("@acme/python/package.json");
  return new URL(`_acme/${path}`, pathToFileURL(manifest));
};

/** Fields of dask's request `run`, by which a worker calls a function once. */
export interface RunFields<Keywords = Uint8Array> {
  readonly op: "run";
  readonly function: Uint8Array;
  readonly kwargs: Keywords;
  readonly wait: true;
}

const functionPickleCache = new Map<string, Uint8Array>();

/**
 * Builds a request that makes an unmodified Dask worker call a function of one of these programs.
 *
 * @param functionName - must differ from any user's function name, because requests with this name are
 *   filtered out of the worker's log
 */
export function runRequest<Keywords>(
  program: PythonTextName,
  functionName: string,
  kwargs: Keywords,
): RunFields<Keywords> {
  const call = getOrInsert(
    functionPickleCache,
    functionName,
    () => writePickle(programFunction(program, functionName, hideFromLog(functionName))).bytes,
  );
  return { op: "run", function: call, kwargs, wait: true };
}

/** Returns a Python expression that hides requests for this function from the worker's log. */
export const hideFromLog = (functionName: string): string =>
  "__import__('logging').getLogger('distributed.worker')" +
  `.addFilter(lambda r: r.args != ('${functionName}',))`;

const functionNodeCache = new Map<string, PickleNode>();

/** Returns a pickle node for a program's function. Each process parses the program only once. */
export function programFunction(
  name: PythonTextName,
  functionName: string,
  afterLoad?: string,
): PickleNode {
  const id = `${name}.${functionName}`;
  return getOrInsert(functionNodeCache, id, () => {
    const lookup = `getattr(__import__('sys').modules.get('${programModuleName(name)}'), '${functionName}', 0)`;
    const names = new Map([["text", programExpression(name, functionName, afterLoad)]]);
    return pyCall("builtins", "eval", `${lookup} or eval(text)`, names);
  });
}

const programModuleName = (name: PythonTextName): string =>
  `_acme_${name}_${createHash("sha256").update(pythonText(name)).digest("hex").slice(0, 12)}`;

/**
 * Returns an expression for `eval` that contains a whole program and evaluates to one of its functions, so
 * that no acme file is needed where it runs. Each process loads the program only once.
 *
 * @param afterLoad - an expression to evaluate after loading; it must return None
 */
function programExpression(name: PythonTextName, functionName: string, afterLoad = "None"): string {
  const program = JSON.stringify(pythonText(name));
  const module = programModuleName(name);
  // Register the module only once it is fully loaded. `setdefault` makes all threads use the same one.
  return (
    `(lambda known, make: (known.get('${module}') or known.setdefault('${module}', make())))(` +
    `__import__('sys').modules, lambda: (lambda m: exec(compile(${program}, '<${module}>', ` +
    `'exec'), m.__dict__) or ${afterLoad} or m)(__import__('types').ModuleType('${module}'))).${functionName}`
  );
}

/** Returns an expression for the function that turns a map's named inputs into keyword arguments. */
export const keywordsExpression = (): string => programExpression("keywords", "by_name");

/** Returns an expression for the function that converts a result to its stored or returned form. */
const resultExpression = (): string =>
  `__import__('functools').partial(${programExpression("fields", "with_fields")}, ` +
  `${programExpression("results", "stored")}, ${programExpression("frames", "frame_of")})`;

/** A function defined by source text. */
export interface PythonSource {
  readonly text: string;
  /** The file name shown in tracebacks. */
  readonly filename: string;
  /** The function's qualified name, such as `Model.fit`. */
  readonly name: string;
  /** The function itself, if Python has pickled it. The text then only imports the modules that it uses. */
  readonly pickled?: PickledFunction | undefined;
}

/** A function that workers import. */
export interface PythonImport {
  readonly module: string;
  readonly name: string;
}

/** How the printed output and the results of a map's calls are handled. */
export interface PythonCallRules {
  /** The prefix of log file names. */
  readonly name: string;
  /** The log folder, or null to keep no logs. */
  readonly logs: string | null;
  /** The maximum size of a log. Its last `tail` and first `shown` characters are also returned to the client. */
  readonly bytes: number;
  readonly tail: number;
  readonly shown: number;
  /**
   * The format of a result:
   * - `value`: unchanged.
   * - `datasets`: as the original ACME stores it.
   * - `stacked`: like `datasets`, for a result that is part of a larger array.
   * - `nothing`: discarded.
   * - `bytes`: its pickle, for pickled functions only.
   */
  readonly form: "value" | "datasets" | "stacked" | "nothing" | "bytes";
}

interface CallOptions {
  /** The name of the source in messages; its `filename` by default. */
  readonly place?: string | undefined;
  /** Set for a map's calls, whose first arguments are the call number and the attempt. */
  readonly rules?: PythonCallRules | undefined;
}

/**
 * Returns a call that loads a function by name or from source. It contains the loader, so any Python worker
 * can run it.
 */
export function sourceCall(
  source: PythonSource | PythonImport,
  { place, rules }: CallOptions = {},
): {
  readonly target: PickleNode;
  readonly args: readonly PickleNode[];
} {
  const loader = programExpression("source", "load");
  const details = new Map<string, PickleNode>(Object.entries(source));
  if ("text" in source) {
    const { filename, text } = source;
    const hash = createHash("sha256").update(`${filename}\n${text}`);
    details.set("digest", hash.digest("hex").slice(0, 16));
    details.set("place", place ?? filename);
  }
  if (rules !== undefined) {
    details.set("caller", programExpression("calls", "run"));
    details.set("by_name", keywordsExpression());
    const printed = programExpression("tracebacks", "printed");
    details.set(
      "rules",
      new Map(Object.entries({ ...rules, stored: resultExpression(), printed })),
    );
  }
  // Use only builtins, so that Dask's scheduler can pickle the call again.
  const names = new Map<string, PickleNode>([
    ["loader", loader],
    ["facts", details],
  ]);
  return { target: pyGlobal("builtins", "eval"), args: ["eval(loader)(loader, facts)", names] };
}
