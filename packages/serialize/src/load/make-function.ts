// Rebuilds functions and classes from their serialized entries (see values/document.ts for the format).
// This is synchronous: decode-value.ts loads the needed modules first.
//
// The entry point is `makeFunction`. Most of the file serves functions that were sent as source: `makeSource`
// restores their variables and properties, and `compile` generates the code around their text.
import { createRequire } from "node:module";
import { dirname } from "node:path";
import { getOrInsert, totalBytes } from "@acme/runtime/values";
import { receivedImports } from "../functions/captures.js";
import { serializeLimits } from "../limits.js";
import { LruMap } from "../lru-map.js";
import { compileWithImports, importFrom, stripQuery } from "../modules/native-import.js";
import { filePath, scriptUrl } from "../modules/specifiers.js";
import { FunctionShipError } from "../ship-error.js";
import { cacheReceivedClass, knownClass } from "../values/classes.js";
import { decodeSpecial, fillBag, type GraphDecoder, getByPath } from "../values/decode.js";
import {
  badDocument,
  type Inheritance,
  type ReferenceRecord,
  type SourceRecord,
  shippedNames,
  tag,
} from "../values/document.js";
import { definingModule, importedModule } from "./modules.js";
import { recordSentFunction } from "./watch-modules.js";

type Callable = (...args: unknown[]) => unknown;

/** Rebuilds the function or class of a table entry. */
export function makeFunction(decoder: GraphDecoder, index: number, node: unknown[]): unknown {
  switch (node[1]) {
    case tag.moduleRef:
      return resolveExport(node[2] as ReferenceRecord);
    case tag.source:
      return makeSource(decoder, index, node);
    case tag.bound: {
      const [, , target, self, ...args] = node;
      const targetFunction = decoder.decode(target) as Callable;
      return targetFunction.bind(
        decoder.decode(self),
        ...args.map((argument) => decoder.decode(argument)),
      );
    }
    case tag.perWorker:
      return perWorkerValue(decoder, node);
    case tag.setUp:
      return decoder.decode(node[2]);
    case tag.recreate: {
      const initialiser = decoder.decode(node[2]) as () => unknown;
      decoder.drain();
      return initialiser();
    }
    default:
      return decodeSpecial(decoder, node).value;
  }
}

// Returns the function that a reference names. An imported CommonJS module may have it only under
// `default`.
function resolveExport(record: ReferenceRecord): unknown {
  const module = definingModule(record);
  const value = getByPath(module, record.path) ?? getByPath(module, ["default", ...record.path]);
  if (typeof value === "function") return value;
  throw new FunctionShipError("MODULE_MISMATCH", {
    what: `the module ${record.url} has no function ${record.path.join(".") || "as its export"}`,
    hint: "restart the client and the workers, so that both load the same file",
    location: record.url,
  });
}

/** Rebuilds a function from `[mark, tag.source, record, captured names and nodes, own properties, prototype]`. */
function makeSource(decoder: GraphDecoder, index: number, node: unknown[]): unknown {
  const record = node[2] as SourceRecord;
  const captured = node[3] as unknown[];
  if (record.classId !== null) {
    const cachedClass = knownClass(record.classId);
    if (cachedClass !== undefined) return cachedClass;
  }
  const names: string[] = [];
  for (let at = 0; at < captured.length; at += 2) names.push(captured[at] as string);
  const instance = compileSource(record, names);
  for (const item of record.imports) {
    instance.set(item.local, getByPath(importedModule(item, record.url), item.path));
  }
  const setCaptures = (shouldSet: (name: string) => boolean) => {
    names.forEach((name, at) => {
      if (shouldSet(name))
        decoder.assign(captured[2 * at + 1], (value) => instance.set(name, value));
    });
  };
  if (!record.isClass) {
    const created = withName(instance.make(), record.name);
    receivedImports.set(created as object, record.imports);
    decoder.deferFill(() => {
      setCaptures(() => true);
      restoreProperties(decoder, created as object, node);
    });
    return created;
  }
  const eager = new Set(record.eager);
  return decoder.evaluate(index, () => {
    setCaptures((name) => eager.has(name));
    decoder.drain();
    const created = withName(instance.make(), record.name);
    receivedImports.set(created as object, record.imports);
    if (record.classId !== null)
      cacheReceivedClass(created as object, record.classId, totalBytes(decoder.frames));
    decoder.deferFill(() => {
      setCaptures((name) => !eager.has(name));
      restoreProperties(decoder, created as object, node);
    });
    return created;
  });
}

function withName(created: unknown, name: string): unknown {
  if ((created as { name: unknown }).name !== name) {
    Object.defineProperty(created, "name", { value: name, configurable: true });
  }
  return created;
}

/** Restores a function's own properties and its prototype. */
function restoreProperties(decoder: GraphDecoder, created: object, node: readonly unknown[]): void {
  if (node[4] !== null) fillBag(decoder, created, node[4]);
  if (node[5] === null) return;
  const [bag, parent] = node[5] as readonly unknown[];
  const prototype = (created as { prototype: object }).prototype;
  if (parent !== null) {
    const { base, statics, parent: parentObject = null } = decoder.decode(parent) as Inheritance;
    Object.setPrototypeOf(prototype, base === undefined ? parentObject : base.prototype);
    if (base !== undefined && statics) Object.setPrototypeOf(created, base);
  }
  if (bag !== null) fillBag(decoder, prototype, bag);
}

