// Recognises built-in values by identity: globals such as Math.sqrt, and the exports of node: modules that
// are already loaded. Globals of other realms, such as the node:vm contexts of test runners, count as the
// same built-ins.
//
// Such values are sent by name instead of being copied. The entry point is `builtinReference`, and the lists of
// standard global names are at the end.

import { builtinModules } from "node:module";
import { isReference } from "@acme/runtime/values";

/** How to look up a built-in value in any process. */
export type BuiltinReference =
  | { readonly kind: "global"; readonly path: readonly string[] }
  | { readonly kind: "module"; readonly module: string; readonly path: readonly string[] };

interface ProcessInternals {
  readonly moduleLoadList?: readonly string[];
  getBuiltinModule(id: string): unknown;
}

// These objects are sent by reference, but their properties are process-specific and are not indexed.
const shallowGlobals = ["globalThis", "process"];
const shallowTags: ReadonlyMap<string, string> = new Map([
  ["Crypto", "crypto"],
  ["Performance", "performance"],
  ["Navigator", "navigator"],
]);
// These warn when read, or are other names of the global object.
const skippedGlobals = new Set(["localStorage", "sessionStorage", "global", ...shallowGlobals]);
/** How many levels of properties below a global are indexed. `Array.prototype.map` is two levels down. */
const globalDepth = 3;

let table: Map<unknown, BuiltinReference> | undefined;
/** The table of built-ins for each other realm. */
const realmTables = new WeakMap<object, Map<unknown, BuiltinReference>>();
const indexedModules = new Set<string>();
let indexedUpTo = -1;

/** Returns the reference to a built-in value, or undefined for a user's value. */
export function builtinReference(value: unknown): BuiltinReference | undefined {
  if (value === null || (typeof value !== "object" && typeof value !== "function")) {
    return undefined;
  }
  table ??= indexGlobals(globalThis);
  const reference = table.get(value);
  if (reference !== undefined) return reference;
  if (indexLoadedModules(table) && table.has(value)) return table.get(value);
  return lazyGlobal(value) ?? realmReference(value);
}

function realmReference(value: object): BuiltinReference | undefined {
  const realm = foreignRealmGlobal(value);
  if (realm === undefined) return undefined;
  const realmTable = realmTables.get(realm) ?? indexGlobals(realm);
  realmTables.set(realm, realmTable);
  return realmTable.get(value);
}

/** Resolves a reference to a global in the current realm. */
export function resolveBuiltin(reference: BuiltinReference): unknown {
  if (reference.kind === "module") return undefined;
  return reference.path.reduce<unknown>((at, key) => Reflect.get(at as object, key), globalThis);
}

// Reading a lazy global such as fetch or WebSocket loads its library, so compare only with the global that
// matches the value's name.
function lazyGlobal(value: object): BuiltinReference | undefined {
  const label: unknown =
    typeof value === "function" ? value.name : Reflect.get(value, Symbol.toStringTag);
  if (typeof label !== "string") return undefined;
  const name = shallowTags.get(label) ?? label;
  if (!globalNames.has(name) || skippedGlobals.has(name)) return undefined;
  return Reflect.get(globalThis, name) === value ? { kind: "global", path: [name] } : undefined;
}

function indexGlobals(realm: object): Map<unknown, BuiltinReference> {
  const references = new Map<unknown, BuiltinReference>();
  for (const name of globalNames) {
    if (skippedGlobals.has(name)) continue;
    const property = Object.getOwnPropertyDescriptor(realm, name);
    if (property !== undefined && "value" in property)
      addGlobal(references, property.value, [name]);
  }
  for (const name of shallowGlobals) {
    const value: unknown = Reflect.get(realm, name);
    if (value !== undefined) references.set(value, { kind: "global", path: [name] });
  }
  // Send the environment by reference, because a copy would leak this machine's secrets.
  const { process: realmProcess } = realm as Partial<typeof globalThis>;
  references.set(realmProcess?.env, { kind: "global", path: ["process", "env"] });
  return references;
}

function addGlobal(
  references: Map<unknown, BuiltinReference>,
  value: unknown,
  path: string[],
): void {
  if (!isReference(value) || references.has(value)) return;
  if (typeof value === "function" && isAddedByProgram(value, path)) return;
  references.set(value, { kind: "global", path });
  if (path.length > globalDepth) return;
  for (const key of Object.getOwnPropertyNames(value)) {
    const property = Object.getOwnPropertyDescriptor(value, key);
    if (property !== undefined && "value" in property) {
      addGlobal(references, property.value, [...path, key]);
    }
  }
}

/**
 * Whether the program has added a function to a language built-in, as with `Array.prototype.last`. Node's globals
 * and Temporal are exempt, because they may be written in JavaScript anyway.
 */
function isAddedByProgram(fn: object, [root = "", ...rest]: readonly string[]): boolean {
  if (rest.length === 0 || root === "Temporal" || !languageNames.has(root)) return false;
  return !isNativeText(Function.prototype.toString.call(fn));
}

// Modules are indexed as the program loads them; loading more of them just to look would cost
// tens of milliseconds and may print warnings.
function indexLoadedModules(references: Map<unknown, BuiltinReference>): boolean {
  const internals = process as unknown as ProcessInternals;
  const list = internals.moduleLoadList ?? [];
  if (list.length === indexedUpTo) return false;
  indexedUpTo = list.length;
  const loaded = new Set(list);
  let hasGrown = false;
  for (const name of builtinModules) {
    if (name.startsWith("_") || indexedModules.has(name)) continue;
    if (loaded.size > 0 && !loaded.has(`NativeModule ${name}`)) continue;
    indexedModules.add(name);
    hasGrown = addModule(references, `node:${name}`, internals.getBuiltinModule(name)) || hasGrown;
  }
  return hasGrown;
}

