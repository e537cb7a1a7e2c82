// Encodes objects other than plain arrays and objects: dates, collections, buffers, errors and class
// instances. Rejects objects that are tied to this process. Each object becomes a node of the format in
// document.ts.
//
// The entry point is `encodeExotic`, which chooses among the `encode…` functions below it.
import { types } from "node:util";
import { temporalType } from "@acme/runtime/values";
import {
  type BuiltinReference,
  builtinReference,
  isNativeText,
  isObjectPrototype,
  resolveBuiltin,
} from "../inspect/builtins.js";
import { classInfoOf } from "../inspect/located-function.js";
import type { FunctionShipError, ShipErrorCode, Step } from "../ship-error.js";
import type { BufferCollector } from "./buffers.js";
import { customEncoding } from "./classes.js";
import { type Container, type DocumentNode, mark, tag } from "./document.js";
import {
  type Advice,
  classAdvice,
  describeHandle,
  errorBaseName,
  errorConstructors,
  getConstructorCall,
  type LiveKind,
  liveKind,
  type NativeBase,
  nativeBase,
  type OwnEntry,
  ownEntries,
} from "./object-kinds.js";
import { isOrdinaryKey } from "./plain.js";
import { temporalData } from "./temporal.js";

/** The parts of the encoder that this file uses. */
export interface ValueWalk {
  readonly buffers: BufferCollector;
  /** Provides the results of custom `encode` functions that were recorded earlier. */
  readonly saved: { formOf(value: object): unknown } | undefined;
  /** Writes a child, keeping track of where it is for messages. */
  writeChild(
    parent: Container,
    key: string | number,
    step: Step,
    value: unknown,
    depth: number,
  ): void;
  /** A node for a function or class. */
  functionNode(target: object): DocumentNode;
  /** Warns that the current value is on shared memory, which is copied. */
  warnOfSharedMemory(): void;
  /** Returns an error that includes the current path. */
  unsupportedError(code: ShipErrorCode, what: string, advice: Advice): FunctionShipError;
}

/** An object to encode, and the slot for its node. */
interface Visit {
  readonly parent: Container;
  readonly key: string | number;
  readonly value: object;
  readonly depth: number;
}

/** Encodes any object that is not a plain array or plain object. */
export function encodeExotic(encoder: ValueWalk, visit: Visit): void {
  const { value, parent, key } = visit;
  const builtin = builtinReference(value);
  if (builtin !== undefined) {
    parent[key] = builtinNode(builtin);
    return;
  }
  const custom = customEncoding(value);
  if (custom !== undefined) {
    const node: unknown[] = [mark, tag.custom, encoder.functionNode(custom.decode), null];
    parent[key] = node;
    const data = encoder.saved?.formOf(value) ?? custom.encode(value);
    encoder.writeChild(node as never, 3, { phrase: "encoded form" }, data, visit.depth);
    return;
  }
  if (types.isArgumentsObject(value)) {
    encodeSparse(encoder, visit, Array.from(value as unknown as ArrayLike<unknown>));
    return;
  }
  if (value instanceof DOMException) {
    encodeError(encoder, visit, value);
    return;
  }
  const settings = getConstructorCall(value);
  if (settings !== undefined) {
    const node: unknown[] = [mark, tag.constructed, encoder.functionNode(settings.kind), null];
    parent[key] = node;
    encoder.writeChild(node as never, 3, { phrase: "settings" }, settings.args, visit.depth);
    return;
  }
  const live = liveKind(value);
  if (live !== undefined) throw liveObjectError(encoder, live);
  const base = nativeBase(value);
  if (base === undefined) encodeObject(encoder, visit);
  else encodeNative(encoder, visit, base);
}

/** The node of a global or of an export of a node: module. */
export function builtinNode(reference: BuiltinReference): DocumentNode {
  return reference.kind === "global"
    ? [mark, tag.global, reference.path]
    : [mark, tag.builtin, reference.module, reference.path];
}