const perWorkerValues = new Map<string, { readonly value: unknown }>();

function perWorkerValue(decoder: GraphDecoder, node: unknown[]): Callable {
  const factory = decoder.decode(node[3]) as () => unknown;
  const key = node[2] as string;
  if (typeof key !== "string") throw badDocument("a per-worker value has no key");
  return () => {
    let entry = perWorkerValues.get(key);
    if (entry === undefined) {
      if (perWorkerValues.size >= serializeLimits.perWorkerValues) {
        throw new Error(
          `more than ${serializeLimits.perWorkerValues} per-worker values: call perWorker() ` +
            "once, outside of loops",
        );
      }
      entry = { value: factory() };
      perWorkerValues.set(key, entry);
    }
    return entry.value;
  };
}

/** An instance of compiled source, with its own set of captured variables. */
interface SourceInstance {
  /** Creates the function, or evaluates the class definition. */
  make(): unknown;
  /** Sets a captured variable. */
  set(name: string, value: unknown): void;
}

type Factory = (...provided: unknown[]) => SourceInstance;

const parameters = [
  "require",
  "module",
  "exports",
  "__filename",
  "__dirname",
  "__vite_ssr_import_meta__",
  "__vite_ssr_dynamic_import__",
  shippedNames.meta,
] as const;

const factories = new LruMap<string, Factory>(serializeLimits.compiledSources);

/** Compiles a source once and gives a fresh set of captured variables each time. */
function compileSource(record: SourceRecord, captured: readonly string[]): SourceInstance {
  const names = [...captured, ...record.imports.map(({ local }) => local)];
  const { name, url, line, column, before, text, strict } = record;
  const key = JSON.stringify([name, url, line, column, strict, before, text, names]);
  const factory = getOrInsert(factories, key, () => compile(record, names));
  return factory(...providedValues(record));
}

/** Compiles the source inside a wrapper that declares `names` as variables and returns a `SourceInstance`. */
function compile(record: SourceRecord, names: readonly string[]): Factory {
  recordSentFunction(record.text);
  const freeParameters = parameters.filter((name) => !names.includes(name));
  const declarations = names.length === 0 ? "" : `let ${names.join(",")};`;
  const cases = names
    .map((name) => `case ${JSON.stringify(name)}:${name}=acme$value;break;`)
    .join("");
  const { setter: nameParameter } = shippedNames;
  const setter = `set(${nameParameter},acme$value){switch(${nameParameter}){${cases}}}`;
  // The text begins on a line of its own, padded to its original column.
  const padding = " ".repeat(Math.min(record.column, serializeLimits.paddedColumns));
  // Define the function as a property with its name, so that V8's profiler and debugger show that name.
  const name = JSON.stringify(record.name);
  const strict = record.strict ? '"use strict";' : "";
  const head = `${strict}${declarations}return{${setter},make(){return{${name}:${record.before}`;
  const code = `${head}\n${padding}${record.text}\n${record.after}}[${name}]}};`;
  const filename = scriptName(record);
  try {
    const compiled = compileWithImports(code, freeParameters, {
      filename,
      lineOffset: record.line - 1,
    });
    const usedIndices = freeParameters.map((name) => parameters.indexOf(name));
    return (...provided) => compiled(...usedIndices.map((at) => provided[at])) as SourceInstance;
  } catch (cause) {
    throw new FunctionShipError("SYNTAX", {
      what: `function '${record.name}' from ${filename} cannot be compiled here`,
      hint: "run the same version of node on the client and the workers",
      location: `${filename}:${record.line + 1}:${record.column + 1}`,
      cause,
    });
  }
}

// Positions that are already source-mapped must not be mapped again by this process's TypeScript loader.
// Node looks up source maps by exact file name, so inserting `/./` prevents that.
function scriptName({ url, mapped }: SourceRecord): string {
  const fullUrl = scriptUrl(url);
  if (!fullUrl.startsWith("file:")) return url || "acme-function";
  return mapped
    ? stripQuery(fullUrl).replace(/\/(?=[^/]*$)/, "/./")
    : (filePath(fullUrl) as string);
}

/** Returns the values of `parameters`, in the same order, as the function's original module would have them. */
function providedValues(record: SourceRecord): unknown[] {
  const url = scriptUrl(record.url);
  if (record.provided.length === 0 && !record.usesMeta) return [];
  const filename = filePath(url);
  const folder = filename && dirname(filename);
  const require = filename === undefined ? undefined : createRequire(stripQuery(url));
  const module = { exports: {} };
  const resolve = (specifier: string) =>
    require === undefined ? specifier : scriptUrl(require.resolve(specifier));
  const meta = { url: stripQuery(url), filename, dirname: folder, resolve };
  const load = (specifier: string) => importFrom(url, specifier);
  return [require, module, module.exports, filename, folder, meta, load, meta];
}
