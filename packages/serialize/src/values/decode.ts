// Decodes a value document. Plain arrays and objects are completed in place. Shared values are first
// created empty and filled in later, which resolves cycles. The caller supplies the code that rebuilds
// functions. See document.ts for the format: its nodes, its table and its segments.
//
// `GraphDecoder` walks the document, and `decodeSpecial` creates the value for each tag.
import { builtinModule } from "../modules/native-import.js";
import { FunctionShipError } from "../ship-error.js";
import { SegmentReader } from "./buffers.js";
import {
  badDocument,
  type Container,
  type DocumentNode,
  type GraphDocument,
  mark,
  tag,
} from "./document.js";
import { errorConstructor } from "./object-kinds.js";
import { temporalValue } from "./temporal.js";

/** Options for decoding a value. */
export interface DecodeOptions {
  /** Returns the remote value for a key. Without this option, remote values cause an error. */
  readonly resolveRef?: ((key: string) => unknown) | undefined;
  /**
   * Whether buffers are private copies. Default true. If false, large buffers may alias the frames, and
   * both must be treated as read-only.
   */
  readonly copyBuffers?: boolean | undefined;
  /** Whether to reject values that contain functions or classes, so that decoding cannot run code. */
  readonly onlyData?: boolean | undefined;
  /**
   * Whether to decode the data without running any code. Functions and classes become an inert placeholder
   * class, and the objects that they would have created become its instances.
   */
  readonly skipsCode?: boolean | undefined;
}

/** Decode options, plus the per-task values for a template's item placeholders. */
export type ReadOptions = DecodeOptions & { readonly items?: readonly unknown[] };

/** Makes the function or class of a table entry. */
type FunctionMaker = (decoder: GraphDecoder, index: number, node: unknown[]) => unknown;

/** A newly created value, and a function that fills it in once it can be referenced. */
interface PartialValue {
  readonly value: unknown;
  readonly fill?: (() => void) | undefined;
}

const notDecoded = Symbol("unmade");

/** Reads one document: create it and call `run`. The other methods serve the code that decodes single nodes. */
export class GraphDecoder {
  readonly frames: readonly Uint8Array[];
  readonly options: ReadOptions;
  readonly segments: SegmentReader;
  readonly #document: GraphDocument;
  readonly #makeFunction: FunctionMaker;
  readonly #functions: ReadonlySet<number>;
  readonly #values: unknown[];
  readonly #queue: (() => void)[] = [];
  /** The classes being evaluated, by table index, each with the assignments that wait for it. */
  readonly #evaluating = new Map<number, ((created: unknown) => void)[]>();

  constructor(
    document: GraphDocument,
    frames: readonly Uint8Array[],
    options: ReadOptions,
    makeFunction: FunctionMaker,
  ) {
    this.#document = document;
    this.options = options;
    this.frames = frames;
    this.segments = new SegmentReader(document.segments, frames, options.copyBuffers ?? true);
    this.#makeFunction = makeFunction;
    this.#functions = new Set(document.functions);
    this.#values = new Array(document.table.length).fill(notDecoded);
  }

