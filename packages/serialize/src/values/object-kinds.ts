// Classifies objects for the encoder and for `SavedValues`. In order: `nativeBase` finds an object's built-in base
// type, `liveKind` recognizes objects that are tied to this process and gives advice for them, `getConstructorCall`
// covers those that are recreated from their settings, and `ownEntries` lists the properties to send.
import { EventEmitter } from "node:events";
import { Duplex, Readable } from "node:stream";
import { types } from "node:util";
import { temporalType } from "@acme/runtime/values";
import { isNativeText } from "../inspect/builtins.js";
import { temporalClass } from "./temporal.js";

/** An object's built-in base type and its additional properties. */
export interface NativeBase {
  readonly prototype: object;
  readonly entries: readonly OwnEntry[];
}

/** The built-in errors, by name. */
export const errorConstructors = {
  Error,
  EvalError,
  RangeError,
  ReferenceError,
  SyntaxError,
  TypeError,
  URIError,
  AggregateError,
} as const;

/** The built-in error classes that serialization preserves. */
type ErrorConstructorName = keyof typeof errorConstructors;

/** The built-in error constructor with this name, or Error. */
export function errorConstructor(name: unknown): ErrorConstructor {
  const isBuiltin = Object.hasOwn(errorConstructors, String(name));
  return (isBuiltin ? errorConstructors[name as ErrorConstructorName] : Error) as ErrorConstructor;
}

/** The name of the nearest built-in constructor of an error. */
export function errorBaseName(error: object): ErrorConstructorName {
  for (
    let prototype: unknown = error;
    prototype !== null;
    prototype = Object.getPrototypeOf(prototype)
  ) {
    for (const [name, kind] of Object.entries(errorConstructors)) {
      if (prototype === kind.prototype || isForeignErrorPrototype(prototype, name))
        return name as ErrorConstructorName;
    }
  }
  return "Error";
}

/** True for the prototype of the built-in error of this name in another realm. */
function isForeignErrorPrototype(prototype: unknown, name: string): boolean {
  const kind: unknown = Object.getOwnPropertyDescriptor(prototype, "constructor")?.value;
  if (typeof kind !== "function" || kind.name !== name) return false;
  return isNativeText(Function.prototype.toString.call(kind));
}

/** The built-in kind of a value; undefined for ordinary objects and class instances. */
export function nativeBase(value: object): NativeBase | undefined {
  if (types.isNativeError(value)) {
    return { prototype: errorConstructor(errorBaseName(value)).prototype, entries: [] };
  }
  if (Array.isArray(value)) return withEntries(Array.prototype, value, isIndexOrLength);
  if (types.isMap(value)) return withEntries(Map.prototype, value);
  if (types.isSet(value)) return withEntries(Set.prototype, value);
  if (types.isDate(value)) return withEntries(Date.prototype, value);
  if (types.isRegExp(value)) return withEntries(RegExp.prototype, value, isLastIndex);
  if (types.isBoxedPrimitive(value)) {
    return withEntries(Object(value.valueOf()).constructor.prototype, value, isIndexOrLength);
  }
  return bufferBase(value) ?? urlBase(value) ?? temporalBase(value);
}

function temporalBase(value: object): NativeBase | undefined {
  const type = temporalType(value);
  const kind = type === undefined ? undefined : temporalClass(type);
  return kind && withEntries(kind.prototype, value);
}

// Named properties of buffers are not looked for: listing the keys of a large typed array costs
// more than sending it.
function bufferBase(value: object): NativeBase | undefined {
  if (types.isAnyArrayBuffer(value)) return { prototype: ArrayBuffer.prototype, entries: [] };
  if (types.isDataView(value)) return { prototype: DataView.prototype, entries: [] };
  if (types.isTypedArray(value)) return { prototype: Uint8Array.prototype, entries: [] };
  return undefined;
}

function urlBase(value: object): NativeBase | undefined {
  if (value instanceof URL) return { prototype: URL.prototype, entries: [] };
  if (value instanceof URLSearchParams) {
    return { prototype: URLSearchParams.prototype, entries: [] };
  }
  return undefined;
}

function withEntries(
  prototype: object,
  value: object,
  skip?: (key: string | symbol) => boolean,
): NativeBase {
  return { prototype, entries: ownEntries(value, skip) };
}

