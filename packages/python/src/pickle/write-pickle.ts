// Writes pickles of protocol 5. Objects are memoized as in Python, which preserves shared and cyclic
// references and writes each name only once.
import { LimitError } from "@acme/protocol";
import { PythonValueError } from "../errors.js";
import { pickleLimits } from "../limits.js";
import { ByteSink, writeBytes, writeInteger, writeNumber, writeText } from "./byte-sink.js";
import {
  type PickleNode,
  PyBuffer,
  PyFloat,
  PyFrozenSet,
  PyGlobal,
  PyObject,
  PyTuple,
} from "./nodes.js";
import { opcodes as op } from "./opcodes.js";

/** A pickle and its out-of-band buffers. */
export interface Pickle {
  readonly bytes: Uint8Array;
  /** Out-of-band buffers in the order in which the pickle asks for them. */
  readonly buffers: readonly Uint8Array[];
}

export interface PickleOptions {
  /**
   * Converts a value that is not a {@link PickleNode}. Called once per object.
   *
   * @throws PythonValueError if the value cannot be converted
   */
  readonly convert?: ((value: unknown) => PickleNode) | undefined;
  /** The size from which a {@link PyBuffer} is written out of band. By default none is. */
  readonly outOfBandBytes?: number | undefined;
}

/**
 * Serializes a node as a pickle.
 *
 * @throws PythonValueError for an unsupported value; LimitError beyond `pickleLimits.depth`
 * @example
 * ```ts
 * const { bytes } = writePickle(new Map([["x", PyTuple.of(1, 2.5, null)]])); // {"x": (1, 2.5, None)}
 * ```
 */
export function writePickle(node: PickleNode, options: PickleOptions = {}): Pickle {
  const writer = new PickleWriter(options);
  writer.begin();
  writer.write(node);
  return writer.finish();
}

/** Strings within these lengths are memoized, since they are likely to be repeated names. */
const memoizedTextLength = { min: 4, max: 64 };

/** Items per opcode, as Python writes them. */
const batchItems = 1000;

/** Writes a pickle incrementally, for callers that assemble pickles from parts. */
export class PickleWriter {
  readonly #sink = new ByteSink();
  readonly #options: PickleOptions;
  readonly #memo = new Map<unknown, number>();
  #memoCount = 0;
  readonly #conversions = new Map<unknown, PickleNode>();
  readonly #buffers: Uint8Array[] = [];
  #depth = 0;
  #sinceCheckpoint: { readonly memoized: number; readonly added: unknown[] } | undefined;

  constructor(options: PickleOptions = {}) {
    this.#options = options;
  }

  /** Writes the protocol header. */
  begin(): void {
    this.#sink.u8(op.PROTO);
    this.#sink.u8(5);
  }

  /** Writes STOP and returns the remaining output. */
  finish(): Pickle {
    this.#sink.u8(op.STOP);
    return this.take();
  }

