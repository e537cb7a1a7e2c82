// Loads and caches the modules that functions refer to. Failures become errors that name the module, the
// host and a remedy.
//
// For a received function, `loadModule` and `loadReference` load ahead of time, so that `importedModule` and
// `definingModule` can then answer synchronously. `importModule` and `loadExport`, in the second half, load a
// module or function that the user has named.

import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { hostname } from "node:os";
import { isAbsolute, join } from "node:path";
import { fileURLToPath } from "node:url";
import { localUrl } from "../modules/installed-here.js";
import { joinedModules } from "../modules/joined-modules.js";
import { importFrom, importUrl, stripQuery, toNamespace } from "../modules/native-import.js";
import { filePath, resolveSpecifier } from "../modules/specifiers.js";
import { isLoadable } from "../modules/stored-texts.js";
import { checkVersion, firstSeenHash, recordVersions } from "../modules/versions.js";
import { FunctionShipError } from "../ship-error.js";
import type { ImportRecord, Interop, ReferenceRecord } from "../values/document.js";
import {
  ensureTypeScript,
  isTypeScript,
  needsTsxForSenders,
  needsTypeScript,
  noTypeScriptError,
  registerTsx,
  registerTsxForSenders,
} from "./typescript.js";
import { recordSentModule } from "./watch-modules.js";

type Namespace = Readonly<Record<string, unknown>>;

const namespaces = new Map<string, unknown>();

/** A module specifier and the way to load it. */
type ModuleUse = Omit<ImportRecord, "local" | "path">;

/** Returns how to load the module of a function sent by reference. */
const toModuleUse = ({ url, format }: ReferenceRecord): ModuleUse => ({
  kind: format === "cjs" ? "require" : "import",
  specifier: url,
  interop: "none",
});

function moduleKey({ kind, specifier, interop }: ModuleUse, parentUrl: string): string {
  const absolute = /^(file|node|data):/.test(specifier);
  return `${kind} ${interop} ${specifier} ${absolute ? "" : parentUrl}`;
}

/** Returns the module of an import record, if it is loaded. */
export const importedModule = (record: ImportRecord, parentUrl: string): unknown =>
  namespaces.get(moduleKey(record, parentUrl));

/** The module of a reference, if this process has loaded it. */
export const definingModule = (record: ReferenceRecord): unknown =>
  namespaces.get(moduleKey(toModuleUse(record), record.url));

/** Whether a reference's module is loaded and matches the sender's version. */
export function isReferenceLoaded(record: ReferenceRecord): boolean {
  if (definingModule(record) === undefined) return false;
  return record.sha256 === null || firstSeenHash(localUrl(record.url)) === record.sha256;
}

/** Loads a reference's module after checking that it matches the sender's version. */
export async function loadReference(record: ReferenceRecord): Promise<void> {
  const { url, sha256, name } = record;
  const local = localUrl(url);
  const path = filePath(local);
  if (path !== undefined && !isLoadable(path)) throw notFoundError(url, url, undefined);
  if (path !== undefined && sha256 !== null) {
    checkVersion(local, sha256, `function '${name}' cannot be loaded`);
  }
  if (definingModule(record) === undefined) await loadModule(toModuleUse(record), url);
}

/** Loads a module that functions refer to. */
export async function loadModule(use: ModuleUse, parentUrl: string): Promise<void> {
  const { kind, interop } = use;
  const specifier = localUrl(use.specifier);
  const parent = importBaseUrl(parentUrl);
  const load = () =>
    kind === "import" ? importFrom(parent, specifier) : requireFrom(parent, specifier);
  const module = await withTypeScript(specifier, parentUrl, load);
  namespaces.set(moduleKey(use, parentUrl), withInterop(module, interop));
}

/**
 * Returns the URL from which to resolve imports. If the program's file is missing on this host, as when a
 * worker runs from an archive, acme's own location is used.
 */
function importBaseUrl(parentUrl: string): string {
  const local = localUrl(parentUrl);
  const path = filePath(local);
  return path === undefined || isLoadable(path) ? local : import.meta.url;
}