function isIndexOrLength(key: string | symbol): boolean {
  return key === "length" || (typeof key === "string" && /^(0|[1-9]\d*)$/.test(key));
}

function isLastIndex(key: string | symbol): boolean {
  return key === "lastIndex";
}

/** Advice for an unserializable value. `given` applies to arguments and captures, and `returned` to results. */
export type Advice = string | { readonly given: string; readonly returned: string };

/** Describes an object tied to this process, such as a promise, weak collection, generator or handle. */
export interface LiveKind {
  readonly what: string;
  readonly hint: Advice;
}

const promiseKind: LiveKind = {
  what: "a Promise, which can only settle in this process",
  hint: {
    given: "await it first and pass the result",
    returned: "await it first: return await Promise.all(promises)",
  },
};
const weakKind: LiveKind = {
  what: "a weak reference or weak collection, whose contents cannot be listed",
  hint: {
    given: "pass a Map, a Set or the object itself",
    returned: "return a Map, a Set or the object itself",
  },
};
const iteratorKind: LiveKind = {
  what: "a running generator or iterator, whose position cannot be copied",
  hint: {
    given: "pass the generator function, or collect its values into an array first",
    returned: "collect its values into an array first: return Array.from(iterator)",
  },
};

const iteratorTags: ReadonlySet<string> = new Set([
  "[object Array Iterator]",
  "[object String Iterator]",
  "[object RegExp String Iterator]",
  "[object Iterator Helper]",
]);

/** Recognises objects that are tied to this process by their type. Returns undefined for others. */
export function liveKind(value: object): LiveKind | undefined {
  if (types.isPromise(value)) return promiseKind;
  if (types.isWeakMap(value) || types.isWeakSet(value) || isWeakRef(value)) return weakKind;
  if (types.isGeneratorObject(value) || types.isMapIterator(value) || types.isSetIterator(value)) {
    return iteratorKind;
  }
  if (iteratorTags.has(Object.prototype.toString.call(value))) return iteratorKind;
  if (value instanceof EventEmitter || value instanceof EventTarget || types.isExternal(value)) {
    return describeHandle(value);
  }
  return !ArrayBuffer.isView(value) && isHandle(value) ? describeHandle(value) : undefined;
}

/** Where wasm-bindgen, Emscripten and TensorFlow.js note which of their memory an object stands for. */
const pointerFields = ["__wbg_ptr", "$$", "dataId"];

/** Whether an object stands for something outside the heap, which a copy of its properties would lack. */
function isHandle(value: object): boolean {
  const canBeFreed = () => ["free", "delete", "dispose"].some((name) => name in value);
  if (pointerFields.some((name) => Object.hasOwn(value, name)) && canBeFreed()) return true;
  return Object.getOwnPropertySymbols(value).some((key) => {
    const held: unknown = Object.getOwnPropertyDescriptor(value, key)?.value;
    if (typeof held !== "object" || held === null) return false;
    const kind: unknown = Object.getPrototypeOf(held)?.constructor;
    // A native class that is no global comes from an addon.
    const isNative =
      typeof kind === "function" && isNativeText(Function.prototype.toString.call(kind));
    return (
      types.isExternal(held) ||
      (isNative && !(kind.name in globalThis) && !(kind.name in Intl) && !temporalType(held))
    );
  });
}

function isWeakRef(value: object): boolean {
  return value instanceof WeakRef || value instanceof FinalizationRegistry;
}

const adviceKey = Symbol.for("acme.advice");

/** Returns the advice that an unserializable class defines for itself, if any. */
export const classAdvice = (value: object): Advice | undefined =>
  (value as { [adviceKey]?: Advice })[adviceKey];

const readFirstAdvice = (example: string): Advice => ({
  given: `read it first, and pass what it holds: ${example}`,
  returned: `return what it holds: ${example}`,
});

const streamAdvice = readFirstAdvice(
  "await text(stream), or buffer(stream), of node:stream/consumers",
);