  /** Reads the whole value. */
  run(): unknown {
    const value = this.decode(this.#document.root);
    this.drain();
    return value;
  }

  decode(node: DocumentNode): unknown {
    if (typeof node !== "object" || node === null) return node;
    if (Array.isArray(node) && node[0] === mark) {
      if (node[1] === tag.ref) return this.#decodeTableEntry(node[2]);
      const partial = decodeSpecial(this, node);
      partial.fill?.();
      return partial.value;
    }
    this.#decodeChildren(node as Container);
    return node;
  }

  /** Decodes a node and passes the value to `setValue`, later if its class is still being evaluated. */
  assign(node: DocumentNode, setValue: (value: unknown) => void): void {
    const waiters = this.#waitersFor(node);
    if (waiters === undefined) setValue(this.decode(node));
    else waiters.push(setValue);
  }

  /** The function or class a node refers to, if it has already been made. */
  getIfCreated(node: DocumentNode): unknown {
    if (!Array.isArray(node) || node[0] !== mark || node[1] !== tag.ref) return undefined;
    const value = this.#values[node[2]];
    return value === notDecoded ? undefined : value;
  }

  /** Defers filling in a value until `drain` is called. */
  deferFill(fill: () => void): void {
    this.#queue.push(fill);
  }

  /** Fills in all deferred values. */
  drain(): void {
    for (let fill = this.#queue.pop(); fill !== undefined; fill = this.#queue.pop()) fill();
  }

  /** Evaluates a class. References to it are resolved when the evaluation finishes. */
  evaluate(index: number, make: () => unknown): unknown {
    const waiters: ((created: unknown) => void)[] = [];
    this.#evaluating.set(index, waiters);
    const made = make();
    this.#evaluating.delete(index);
    this.#values[index] = made;
    for (const setValue of waiters) setValue(made);
    return made;
  }

  #waitersFor(node: DocumentNode): ((created: unknown) => void)[] | undefined {
    if (this.#evaluating.size === 0 || !Array.isArray(node)) return undefined;
    if (node[0] !== mark || node[1] !== tag.ref) return undefined;
    return this.#evaluating.get(node[2]);
  }

  #decodeTableEntry(index: number): unknown {
    const cached = this.#values[index];
    if (cached !== notDecoded) {
      if (index in this.#values) return cached;
      throw badDocument(`it has no table entry ${index}`);
    }
    if (this.#evaluating.has(index)) throw cyclicClassError();
    const node = this.#document.table[index];
    if (this.#functions.has(index)) return this.#decodeFunction(index, node as unknown[]);
    if (typeof node !== "object" || node === null) return node;
    if (Array.isArray(node) && node[0] === mark) {
      const partial = decodeSpecial(this, node);
      this.#values[index] = partial.value;
      if (partial.fill !== undefined) this.deferFill(partial.fill);
      return partial.value;
    }
    this.#values[index] = node;
    this.deferFill(() => this.#decodeChildren(node as Container));
    return node;
  }

  #decodeFunction(index: number, node: unknown[]): unknown {
    const created = this.#makeFunction(this, index, node);
    this.#values[index] = created;
    return created;
  }

  #decodeChildren(container: Container): void {
    if (Array.isArray(container)) {
      for (let index = 0; index < container.length; index++) this.#decodeChild(container, index);
    } else for (const key of Object.keys(container)) this.#decodeChild(container, key);
  }

  #decodeChild(container: Container, key: string | number): void {
    const node = container[key];
    if (typeof node !== "object" || node === null) return;
    if (this.#evaluating.size === 0) container[key] = this.decode(node);
    else {
      this.assign(node, (value) => {
        container[key] = value;
      });
    }
  }
}

function cyclicClassError(): FunctionShipError {
  return new FunctionShipError("CYCLIC_CLASS", {
    what: "a class needs itself, through captured data, before it is evaluated",
    hint: "export the class from a module, so that it is imported instead",
  });
}

/** A placeholder for code that was not loaded. */
export class Skipped {}

export const unexpectedCodeError = (): FunctionShipError =>
  badDocument("it holds functions where only data may be");

type Node = readonly unknown[];

/** Creates the value of any special node other than a table reference. */
export function decodeSpecial(decoder: GraphDecoder, node: Node): PartialValue {
  const scalar = decodeScalar(decoder, node);
  return scalar ?? decodeContainer(decoder, node);
}

function decodeScalar(decoder: GraphDecoder, node: Node): PartialValue | undefined {
  const [, kind, first, second, third, fourth] = node;
  if (kind === tag.constructed || kind === tag.custom || kind === tag.remote) {
    if (decoder.options.skipsCode) return { value: new Skipped() };
    // These nodes call a function named by the document, which could be any built-in.
    if (decoder.options.onlyData && kind !== tag.remote) throw unexpectedCodeError();
  }
  switch (kind) {
    case tag.negativeZero:
      return { value: -0 };
    case tag.bigint:
      return { value: parseBigInt(first as string) };
    case tag.text:
      return { value: Buffer.from(first as Uint8Array).toString("utf16le") };
    case tag.symbol:
      return { value: Symbol.for(first as string) };
    case tag.date:
      return { value: new Date(first as number) };
    case tag.regexp: {
      const pattern = new RegExp(first as string, second as string);
      pattern.lastIndex = third as number;
      return { value: pattern };
    }
    case tag.view:
      return {
        value: decoder.segments.view(
          first as string,
          second as number,
          third as number,
          fourth as number,
        ),
      };
    case tag.arrayBuffer:
      return {
        value: decoder.segments.arrayBuffer(first as number, second as number, third as number),
      };
    default:
      return decodeReference(decoder, node);
  }
}

function decodeReference(
  decoder: GraphDecoder,
  [, kind, first, second]: Node,
): PartialValue | undefined {
  switch (kind) {
    case tag.boxed:
      return { value: Object(decoder.decode(first)) };
    case tag.url:
      return { value: new URL(first as string) };
    case tag.temporal:
      return { value: temporalValue(first as string, second, decoder.options.skipsCode === true) };
    case tag.searchParams:
      return { value: new URLSearchParams(first as string) };
    case tag.global:
      return { value: getByPath(globalThis, first as readonly string[]) };
    case tag.builtin:
      return { value: getByPath(builtinModule(first as string), second as readonly string[]) };
    case tag.item:
      return { value: decoder.options.items?.[first as number] };
    case tag.remote:
      return { value: resolveRemote(decoder, first as string) };
    case tag.constructed: {
      const ctor = decoder.decode(first) as new (...args: unknown[]) => object;
      const args = decoder.decode(second) as unknown[];
      decoder.drain();
      return { value: new ctor(...args) };
    }
    case tag.custom:
      return decodeCustom(decoder, first, second);
    default:
      return undefined;
  }
}

/** Follows property names from a starting object. */
export function getByPath(start: unknown, path: readonly string[]): unknown {
  let current = start;
  for (const key of path) {
    if (current === null || current === undefined) return undefined;
    current = (current as Record<string, unknown>)[key];
  }
  return current;
}

function decodeCustom(
  decoder: GraphDecoder,
  decode: DocumentNode,
  data: DocumentNode,
): PartialValue {
  const make = decoder.decode(decode) as (data: unknown) => unknown;
  const decoded = decoder.decode(data);
  decoder.drain();
  return { value: make(decoded) };
}

function resolveRemote(decoder: GraphDecoder, key: string): unknown {
  const { resolveRef } = decoder.options;
  if (resolveRef === undefined) {
    throw badDocument(
      `it refers to the remote value ${JSON.stringify(key)}, which cannot be resolved here`,
    );
  }
  return resolveRef(key);
}

function parseBigInt(hexadecimal: string): bigint {
  return hexadecimal.startsWith("-")
    ? -BigInt(`0x${hexadecimal.slice(1)}`)
    : BigInt(`0x${hexadecimal}`);
}

function decodeContainer(decoder: GraphDecoder, node: Node): PartialValue {
  const [, kind, first, second, third] = node;
  const assignItem = (list: unknown[], at: number, item: DocumentNode) =>
    decoder.assign(item, (value) => {
      list[at] = value;
    });
  switch (kind) {
    case tag.array: {
      const value: unknown[] = new Array(node.length - 2).fill(null);
      const fill = () => {
        for (let at = 2; at < node.length; at++) assignItem(value, at - 2, node[at]);
      };
      return { value, fill };
    }
    case tag.sparse: {
      const value: unknown[] = new Array(first as number);
      const fill = () => {
        for (let at = 3; at < node.length; at += 2)
          assignItem(value, node[at] as number, node[at + 1]);
      };
      return { value, fill };
    }
    case tag.map: {
      const value = new Map<unknown, unknown>();
      const fill = () => {
        for (let at = 2; at < node.length; at += 2) {
          value.set(decoder.decode(node[at]), decoder.decode(node[at + 1]));
        }
      };
      return { value, fill };
    }
    case tag.set: {
      const value = new Set<unknown>();
      const fill = () => {
        for (let at = 2; at < node.length; at++) value.add(decoder.decode(node[at]));
      };
      return { value, fill };
    }
    case tag.object: {
      const value: object = first === true ? Object.create(null) : {};
      return { value, fill: () => fillBag(decoder, value, second) };
    }
    case tag.instance:
      return decodeInstance(decoder, first, second);
    case tag.error: {
      const value = bareError(first);
      return { value, fill: () => fillBag(decoder, value, second) };
    }
    case tag.extended: {
      const base = decodeSpecial(decoder, first as Node);
      return {
        value: base.value,
        fill: () => {
          base.fill?.();
          fillInstance(decoder, base.value as object, second, third);
        },
      };
    }
    default:
      throw badDocument(`it has the unknown tag ${String(kind)}`);
  }
}

// If the class already exists, as it usually does, this avoids the slow `Object.setPrototypeOf`.
function decodeInstance(
  decoder: GraphDecoder,
  prototype: DocumentNode,
  bag: DocumentNode,
): PartialValue {
  const created = decoder.getIfCreated(prototype);
  if (typeof created === "function") {
    const value = Object.create(created.prototype as object);
    return { value, fill: () => fillBag(decoder, value, bag) };
  }
  const value = {};
  return { value, fill: () => fillInstance(decoder, value, prototype, bag) };
}

function fillInstance(
  decoder: GraphDecoder,
  value: object,
  prototype: DocumentNode,
  bag: DocumentNode,
): void {
  if (prototype !== null) {
    decoder.assign(prototype, (created) => {
      const parent = typeof created === "function" ? created.prototype : created;
      Object.setPrototypeOf(value, parent as object | null);
    });
  }
  fillBag(decoder, value, bag);
}

/** Defines an object's properties from their encoded form (a "bag"). */
export function fillBag(decoder: GraphDecoder, value: object, bag: DocumentNode): void {
  if (Array.isArray(bag)) {
    for (let at = 0; at < bag.length; at += 3) {
      const key = decoder.decode(bag[at]) as string | symbol;
      decoder.assign(bag[at + 1], (item) => defineField(value, key, item, bag[at + 2] as boolean));
    }
    return;
  }
  for (const [key, node] of Object.entries(bag as object)) {
    decoder.assign(node, (item) => defineField(value, key, item, true));
  }
}

export function defineField(
  value: object,
  key: string | symbol,
  item: unknown,
  enumerable: boolean,
): void {
  Object.defineProperty(value, key, {
    value: item,
    enumerable,
    writable: true,
    configurable: true,
  });
}

/** An error of a built-in class without a stack of its own. */
export const bareError = (name: unknown): Error =>
  withoutStack(() =>
    name === "AggregateError" ? new AggregateError([]) : new (errorConstructor(name))(),
  );

export function withoutStack(make: () => Error): Error {
  const limit = Error.stackTraceLimit;
  Error.stackTraceLimit = 0;
  const error = make();
  Error.stackTraceLimit = limit;
  return error;
}