  /** Returns the output written since the last call. */
  take(): Pickle {
    return { bytes: this.#sink.take(), buffers: this.#buffers.splice(0) };
  }

  /** Saves the state of the memo for `rollback()`. */
  checkpoint(): void {
    this.#sinceCheckpoint = { memoized: this.#memoCount, added: [] };
  }

  /** Restores the memo to the checkpoint. */
  rollback(): void {
    const savedState = this.#sinceCheckpoint;
    if (savedState === undefined) return;
    for (const memoKey of savedState.added) {
      this.#memo.delete(memoKey);
      this.#conversions.delete(memoKey);
    }
    savedState.added.length = 0;
    this.#memoCount = savedState.memoized;
  }

  /** Writes one opcode alone. */
  opcode(code: number): void {
    this.#sink.u8(code);
  }

  /** Writes one value. */
  write(node: unknown): void {
    if (typeof node === "string") this.#text(node);
    else if (typeof node === "number") writeNumber(this.#sink, node);
    else if (typeof node === "boolean") this.#sink.u8(node ? op.NEWTRUE : op.NEWFALSE);
    else if (node === null || node === undefined) this.#sink.u8(op.NONE);
    else if (typeof node === "bigint") writeInteger(this.#sink, node);
    else if (typeof node !== "object") this.#writeConverted(node);
    else if (!this.#writeMemoized(node)) this.#object(node);
  }

  #object(node: object): void {
    this.#depth += 1;
    if (this.#depth > pickleLimits.depth) {
      throw new LimitError("depth", this.#depth, pickleLimits.depth);
    }
    if (Array.isArray(node)) this.#list(node);
    else if (node instanceof PyGlobal) this.#global(node);
    else if (node instanceof PyTuple) this.#tuple(node);
    else if (node instanceof Map) this.#dict(node);
    else if (node instanceof PyObject) this.#writeObject(node);
    else if (node instanceof Set) this.#set(node);
    else if (node instanceof PyBuffer) this.#buffer(node);
    else if (node instanceof PyFloat) this.#float(node);
    else if (node instanceof PyFrozenSet) this.#frozenSet(node);
    else if (isPlainBytes(node, this.#options)) writeBytes(this.#sink, node);
    else this.#writeConverted(node);
    this.#depth -= 1;
  }

  #text(text: string): void {
    const isName = text.length >= memoizedTextLength.min && text.length <= memoizedTextLength.max;
    if (isName && this.#writeMemoized(text)) return;
    writeText(this.#sink, text);
    if (isName) this.#memoize(text);
  }

  #global(node: PyGlobal): void {
    const name = `\0${node.module}:${node.name}`;
    if (this.#writeMemoized(name)) return;
    this.#text(node.module);
    this.#text(node.name);
    this.#sink.u8(op.STACK_GLOBAL);
    this.#memoize(name);
  }

  #list(items: readonly unknown[]): void {
    this.#sink.u8(op.EMPTY_LIST);
    this.#memoize(items);
    this.#items(items, op.APPENDS);
  }

  #set(items: ReadonlySet<unknown>): void {
    this.#sink.u8(op.EMPTY_SET);
    this.#memoize(items);
    this.#items(
      Array.from(items, (item) => this.#toHashableKey(item)),
      op.ADDITEMS,
    );
  }

  #items(items: readonly unknown[], opcode: number): void {
    for (let from = 0; from < items.length; from += batchItems) {
      this.#sink.u8(op.MARK);
      const to = Math.min(items.length, from + batchItems);
      for (let i = from; i < to; i++) this.write(items[i]);
      this.#sink.u8(opcode);
    }
  }

  #dict(entries: ReadonlyMap<unknown, unknown>): void {
    this.#sink.u8(op.EMPTY_DICT);
    this.#memoize(entries);
    this.#entries(entries);
  }

  #entries(entries: ReadonlyMap<unknown, unknown>): void {
    let batchCount = 0;
    for (const [key, value] of entries) {
      if (batchCount === 0) this.#sink.u8(op.MARK);
      this.write(this.#toHashableKey(key));
      this.write(value);
      batchCount += 1;
      if (batchCount < batchItems) continue;
      this.#sink.u8(op.SETITEMS);
      batchCount = 0;
    }
    if (batchCount > 0) this.#sink.u8(op.SETITEMS);
  }

  /** Makes a user's value hashable. Without a converter, keys are already nodes and stay unchanged. */
  #toHashableKey(key: unknown): unknown {
    const { convert } = this.#options;
    if (typeof key !== "object" || key === null || convert === undefined) return key;
    return toHashable(key, (value) =>
      isPlainBytes(value, this.#options) ? value : convert(value),
    );
  }

  #tuple(tuple: PyTuple): void {
    this.#arguments(tuple.items);
    if (tuple.items.length > 0) this.#memoize(tuple);
  }

  /** Writes a tuple without memoizing it. */
  #arguments(items: readonly unknown[]): void {
    const shortOpcode = [op.EMPTY_TUPLE, op.TUPLE1, op.TUPLE2, op.TUPLE3][items.length];
    if (shortOpcode === undefined) this.#sink.u8(op.MARK);
    for (const item of items) this.write(item);
    this.#sink.u8(shortOpcode ?? op.TUPLE);
  }

  #frozenSet(set: PyFrozenSet): void {
    this.#sink.u8(op.MARK);
    for (const item of set.items) this.write(this.#toHashableKey(item));
    this.#sink.u8(op.FROZENSET);
    this.#memoize(set);
  }

  #writeObject(node: PyObject): void {
    if (node.kwargs !== null && node.made === "call") {
      throw new PythonValueError("a pickle calls without keyword arguments: use functools.partial");
    }
    this.write(node.callable);
    this.#arguments(node.args);
    if (node.kwargs !== null) this.write(node.kwargs);
    if (node.made === "call") this.#sink.u8(op.REDUCE);
    else this.#sink.u8(node.kwargs === null ? op.NEWOBJ : op.NEWOBJ_EX);
    this.#memoize(node);
    if (node.items !== null) this.#items(node.items, op.APPENDS);
    if (node.entries !== null) this.#entries(node.entries);
    if (node.state === undefined) return;
    this.write(node.state);
    this.#sink.u8(op.BUILD);
  }

