// Records the user's choices of how to serialize functions, without modifying the functions. describe.ts
// applies these choices.
//
// Users call `task`, `registerByValue`, `importFunction` and `perWorker`. acme's own packages call `exportsOf` and
// `withFirstArgument`. The remaining exports look up what these have recorded.
import { pathToFileURL } from "node:url";
import { expectKind, wrongArgument } from "@acme/protocol";
import { importUrl } from "../modules/native-import.js";
import { scriptUrl } from "../modules/specifiers.js";

/** How a function is to be sent. */
export type TaskOptions = {
  /** With `reference`, workers must import the function. With `value`, its source and captured values are sent. */
  readonly by: "reference" | "value";
};

const sendModes = new WeakMap<object, TaskOptions["by"]>();
const namedImports = new WeakMap<object, { readonly url: string; readonly name: string }>();
const factories = new WeakMap<object, () => unknown>();
const byValuePrefixes: string[] = [];
let version = 0;

/** Returns a counter that changes with the serialization options, for invalidating caches. */
export function optionsVersion(): number {
  return version;
}

/**
 * Sets how a function is sent to workers, and returns the same function. By default, exported functions are sent by
 * reference and all others by value.
 *
 * @example
 * ```ts
 * await client.submit(task(square, { by: "value" }), [3]);
 * ```
 */
export function task<F extends (...args: never[]) => unknown>(fn: F, options: TaskOptions): F {
  const example = 'task(f, { by: "value" })';
  expectKind(["the function of task()", fn], "function", example);
  if (options?.by !== "value" && options?.by !== "reference") {
    throw wrongArgument(
      "the option by of task()",
      options?.by,
      `"value" or "reference", as in ${example}`,
    );
  }
  sendModes.set(fn, options.by);
  version++;
  return fn;
}

/** Returns the mode that `task()` set for a function. */
export function getSendMode(target: object): TaskOptions["by"] | undefined {
  return sendModes.get(target);
}

/**
 * Sends all functions of a module or folder by value, for code that workers cannot import.
 *
 * @param module - URL of a module or folder (ending in `/`), or an absolute path
 * @example
 * ```ts
 * registerByValue(new URL("./drafts/", import.meta.url));
 * ```
 */
export function registerByValue(module: URL | string): void {
  const example = 'registerByValue(new URL("./drafts/", import.meta.url))';
  expectKind(["the module of registerByValue()", module], "path", example);
  version++;
  const text = String(module);
  byValuePrefixes.push(text.startsWith("file:") ? text : pathToFileURL(text).href);
}

/** Whether a script is covered by `registerByValue`. */
export function isByValueModule(url: string): boolean {
  const fullUrl = scriptUrl(url);
  return byValuePrefixes.some(
    (prefix) => fullUrl === prefix || fullUrl.startsWith(asFolder(prefix)),
  );
}

function asFolder(prefix: string): string {
  return prefix.endsWith("/") ? prefix : `${prefix}/`;
}

/**
 * Refers to an exported function by module URL and name, without inspecting it. Works where node:inspector does not, as
 * under `--permission` or in Bun. Calling it locally imports the module and calls the export.
 *
 * @param url - URL of the module, as by `new URL("./tasks.js", import.meta.url)`
 * @param name - name of the export, `"default"` for the default one
 * @example
 * ```ts
 * const square = importFunction(new URL("./tasks.js", import.meta.url), "square");
 * await client.map(square, [[1, 2, 3]]);
 * ```
 */
export function importFunction(
  url: URL | string,
  name: string,
): (...args: unknown[]) => Promise<unknown> {
  const example = 'importFunction(new URL("./tasks.js", import.meta.url), "square")';
  expectKind(["the module of importFunction()", url], "path", example);
  expectKind(["the name of importFunction()", name], "text", example);
  const target = scriptUrl(String(url));
  const remote = async (...args: unknown[]) => {
    const namespace = await importUrl(target);
    return (namespace[name] as (...args: unknown[]) => unknown)(...args);
  };
  Object.defineProperty(remote, "name", { value: name });
  namedImports.set(remote, { url: target, name });
  return remote;
}

/**
 * Declares a module's exported functions, so that serialization need not search the module. Intended for
 * packages that send their own functions.
 *
 * @param url - the module's `import.meta.url`
 */
export function exportsOf(url: string, functions: Readonly<Record<string, object>>): void {
  for (const [name, fn] of Object.entries(functions)) namedImports.set(fn, { url, name });
}

const bindings = new WeakMap<
  object,
  { readonly target: object; readonly args: readonly unknown[] }
>();

/** Binds a function's first argument. Unlike the result of `bind`, this can be sent without the inspector. */
export function withFirstArgument<First, Rest extends unknown[], Result>(
  target: (first: First, ...rest: Rest) => Result,
  first: First,
): (...rest: Rest) => Result {
  const bound = target.bind(null, first);
  bindings.set(bound, { target, args: [first] });
  return bound;
}

/** Returns what {@link withFirstArgument} has bound. */
export const knownBinding = (fn: object) => bindings.get(fn);

/** Returns the module and export name recorded by `importFunction` or `exportsOf`. */
export function importedName(
  target: object,
): { readonly url: string; readonly name: string } | undefined {
  return namedImports.get(target);
}

/**
 * Creates a value lazily, once per process, for database handles, caches and other unserializable objects.
 *
 * @param factory - creates the value; sent to workers like any function
 * @returns a function that returns the current process's value
 * @example
 * ```ts
 * const pool = perWorker(() => createPool({ host: "db" }));
 * const f = async (id: number) => (await pool()).query(id);
 * ```
 */
export function perWorker<T>(factory: () => T): () => T {
  expectKind(
    ["the argument of perWorker()", factory],
    "function",
    "perWorker(() => openDatabase())",
  );
  let cached: { readonly value: T } | undefined;
  const get = () => {
    cached ??= { value: factory() };
    return cached.value;
  };
  factories.set(get, factory);
  return get;
}

/** The factory behind a function made by `perWorker`. */
export function perWorkerFactory(target: object): (() => unknown) | undefined {
  return factories.get(target);
}
