// Imports modules through node's own loader, whatever tool transformed this file: a plain
// `import()` would go through a test runner's module graph and load second copies.
//
// Use `importFrom` or `importUrl` to import, and `compileWithImports` to compile text that contains `import()`.

import { fileURLToPath } from "node:url";
import vm from "node:vm";
import { getOrInsert } from "@acme/runtime/values";
import { serializeLimits } from "../limits.js";
import { LruMap } from "../lru-map.js";
import { FunctionShipError } from "../ship-error.js";
import { joinedModules } from "./joined-modules.js";

type Importer = (specifier: string) => Promise<Record<string, unknown>>;

/** Compiles text whose import() resolves from `filename` by node's own loader. */
export function compileWithImports(
  text: string,
  parameters: readonly string[],
  options: { filename: string; lineOffset?: number },
): (...args: unknown[]) => unknown {
  joinedModules?.share();
  silenceLoaderWarning();
  if (options.lineOffset) lineOffsets.set(text, options.lineOffset);
  const importModuleDynamically = vm.constants.USE_MAIN_CONTEXT_DEFAULT_LOADER;
  const compiled = vm.compileFunction(text, parameters, { ...options, importModuleDynamically });
  return compiled as (...args: unknown[]) => unknown;
}

/** The line offsets with which sources were compiled. */
const lineOffsets = new LruMap<string, number>(serializeLimits.compiledSources);

/** Returns the zero-based line number that V8 assigns to a script's first line. */
export const firstLineOf = (text: string): number => lineOffsets.get(text) ?? 0;

const importers = new Map<string, Importer>();

/** Imports a specifier as an import statement of the module `parentUrl` would. */
export async function importFrom(
  parentUrl: string,
  specifier: string,
): Promise<Record<string, unknown>> {
  const joined = joinedModules?.find(specifier);
  if (joined !== undefined) return joined;
  const filename = fileURLToPath(
    parentUrl.startsWith("file:") ? stripQuery(parentUrl) : import.meta.url,
  );
  const compile = () =>
    compileWithImports("return import(specifier);", ["specifier"], { filename });
  const importer = getOrInsert(importers, filename, () => compile() as Importer);
  const namespace = await importer(specifier);
  const exported = namespace.default as { readonly __esModule?: unknown } | null | undefined;
  const hasNamedExports = Object.keys(namespace).some(
    (name) => !/^(?:default|module\.exports)$/.test(name),
  );
  // On older Node versions, import() finds no named exports in a CommonJS module compiled by tsx.
  return exported?.__esModule === true && !hasNamedExports ? toNamespace(exported) : namespace;
}

/** The namespace of a CommonJS module: its exports by name, and all of them as the default. */
export function toNamespace(exported: unknown): Record<string, unknown> {
  const namespace = Object.create(null) as Record<string, unknown>;
  if (exported !== null && (typeof exported === "object" || typeof exported === "function")) {
    for (const key of Object.getOwnPropertyNames(exported)) {
      if (key === "default") continue;
      const get = () => (exported as Record<string, unknown>)[key];
      Object.defineProperty(namespace, key, { get, enumerable: true });
    }
  }
  Object.defineProperty(namespace, "default", { value: exported, enumerable: true });
  return namespace;
}

/** Imports a module by its URL. */
export function importUrl(url: string): Promise<Record<string, unknown>> {
  return importFrom("", url);
}

export function stripQuery(url: string): string {
  return url.replace(/[?#].*$/, "");
}

let silenced = false;

// Suppresses the warning that the loader constant is experimental, which all supported Node versions emit
// and which is meaningless to users. Other warnings are unaffected.
function silenceLoaderWarning(): void {
  if (silenced) return;
  silenced = true;
  const emit = process.emitWarning as (warning: string | Error, ...rest: unknown[]) => void;
  process.emitWarning = ((warning: string | Error, ...rest: unknown[]) => {
    const text = typeof warning === "string" ? warning : warning.message;
    if (text.includes("USE_MAIN_CONTEXT_DEFAULT_LOADER")) return;
    emit.call(process, warning, ...rest);
  }) as typeof process.emitWarning;
}

/** Returns a built-in Node module, in either module system. Throws if this Node version lacks it. */
export function builtinModule(name: string): unknown {
  const module = process.getBuiltinModule(name);
  if (module !== undefined) return module;
  throw new FunctionShipError("MODULE_NOT_FOUND", {
    what: `this version of node, ${process.version}, has no module ${name}`,
    hint: "run the same version of node on the client and the workers",
    location: name,
  });
}