  #buffer(node: PyBuffer): void {
    const { bytes } = node;
    if (bytes.length >= (this.#options.outOfBandBytes ?? Number.POSITIVE_INFINITY)) {
      this.#sink.u8(op.NEXT_BUFFER);
      this.#buffers.push(bytes);
    } else {
      this.#sink.u8(op.BYTEARRAY8);
      this.#sink.u64(bytes.length);
      this.#sink.bytes(bytes);
    }
    this.#memoize(node);
  }

  #float(node: PyFloat): void {
    this.#sink.u8(op.BINFLOAT);
    this.#sink.f64(node.value);
  }

  #writeConverted(value: unknown): void {
    const { convert } = this.#options;
    if (convert === undefined) {
      throw new PythonValueError(`a ${typeof value} cannot be pickled`);
    }
    const node = this.#conversions.get(value) ?? convert(value);
    // Convert each object only once, to preserve sharing and to terminate on cycles.
    if (typeof value === "object" && !this.#conversions.has(value)) {
      this.#conversions.set(value, node);
      this.#sinceCheckpoint?.added.push(value);
    }
    this.write(node);
  }

  #writeMemoized(memoKey: unknown): boolean {
    const index = this.#memo.get(memoKey);
    if (index === undefined) return false;
    if (index < 256) {
      this.#sink.u8(op.BINGET);
      this.#sink.u8(index);
    } else {
      this.#sink.u8(op.LONG_BINGET);
      this.#sink.u32(index);
    }
    return true;
  }

  #memoize(memoKey: unknown): void {
    this.#memo.set(memoKey, this.#memoCount);
    this.#sinceCheckpoint?.added.push(memoKey);
    this.#memoCount += 1;
    this.#sink.u8(op.MEMOIZE);
  }
}

/** Whether to write a value as `bytes`. If there is a converter, it handles every view except Buffer. */
function isPlainBytes(node: object, options: PickleOptions): node is Uint8Array {
  return node instanceof Uint8Array && (options.convert === undefined || Buffer.isBuffer(node));
}

/**
 * Converts a key to a type that Python can hash: arrays become tuples, and sets become frozensets.
 *
 * @param key - a pickle node or a JavaScript value
 * @param convert - converts a JavaScript value to a node
 * @throws PythonValueError for an unhashable value, such as a dict or a NumPy array
 */
function toHashable(key: unknown, convert: (value: object) => unknown, depth = 0): unknown {
  if (typeof key !== "object" || key === null) return key;
  if (depth > pickleLimits.depth) throw new LimitError("depth", depth, pickleLimits.depth);
  const convertChild = (each: unknown) => toHashable(each, convert, depth + 1) as never;
  if (Array.isArray(key)) return new PyTuple(Array.from(key, convertChild));
  if (key instanceof PyTuple) return new PyTuple(key.items.map(convertChild));
  if (key instanceof Set) return new PyFrozenSet([...key].map(convertChild));
  if (key instanceof Map) throw unsupportedError("a dictionary");
  if (key instanceof PyObject) {
    if (key.isMadeBy("numpy", "ndarray")) throw unsupportedError("an array of NumPy");
    return key;
  }
  const converted = convert(key);
  return converted === key ? key : convertChild(converted);
}

const unsupportedError = (what: string): PythonValueError =>
  new PythonValueError(
    `${what} cannot be a key of a dict or a member of a set in Python: use text, numbers, or ` +
      "arrays of these, which become tuples",
  );