function encodeObject(encoder: ValueWalk, visit: Visit): void {
  const prototype: unknown = Object.getPrototypeOf(visit.value);
  if (prototype !== null && !isObjectPrototype(prototype)) {
    encodeInstance(encoder, visit);
    return;
  }
  const node: unknown[] = [mark, tag.object, prototype === null, null];
  visit.parent[visit.key] = node;
  node[3] = encodeBag(encoder, ownEntries(visit.value), visit.depth);
}

/** Writes a built-in kind: its content, then a subclass and own properties if it has them. */
function encodeNative(encoder: ValueWalk, visit: Visit, base: NativeBase): void {
  const { value, parent, key } = visit;
  const prototype: unknown = Object.getPrototypeOf(value);
  const subclassed = prototype !== base.prototype && !isBuiltinPrototype(prototype);
  if (!subclassed && base.entries.length === 0) {
    encodeContent(encoder, visit);
    return;
  }
  const node: unknown[] = [mark, tag.extended, null, null, null];
  parent[key] = node;
  encodeContent(encoder, { ...visit, parent: node as never, key: 2 });
  if (subclassed) writePrototype(encoder, { ...visit, parent: node as never, key: 3 });
  node[4] = encodeBag(encoder, base.entries, visit.depth);
}

export function isBuiltinPrototype(prototype: unknown): boolean {
  const ctor: unknown = (prototype as { constructor?: unknown } | null)?.constructor;
  if (builtinReference(ctor) !== undefined) return true;
  // Built-in classes of other realms also count.
  return typeof ctor === "function" && isNativeText(Function.prototype.toString.call(ctor));
}

function encodeContent(encoder: ValueWalk, visit: Visit): void {
  const { parent, key, value } = visit;
  if (types.isDate(value)) parent[key] = [mark, tag.date, value.getTime()];
  else if (types.isRegExp(value)) {
    parent[key] = [mark, tag.regexp, value.source, value.flags, value.lastIndex];
  } else if (types.isMap(value)) encodeMap(encoder, visit, value);
  else if (types.isSet(value)) encodeSet(encoder, visit, value);
  else if (types.isAnyArrayBuffer(value)) parent[key] = encodeArrayBuffer(encoder, value);
  else if (ArrayBuffer.isView(value)) parent[key] = encodeView(encoder, value);
  else if (types.isNativeError(value)) encodeError(encoder, visit, value);
  else if (types.isBoxedPrimitive(value)) encodeBoxed(encoder, visit, value);
  else if (Array.isArray(value)) encodeSparse(encoder, visit, value);
  else if (value instanceof URL) parent[key] = [mark, tag.url, value.href];
  else if (value instanceof URLSearchParams) {
    parent[key] = [mark, tag.searchParams, value.toString()];
  } else parent[key] = temporalNode(value);
}

function temporalNode(value: object): DocumentNode {
  const type = temporalType(value);
  if (type === undefined) throw new Error("a native kind without an encoding");
  return [mark, tag.temporal, type, temporalData(type, value)];
}

function encodeMap(encoder: ValueWalk, visit: Visit, map: Map<unknown, unknown>): void {
  const node: unknown[] = [mark, tag.map];
  visit.parent[visit.key] = node;
  for (const [key, value] of map) {
    const at = node.push(null, null) - 2;
    encoder.writeChild(node as never, at, { phrase: "map key" }, key, visit.depth);
    const step = typeof key === "string" ? key : { phrase: "map value" };
    encoder.writeChild(node as never, at + 1, step, value, visit.depth);
  }
}

function encodeSet(encoder: ValueWalk, visit: Visit, set: Set<unknown>): void {
  const node: unknown[] = [mark, tag.set];
  visit.parent[visit.key] = node;
  for (const value of set) {
    const at = node.push(null) - 1;
    encoder.writeChild(node as never, at, { phrase: "set member" }, value, visit.depth);
  }
}

function encodeSparse(encoder: ValueWalk, visit: Visit, array: readonly unknown[]): void {
  const node: unknown[] = [mark, tag.sparse, array.length];
  visit.parent[visit.key] = node;
  for (const name of Object.keys(array)) {
    const index = Number(name);
    if (!Number.isInteger(index) || String(index) !== name) continue;
    const at = node.push(index, null) - 1;
    encoder.writeChild(node as never, at, index, array[index], visit.depth);
  }
}