/** Advice for live objects whose data can be extracted. */
const adviceByClass: Readonly<Record<string, Advice>> = {
  Response: readFirstAdvice("await response.json(), text() or arrayBuffer()"),
  Request: readFirstAdvice("request.url, await request.text()"),
  Blob: readFirstAdvice("await blob.arrayBuffer()"),
  File: readFirstAdvice("await file.arrayBuffer()"),
  Headers: readFirstAdvice("Object.fromEntries(headers)"),
  FormData: readFirstAdvice("Object.fromEntries(form)"),
  ReadableStream: streamAdvice,
  AbortSignal: {
    given: "give it as the option `signal`, which cancels the task",
    returned: "return signal.aborted",
  },
};

const openOnWorkerAdvice: Advice = {
  given: "open it inside the function, or once per worker with perWorker(() => ...)",
  returned: "return the data that it holds or gives, not the object itself",
};

/** Describes a live handle, based on its class name. */
export function describeHandle(value: object): LiveKind {
  const name: unknown = (value as { constructor?: { name?: unknown } }).constructor?.name;
  const label = typeof name === "string" && name !== "" ? name : "native";
  const contentAdvice = Object.hasOwn(adviceByClass, label) ? adviceByClass[label] : undefined;
  const isReadableOnly = value instanceof Readable && !(value instanceof Duplex);
  const hint =
    classAdvice(value) ?? contentAdvice ?? (isReadableOnly ? streamAdvice : openOnWorkerAdvice);
  return { what: `a live ${label} object, which belongs to this process`, hint };
}

type Constructor = new (...args: readonly unknown[]) => object;
type ArgumentsGetter = (value: never) => readonly unknown[];

const intlArguments = (value: { resolvedOptions(): { readonly locale: string } }) => {
  const options = value.resolvedOptions();
  return [options.locale, options];
};

/** For each supported class, returns the constructor arguments that recreate an instance. */
const argumentGetters = new Map<unknown, ArgumentsGetter>([
  [TextEncoder, () => []],
  [
    TextDecoder,
    ({ encoding, fatal, ignoreBOM }: InstanceType<typeof TextDecoder>) => [
      encoding,
      { fatal, ignoreBOM },
    ],
  ],
  [Intl.Locale, (locale: Intl.Locale) => [`${locale}`]],
  [Intl.Collator, intlArguments],
  [Intl.DateTimeFormat, intlArguments],
  [Intl.DisplayNames, intlArguments],
  [Intl.ListFormat, intlArguments],
  [Intl.NumberFormat, intlArguments],
  [Intl.PluralRules, intlArguments],
  [Intl.RelativeTimeFormat, intlArguments],
  [Intl.Segmenter, intlArguments],
]);

/** The method by which acme's own classes provide their constructor arguments. */
const settingsKey = Symbol.for("acme.settings");

/** Returns the constructor and arguments that recreate a value. Undefined for other classes and for subclasses. */
export function getConstructorCall(
  value: object,
): { kind: Constructor; args: readonly unknown[] } | undefined {
  const prototype: unknown = Object.getPrototypeOf(value);
  const kind = (prototype as { constructor?: Constructor } | null)?.constructor;
  const ownGetter = (value as { [settingsKey]?: () => readonly unknown[] })[settingsKey];
  const getArguments =
    typeof ownGetter === "function" ? () => ownGetter.call(value) : argumentGetters.get(kind);
  if (getArguments === undefined || kind?.prototype !== prototype) return undefined;
  return { kind: kind as Constructor, args: getArguments(value as never) };
}

/** One own property; accessors are read once, as a copy of the object would. */
export interface OwnEntry {
  readonly key: string | symbol;
  readonly value: unknown;
  readonly enumerable: boolean;
}

/** Own properties in order, without those whose key `skip` accepts. */
export function ownEntries(
  value: object,
  skip: (key: string | symbol) => boolean = () => false,
): OwnEntry[] {
  const entries: OwnEntry[] = [];
  for (const key of Reflect.ownKeys(value)) {
    if (skip(key)) continue;
    const property = Object.getOwnPropertyDescriptor(value, key);
    if (property === undefined) continue;
    const enumerable = property.enumerable === true;
    // Non-enumerable accessors and unique symbols are implementation details, not data.
    const hiddenSymbol = typeof key === "symbol" && Symbol.keyFor(key) === undefined;
    if (!enumerable && (hiddenSymbol || !("value" in property))) continue;
    entries.push({ key, value: Reflect.get(value, key), enumerable });
  }
  return entries;
}