function addModule(
  references: Map<unknown, BuiltinReference>,
  module: string,
  exported: unknown,
): boolean {
  if (!isReference(exported)) return false;
  if (!references.has(exported)) references.set(exported, { kind: "module", module, path: [] });
  addExports(references, exported, { kind: "module", module, path: [] });
  return true;
}

// Also indexes one level below the exports, for objects such as util.types, path.win32 and fs.promises.
function addExports(
  references: Map<unknown, BuiltinReference>,
  exported: object,
  parent: BuiltinReference & { kind: "module" },
): void {
  for (const key of Object.keys(exported)) {
    const property = Object.getOwnPropertyDescriptor(exported, key);
    const value: unknown = key === "promises" ? Reflect.get(exported, key) : property?.value;
    if (!isReference(value) || references.has(value)) continue;
    const reference = { ...parent, path: [...parent.path, key] };
    references.set(value, reference);
    const isTable = typeof value === "object" && Object.getPrototypeOf(value) === Object.prototype;
    if (isTable && parent.path.length === 0) addExports(references, value, reference);
  }
}

/** True for the text V8 shows in place of native code. */
export function isNativeText(text: string): boolean {
  return /\{\s*\[native code\]\s*\}\s*$/.test(text);
}

/** The global object of each realm, keyed by its Object.prototype. */
const realmGlobals = new WeakMap<object, object | undefined>();

/** True for the Object.prototype of any realm. */
export function isObjectPrototype(prototype: unknown): boolean {
  if (prototype === Object.prototype) return true;
  return (
    typeof prototype === "object" &&
    prototype !== null &&
    Object.getPrototypeOf(prototype) === null &&
    Object.hasOwn(prototype, "isPrototypeOf") &&
    Object.hasOwn(prototype, "hasOwnProperty")
  );
}

/** Returns the `globalThis` of a value's realm, or undefined for the current realm. */
function foreignRealmGlobal(value: object): object | undefined {
  let root: object = value;
  for (let at: object | null = value; at !== null; at = Object.getPrototypeOf(at)) root = at;
  if (root === Object.prototype || !isObjectPrototype(root)) return undefined;
  if (!realmGlobals.has(root)) realmGlobals.set(root, findRealmGlobal(root));
  return realmGlobals.get(root);
}

function findRealmGlobal(objectPrototype: object): object | undefined {
  try {
    const makeFunction = objectPrototype.constructor.constructor as FunctionConstructor;
    const realmGlobal = makeFunction("return globalThis")() as object;
    return realmGlobal === globalThis ? undefined : realmGlobal;
  } catch {
    // The realm may forbid generating code from strings.
    return undefined;
  }
}

// These lists are deliberately fixed: any other global is assumed to come from the user's program.
const languageGlobals = `Infinity NaN undefined globalThis eval isFinite isNaN parseFloat parseInt decodeURI
decodeURIComponent encodeURI encodeURIComponent escape unescape AggregateError Array ArrayBuffer
AsyncDisposableStack AsyncIterator BigInt BigInt64Array BigUint64Array Boolean DataView Date
DisposableStack Error EvalError FinalizationRegistry Float16Array Float32Array Float64Array Function
Int16Array Int32Array Int8Array Iterator Map Number Object Promise Proxy RangeError ReferenceError
RegExp Set SharedArrayBuffer String SuppressedError Symbol SyntaxError Temporal TypeError URIError
Uint16Array Uint32Array Uint8Array Uint8ClampedArray WeakMap WeakRef WeakSet Atomics Intl JSON Math
Reflect WebAssembly`;

const languageNames: ReadonlySet<string> = new Set(languageGlobals.split(/\s+/));

const nodeGlobals = `global process Buffer console queueMicrotask structuredClone atob btoa setTimeout
setInterval setImmediate clearTimeout clearInterval clearImmediate fetch crypto performance navigator
localStorage sessionStorage Storage AbortController AbortSignal Blob BroadcastChannel ByteLengthQueuingStrategy
CloseEvent CompressionStream CountQueuingStrategy Crypto CryptoKey CustomEvent DecompressionStream
DOMException ErrorEvent Event EventSource EventTarget File FormData Headers MessageChannel MessageEvent
MessagePort Navigator Performance PerformanceEntry PerformanceMark PerformanceMeasure
PerformanceObserver PerformanceObserverEntryList PerformanceResourceTiming QuotaExceededError
ReadableByteStreamController ReadableStream ReadableStreamBYOBReader ReadableStreamBYOBRequest
ReadableStreamDefaultController ReadableStreamDefaultReader Request Response SubtleCrypto TextDecoder
TextDecoderStream TextEncoder TextEncoderStream TransformStream TransformStreamDefaultController URL
URLPattern URLSearchParams WebSocket WritableStream WritableStreamDefaultController
WritableStreamDefaultWriter`;

/** The standard globals, which exist in every process and so are never sent with a function. */
export const globalNames: ReadonlySet<string> = new Set(
  `${languageGlobals} ${nodeGlobals}`.split(/\s+/),
);

/** Names that the module wrapper of CommonJS provides, and that the worker provides again. */
export const moduleNames: ReadonlySet<string> = new Set([
  "require",
  "module",
  "exports",
  "__filename",
  "__dirname",
]);
