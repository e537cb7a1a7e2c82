// The Python programs of this package, which lie beside the code as files: as texts, and as calls
// that carry a program to wherever Python runs. Must not know what the programs do.
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { fileURLToPath, pathToFileURL } from "node:url";
import type { PickledFunction } from "@acme/protocol";
import { getOrInsert } from "@acme/runtime/values";
import { type PickleNode, pyCall, pyGlobal } from "./pickle/nodes.js";
import { writePickle } from "./pickle/write-pickle.js";

/** Names of the files in `texts/`, without suffix. */
export type PythonTextName =
  | "acme-python"
  | "aside"
  | "calls"
  | "fields"
  | "guard"
  | "hollow"
  | "keywords"
  | "materialize"
  | "results"
  | "shuffle"
  | "source"
  | "workers";

const known = new Map<PythonTextName, string>();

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
  return getOrInsert(known, name, () => readFileSync(textFile(name), "utf8"));
}

/** What a Python process of acme is for; `acme-python.py` has the program of each role. */
export type PythonRole = "calls" | "check" | "dask-graphs" | "scheduler-functions";

/** The arguments with which an interpreter starts such a process. */
export const pythonArguments = (role: PythonRole): string[] => [
  fileURLToPath(textFile("acme-python")),
  role,
];

/** Beside the manifest: programs of other packages may carry this code inside. */
const textFile = (name: PythonTextName): URL => {
  const manifest = createRequire(import.meta.url).resolve("@acme/python/package.json");
  return new URL(`texts/${name}.py`, pathToFileURL(manifest));
};

/** Fields of dask's request `run`, by which a worker calls a function once. */
export interface RunFields<Keywords = Uint8Array> {
  readonly op: "run";
  readonly function: Uint8Array;
  readonly kwargs: Keywords;
  readonly wait: true;
}

const requested = new Map<string, Uint8Array>();

/**
 * A request that makes any unmodified dask worker call a function of one of our programs.
 *
 * @param functionName - no user's function may have this name: the worker logs each that it is asked
 *   to run, which users may be shown, and what they did not ask for is left out
 */
export function runRequest<Keywords>(
  program: PythonTextName,
  functionName: string,
  kwargs: Keywords,
): RunFields<Keywords> {
  const call = getOrInsert(
    requested,
    functionName,
    () => writePickle(programFunction(program, functionName, unlogged(functionName))).bytes,
  );
  return { op: "run", function: call, kwargs, wait: true };
}

/** For whatever runs a program first: keeps requests for this function out of the worker's log. */
export const unlogged = (functionName: string): string =>
  "__import__('logging').getLogger('distributed.worker')" +
  `.addFilter(lambda r: r.args != ('${functionName}',))`;

const functions = new Map<string, PickleNode>();

/** A function of a program, in a pickle; a process that has run the program parses no text of it. */
export function programFunction(
  name: PythonTextName,
  functionName: string,
  once?: string,
): PickleNode {
  const id = `${name}.${functionName}`;
  return getOrInsert(functions, id, () => {
    const loaded = `getattr(__import__('sys').modules.get('${moduleOf(name)}'), '${functionName}', 0)`;
    const names = new Map([["text", programExpression(name, functionName, once)]]);
    return pyCall("builtins", "eval", `${loaded} or eval(text)`, names);
  });
}

const moduleOf = (name: PythonTextName): string =>
  `_acme_${name}_${createHash("sha256").update(pythonText(name)).digest("hex").slice(0, 12)}`;

/**
 * A Python program as one expression for `eval`, whose value is a function of it: no file of ours need be
 * where it runs. A process runs each program once, however often it is asked.
 *
 * @param once - evaluated when the program has run; gives None
 */
function programExpression(name: PythonTextName, functionName: string, once = "None"): string {
  const program = JSON.stringify(pythonText(name));
  const module = moduleOf(name);
  // Others find it when all of it is there, and all the same one.
  return (
    `(lambda known, make: (known.get('${module}') or known.setdefault('${module}', make())))(` +
    `__import__('sys').modules, lambda: (lambda m: exec(compile(${program}, '<${module}>', ` +
    `'exec'), m.__dict__) or ${once} or m)(__import__('types').ModuleType('${module}'))).${functionName}`
  );
}

/** The expression for what makes keyword arguments of the named inputs of a map. */
export const keywordRule = (): string => programExpression("keywords", "by_name");

/** The expression for what gives a result the form in which it is stored or handed back. */
const resultRule = (): string =>
  `__import__('functools').partial(${programExpression("fields", "with_fields")}, ` +
  `${programExpression("results", "stored")})`;

/** A function in a text. */
export interface PythonSource {
  readonly text: string;
  /** What tracebacks call the text. */
  readonly filename: string;
  /** Its name in the text; dots lead into classes. */
  readonly name: string;
  /** The function itself, if Python has pickled it. The text then only imports the modules that it uses. */
  readonly pickled?: PickledFunction | undefined;
}

/** A function that workers import. */
export interface PythonImport {
  readonly module: string;
  readonly name: string;
}

/** How the calls of a map are made: what becomes of their output and of what they give. */
export interface PythonCallRules {
  /** Begin of the names of logs. */
  readonly name: string;
  /** Folder of the logs; null: none are kept. */
  readonly logs: string | null;
  /** Bytes of one log, characters of its end in a report, and of its begin that go back. */
  readonly bytes: number;
  readonly tail: number;
  readonly shown: number;
  /**
   * `value`: as it is. `datasets`: as ACME stores it; `stacked`: the same for a result that is part of
   * a larger array. `nothing`: nobody wants it. `bytes`: the bytes of its pickle, for pickled functions only.
   */
  readonly form: "value" | "datasets" | "stacked" | "nothing" | "bytes";
}

interface Called {
  /** What messages call the text; default: its `filename`. */
  readonly place?: string | undefined;
  /** The calls are those of a map: their first arguments are its number and the attempt. */
  readonly rules?: PythonCallRules | undefined;
}

/**
 * What to call, and with what, to have a function that is named or made from source text: any Python worker
 * can do it, since the call carries the program that does so.
 */
export function sourceCall(
  source: PythonSource | PythonImport,
  { place, rules }: Called = {},
): {
  readonly target: PickleNode;
  readonly args: readonly PickleNode[];
} {
  const loader = programExpression("source", "load");
  const facts = new Map<string, PickleNode>(Object.entries(source));
  if ("text" in source) {
    const { filename, text } = source;
    const hash = createHash("sha256").update(`${filename}\n${text}`);
    facts.set("digest", hash.digest("hex").slice(0, 16));
    facts.set("place", place ?? filename);
  }
  if (rules !== undefined) {
    facts.set("caller", programExpression("calls", "run"));
    facts.set("by_name", keywordRule());
    facts.set("rules", new Map(Object.entries({ ...rules, stored: resultRule() })));
  }
  // By nothing but builtins, which a scheduler in Python can pickle again.
  const names = new Map<string, PickleNode>([
    ["loader", loader],
    ["facts", facts],
  ]);
  return { target: pyGlobal("builtins", "eval"), args: ["eval(loader)(loader, facts)", names] };
}