function encodeArrayBuffer(encoder: ValueWalk, buffer: ArrayBufferLike): DocumentNode {
  checkMemory(encoder, buffer);
  const node: unknown[] = [mark, tag.arrayBuffer, 0, 0, buffer.byteLength];
  const range = { start: 0, end: buffer.byteLength, itemBytes: 1, node, slot: 2 };
  encoder.buffers.add(buffer, range);
  return node;
}

function encodeView(encoder: ValueWalk, view: ArrayBufferView): DocumentNode {
  const { buffer, byteOffset: start, byteLength } = view;
  checkMemory(encoder, buffer);
  const kind = Buffer.isBuffer(view) ? "Buffer" : viewKind(view);
  const itemBytes = (view as { BYTES_PER_ELEMENT?: number }).BYTES_PER_ELEMENT ?? 1;
  const node: unknown[] = [mark, tag.view, kind, 0, 0, byteLength / itemBytes];
  encoder.buffers.add(buffer, { start, end: start + byteLength, itemBytes, node, slot: 3 });
  return node;
}

function checkMemory(encoder: ValueWalk, buffer: ArrayBufferLike): void {
  if (types.isSharedArrayBuffer(buffer)) encoder.warnOfSharedMemory();
  if (buffer.byteLength > 0) return;
  // Transferred memory looks like an empty buffer; sending that would lose data silently.
  try {
    new Uint8Array(buffer);
  } catch {
    throw encoder.unsupportedError(
      "LIVE_OBJECT",
      "value is a detached ArrayBuffer, whose memory was transferred elsewhere",
      "send it before transferring it, or transfer a copy",
    );
  }
}

export function viewKind(view: ArrayBufferView): string {
  if (types.isDataView(view)) return "DataView";
  return Reflect.get(Object.getPrototypeOf(Uint8Array.prototype), Symbol.toStringTag, view);
}

function encodeBoxed(encoder: ValueWalk, visit: Visit, boxed: object): void {
  const node: unknown[] = [mark, tag.boxed, null];
  visit.parent[visit.key] = node;
  encoder.writeChild(node as never, 2, { phrase: "boxed value" }, boxed.valueOf(), visit.depth);
}

function encodeError(encoder: ValueWalk, visit: Visit, error: Error): void {
  const node: unknown[] = [mark, tag.error, errorBaseName(error), null];
  visit.parent[visit.key] = node;
  // Newer engines keep the stack behind a hidden accessor, which ownEntries leaves out.
  const entries = ownEntries(error, (name) => name === "stack");
  entries.push({ key: "stack", value: error.stack, enumerable: false });
  // A DOMException, such as an AbortError, keeps its parts behind accessors of its class.
  if (error instanceof DOMException) {
    const { name, message, code } = error;
    for (const [key, value] of Object.entries({ name, message, code })) {
      entries.push({ key, value, enumerable: false });
    }
  }
  node[3] = encodeBag(encoder, entries, visit.depth);
}

/** Writes an instance: what its prototype is, then its own properties. */
function encodeInstance(encoder: ValueWalk, visit: Visit): void {
  const node: unknown[] = [mark, tag.instance, null, null];
  visit.parent[visit.key] = node;
  writePrototype(encoder, { ...visit, parent: node as never, key: 2 });
  node[3] = encodeBag(encoder, ownEntries(visit.value), visit.depth);
}

/**
 * Encodes the value's class into the slot of `visit`. For an object made by `Object.create`, encodes the
 * prototype object instead.
 */
function writePrototype(encoder: ValueWalk, visit: Visit): void {
  const prototype = Object.getPrototypeOf(visit.value) as object;
  const ctor: unknown = Object.hasOwn(prototype, "constructor")
    ? (prototype as { constructor?: unknown }).constructor
    : undefined;
  if (typeof ctor !== "function" || ctor.prototype !== prototype) {
    rejectBuiltinAncestors(encoder, visit.value);
    const step = { phrase: "its prototype" };
    encoder.writeChild(visit.parent, visit.key, step, prototype, visit.depth);
    return;
  }
  if (classAdvice(visit.value) !== undefined)
    throw liveObjectError(encoder, describeHandle(visit.value));
  rejectUnreadable(encoder, visit.value);
  visit.parent[visit.key] = encoder.functionNode(ctor);
}