/** Runs `load`, registering tsx first or for a retry where that is needed. Failures become FunctionShipErrors. */
async function withTypeScript(
  specifier: string,
  parentUrl: string,
  load: () => unknown,
): Promise<Namespace> {
  recordVersions(specifier, parentUrl);
  recordSentModule(specifier);
  try {
    if (isProjectFile(specifier)) await registerTsxForSenders(specifier);
    else if (isAlias(specifier, parentUrl)) await registerTsxForSenders(parentUrl);
    if (isTypeScript(specifier)) await ensureTypeScript(parentUrl);
    return (await load()) as Namespace;
  } catch (error) {
    if (needsTypeScript(error) || isTypeScript(specifier)) {
      if (await registerTsx(parentUrl)) {
        try {
          return (await load()) as Namespace;
        } catch (retryError) {
          throw moduleError(specifier, parentUrl, retryError);
        }
      }
      if (needsTypeScript(error) || error instanceof SyntaxError)
        throw noTypeScriptError(specifier, error);
    }
    throw moduleError(specifier, parentUrl, error);
  }
}

const isProjectFile = (specifier: string): boolean =>
  specifier.startsWith("file:") && !specifier.includes("/node_modules/");

/** Whether a name is no package and no built-in module, so that only `paths` of tsconfig.json can explain it. */
function isAlias(specifier: string, parentUrl: string): boolean {
  if (!needsTsxForSenders() || !isProjectFile(parentUrl) || /^(?:file|data):/.test(specifier))
    return false;
  const folders = createRequire(stripQuery(parentUrl)).resolve.paths(specifier);
  const name = specifier.split("/", specifier.startsWith("@") ? 2 : 1).join("/");
  return folders?.every((folder) => !existsSync(join(folder, name))) ?? false;
}

function requireFrom(parentUrl: string, specifier: string): unknown {
  joinedModules?.share();
  const base = parentUrl.startsWith("file:") ? stripQuery(parentUrl) : import.meta.url;
  return createRequire(base)(filePath(specifier) ?? specifier);
}

function moduleError(specifier: string, parentUrl: string, cause: unknown): FunctionShipError {
  if (cause instanceof FunctionShipError) return cause;
  const { code } = (cause ?? {}) as { code?: unknown };
  if (code === "ERR_MODULE_NOT_FOUND" || code === "MODULE_NOT_FOUND") {
    const path = filePath(localUrl(specifier));
    const exists = path !== undefined && isLoadable(path);
    return exists
      ? missingImportError(specifier, cause as Error)
      : notFoundError(specifier, parentUrl, cause);
  }
  const reason = cause instanceof Error ? cause.message : String(cause);
  // Node's type stripping treats every import as a value import unless it is marked `type`.
  const mayBeType = isTypeScript(specifier) && reason.includes("does not provide an export named");
  return new FunctionShipError("MODULE_FAILED", {
    what: `the module ${specifier} failed while it was loaded on ${hostname()}: ${reason}`,
    hint: mayBeType
      ? 'if that is a type, write "import type", or install tsx and set NODE_OPTIONS="--import tsx"'
      : "a module that a worker imports must load without the rest of the program",
    location: parentUrl,
    cause,
  });
}

function notFoundError(specifier: string, parentUrl: string, cause: unknown): FunctionShipError {
  const from = parentUrl === specifier ? "" : ` (needed by ${parentUrl})`;
  return new FunctionShipError("MODULE_NOT_FOUND", {
    what: `the module ${specifier}${from} does not exist on host ${hostname()}`,
    hint:
      "workers import modules from the same path: share the folder, install the package there, " +
      "or send the function by value with task(fn, { by: 'value' })",
    location: specifier,
    cause,
  });
}

function missingImportError(specifier: string, cause: Error): FunctionShipError {
  const [reason] = cause.message.split("\n");
  return new FunctionShipError("MODULE_NOT_FOUND", {
    what: `the module ${specifier} imports one that is not found on host ${hostname()}: ${reason}`,
    hint: "workers import modules from the same path: share the folder, or install the package there",
    location: specifier,
    cause,
  });
}

/** Reproduces a compiler's CommonJS interop helper. */
export function withInterop(module: unknown, interop: Interop): unknown {
  if (interop === "none") return module;
  const isEsModule = Boolean((module as Namespace | null | undefined)?.__esModule);
  if (interop === "default") return isEsModule ? module : { default: module };
  if (isEsModule && interop !== "esbuildNode") return module;
  return toNamespace(module);
}

/**
 * Imports a user's module. TypeScript is loaded by Node if possible, and otherwise by tsx, resolved from
 * the module.
 *
 * @param url - the module's file: URL
 * @returns the module's namespace
 * @throws FunctionShipError that names the module and a remedy
 * @example
 * ```ts
 * const { f } = await importModule(new URL("./analysis.ts", import.meta.url).href);
 * ```
 */
export function importModule(url: string): Promise<Readonly<Record<string, unknown>>> {
  return withTypeScript(url, url, () => importUrl(url));
}

/** A function that was deserialized or loaded from a module. */
export type LoadedFunction = (...args: unknown[]) => unknown;

/** Identifies a function by module and export name. */
export interface ExportReference {
  /** A path, absolute or beginning with a dot, a `file:` or `node:` URL, or a package. */
  readonly module: string;
  readonly export: string;
}

const referenceCache = new Map<string, Promise<LoadedFunction>>();

/**
 * Loads a function that a module exports; the same names give the same function again.
 *
 * @param reference - module and export
 * @param baseUrl - `file:` URL that relative paths and packages are looked up from
 * @throws FunctionShipError if there is no such module or function on this host
 * @example
 * ```ts
 * const square = await loadExport({ module: "./tasks.mjs", export: "square" }, baseUrl);
 * ```
 */
export function loadExport(reference: ExportReference, baseUrl: string): Promise<LoadedFunction> {
  const name = JSON.stringify([reference.module, reference.export, baseUrl]);
  return loadOnce(referenceCache, name, () => findExport(reference, baseUrl));
}

/** Caches the result of `load` under a name. Failures are not cached, because a missing file may appear later. */
export function loadOnce<T>(
  cache: Pick<Map<string, Promise<T>>, "get" | "delete"> & {
    set(k: string, v: Promise<T>): unknown;
  },
  name: string,
  load: () => Promise<T>,
): Promise<T> {
  const cached = cache.get(name);
  if (cached !== undefined) return cached;
  const loading = load();
  cache.set(name, loading);
  loading.catch(() => cache.delete(name));
  return loading;
}

async function findExport(reference: ExportReference, baseUrl: string): Promise<LoadedFunction> {
  const { module, export: name } = reference;
  const specifier = resolveSpecifier(module, baseUrl);
  const path = filePath(specifier) ?? (isAbsolute(specifier) ? specifier : undefined);
  if (path !== undefined && !isLoadable(path)) throw missingFileError(module, path, baseUrl);
  const load = () => importFrom(baseUrl, specifier);
  const namespace = await withTypeScript(specifier, baseUrl, load);
  const value = getExport(namespace, name);
  if (typeof value === "function") return value as LoadedFunction;
  const names = Object.keys(namespace).filter((key) => typeof namespace[key] === "function");
  throw new FunctionShipError("NOT_CALLABLE", {
    what: `${module} on host ${hostname()} exports no function '${name}'`,
    hint: names.length === 0 ? "it exports no functions" : `it exports ${names.join(", ")}`,
    location: path ?? specifier,
  });
}

/** CommonJS modules may have all their exports in the default one. */
function getExport(namespace: Namespace, name: string): unknown {
  if (Object.hasOwn(namespace, name)) return namespace[name];
  const defaultExport = namespace.default;
  const hasProperties =
    (typeof defaultExport === "object" && defaultExport !== null) ||
    typeof defaultExport === "function";
  return hasProperties ? (defaultExport as Record<string, unknown>)[name] : undefined;
}

function missingFileError(module: string, path: string, baseUrl: string): FunctionShipError {
  const isAbsolutePath = isAbsolute(module) || module.startsWith("file:");
  const from = isAbsolutePath ? "" : ` (looked for from ${fileURLToPath(new URL(".", baseUrl))})`;
  return new FunctionShipError("MODULE_NOT_FOUND", {
    what: `the module ${path}${from} does not exist on host ${hostname()}`,
    hint: "give a path that is the same on all workers: an absolute one in a shared folder",
    location: module,
  });
}