function rejectUnreadable(encoder: ValueWalk, value: object): void {
  const opaqueClass = findOpaqueClass(value);
  if (opaqueClass === undefined) return;
  if (opaqueClass.privateMember === undefined)
    throw liveObjectError(encoder, describeHandle(value));
  throw encoder.unsupportedError(
    "PRIVATE_STATE",
    `value is an instance of ${opaqueClass.kind.name || "an anonymous class"} with private state ` +
      `(${opaqueClass.privateMember}), which no code outside its class can read`,
    {
      given: "pass the data it is made from, or define its serialization with registerClass()",
      returned:
        "return the data it is made from, or define its serialization with registerClass() in the " +
        "program that submits the task",
    },
  );
}

/** Finds a class in the prototype chain whose state is inaccessible, because it is private or built in. */
export function findOpaqueClass(
  value: object,
): { readonly kind: { readonly name: string }; privateMember: string | undefined } | undefined {
  for (const kind of constructorChain(value)) {
    const builtin = builtinReference(kind);
    if (builtin !== undefined && isDataClass(builtin)) return undefined;
    const { builtin: isBuiltin, privateMember } = classInfoOf(kind);
    if (builtin !== undefined || isBuiltin) return { kind, privateMember: undefined };
    if (privateMember !== undefined) return { kind, privateMember };
  }
  return undefined;
}

function rejectBuiltinAncestors(encoder: ValueWalk, value: object): void {
  for (const ctor of constructorChain(value)) {
    const builtin = builtinReference(ctor);
    if (builtin !== undefined && !isDataClass(builtin))
      throw liveObjectError(encoder, describeHandle(value));
  }
}

function liveObjectError(encoder: ValueWalk, { what, hint }: LiveKind): FunctionShipError {
  return encoder.unsupportedError("LIVE_OBJECT", `value is ${what}`, hint);
}

/** Built-in classes whose instances hold nothing but data. */
const dataClasses: ReadonlySet<unknown> = new Set([
  ...[Object, Array, Map, Set, Date, RegExp, Boolean, Number, String, Symbol, BigInt, URL, Buffer],
  ...[URLSearchParams, ArrayBuffer, DataView, Object.getPrototypeOf(Uint8Array), Int8Array],
  ...[Uint8Array, Uint8ClampedArray, Int16Array, Uint16Array, Int32Array, Uint32Array],
  ...[Float32Array, Float64Array, BigInt64Array, BigUint64Array],
  ...Object.values(errorConstructors),
]);

function isDataClass(kind: BuiltinReference): boolean {
  return dataClasses.has(resolveBuiltin(kind)) || kind.path[0] === "Temporal";
}

function* constructorChain(value: object): Generator<{ readonly name: string }> {
  let prototype: object | null = Object.getPrototypeOf(value);
  for (; prototype !== null; prototype = Object.getPrototypeOf(prototype)) {
    const ctor = Object.getOwnPropertyDescriptor(prototype, "constructor")?.value;
    if (typeof ctor === "function") yield ctor;
  }
}

/** Encodes properties as a "bag": a plain object if possible, or else a flat list of key, value and enumerability. */
export function encodeBag(
  encoder: ValueWalk,
  entries: readonly OwnEntry[],
  depth: number,
): DocumentNode {
  if (entries.every(isOrdinaryEntry)) {
    const bag: Container = {};
    for (const { key, value } of entries) {
      encoder.writeChild(bag, key as string, key as string, value, depth);
    }
    return bag;
  }
  const bag: unknown[] = [];
  for (const { key, value, enumerable } of entries) {
    const at = bag.push(null, null, enumerable) - 3;
    const step = typeof key === "string" ? key : { phrase: `property ${String(key)}` };
    encoder.writeChild(bag as never, at, step, key, depth);
    encoder.writeChild(bag as never, at + 1, step, value, depth);
  }
  return bag;
}

function isOrdinaryEntry({ key, enumerable }: OwnEntry): boolean {
  return enumerable && typeof key === "string" && isOrdinaryKey(key);
}
