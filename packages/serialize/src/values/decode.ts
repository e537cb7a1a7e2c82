// Reads a value document back into values. Plain arrays and objects are completed in place;
// everything shared is made once, as an empty shell first, so that cycles close by themselves.
// How functions are made is told from outside.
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

/** What reading a document may be told. */
export interface DecodeOptions {
  /** Gives the value behind the key of a remote value; without it such values are refused. */
  readonly resolveRef?: ((key: string) => unknown) | undefined;
  /**
   * True (default): buffers are private copies. False: large ones may alias the frames, which
   * must then stay unchanged; only for read-only use.
   */
  readonly copyBuffers?: boolean | undefined;
  /** True: a value with functions or classes inside is refused, so that nothing in it can run. */
  readonly onlyData?: boolean | undefined;
  /**
   * True: nothing in it runs either, but the data around code is read. Functions and classes become
   * stand-ins that do nothing, and what they would have made is an instance of such a class.
   */
  readonly skipsCode?: boolean | undefined;
}

/** With per-task values for the item placeholders of a call template. */
export type ReadOptions = DecodeOptions & { readonly items?: readonly unknown[] };

/** Makes the function or class of a table entry. */
type FunctionMaker = (decoder: GraphDecoder, index: number, node: unknown[]) => unknown;

/** A value just made, and what completes it once others can already refer to it. */
interface Opened {
  readonly value: unknown;
  readonly fill?: (() => void) | undefined;
}

const unmade = Symbol("unmade");

/** Reads one document. */
export class GraphDecoder {
  readonly frames: readonly Uint8Array[];
  readonly options: ReadOptions;
  readonly segments: SegmentReader;
  readonly #document: GraphDocument;
  readonly #makeFunction: FunctionMaker;
  readonly #functions: ReadonlySet<number>;
  readonly #values: unknown[];
  readonly #queue: (() => void)[] = [];
  readonly #evaluating = new Map<number, ((made: unknown) => void)[]>();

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
    this.#values = new Array(document.table.length).fill(unmade);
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
      if (node[1] === tag.ref) return this.#shared(node[2]);
      const opened = openSpecial(this, node);
      opened.fill?.();
      return opened.value;
    }
    this.#complete(node as Container);
    return node;
  }

  /**
   * Decodes a node and hands it over, at once or, when it is a class still being evaluated,
   * as soon as that class exists.
   */
  assign(node: DocumentNode, put: (value: unknown) => void): void {
    const waiting = this.#waiting(node);
    if (waiting === undefined) put(this.decode(node));
    else waiting.push(put);
  }

  /** The function or class a node refers to, if it has already been made. */
  made(node: DocumentNode): unknown {
    if (!Array.isArray(node) || node[0] !== mark || node[1] !== tag.ref) return undefined;
    const value = this.#values[node[2]];
    return value === unmade ? undefined : value;
  }

  /** Puts off completing a value; `drain` does it. */
  later(fill: () => void): void {
    this.#queue.push(fill);
  }

  /** Completes every value that was put off. */
  drain(): void {
    for (let fill = this.#queue.pop(); fill !== undefined; fill = this.#queue.pop()) fill();
  }

  /** Runs the evaluation of a class; references to it meanwhile wait for its end. */
  evaluate(index: number, make: () => unknown): unknown {
    const waiters: ((made: unknown) => void)[] = [];
    this.#evaluating.set(index, waiters);
    const made = make();
    this.#evaluating.delete(index);
    this.#values[index] = made;
    for (const put of waiters) put(made);
    return made;
  }

  #waiting(node: DocumentNode): ((made: unknown) => void)[] | undefined {
    if (this.#evaluating.size === 0 || !Array.isArray(node)) return undefined;
    if (node[0] !== mark || node[1] !== tag.ref) return undefined;
    return this.#evaluating.get(node[2]);
  }

  #shared(index: number): unknown {
    const known = this.#values[index];
    if (known !== unmade) {
      if (index in this.#values) return known;
      throw badDocument(`it has no table entry ${index}`);
    }
    if (this.#evaluating.has(index)) throw cyclicClass();
    const node = this.#document.table[index];
    if (this.#functions.has(index)) return this.#function(index, node as unknown[]);
    if (typeof node !== "object" || node === null) return node;
    if (Array.isArray(node) && node[0] === mark) {
      const opened = openSpecial(this, node);
      this.#values[index] = opened.value;
      if (opened.fill !== undefined) this.later(opened.fill);
      return opened.value;
    }
    this.#values[index] = node;
    this.later(() => this.#complete(node as Container));
    return node;
  }

  #function(index: number, node: unknown[]): unknown {
    const made = this.#makeFunction(this, index, node);
    this.#values[index] = made;
    return made;
  }

  #complete(container: Container): void {
    if (Array.isArray(container)) {
      for (let index = 0; index < container.length; index++) this.#child(container, index);
    } else for (const key of Object.keys(container)) this.#child(container, key);
  }

  #child(container: Container, key: string | number): void {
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

function cyclicClass(): FunctionShipError {
  return new FunctionShipError("CYCLIC_CLASS", {
    what: "a class needs itself, through captured data, before it is evaluated",
    hint: "export the class from a module, so that it is imported instead",
  });
}

/** Stands for code that was not loaded. */
export class Skipped {}

export const holdsCode = (): FunctionShipError =>
  badDocument("it holds functions where only data may be");

type Node = readonly unknown[];

/** Opens any special node except references to the table. */
export function openSpecial(decoder: GraphDecoder, node: Node): Opened {
  const scalar = openScalar(decoder, node);
  return scalar ?? openContainer(decoder, node);
}

function openScalar(decoder: GraphDecoder, node: Node): Opened | undefined {
  const [, kind, first, second, third, fourth] = node;
  if (kind === tag.constructed || kind === tag.custom || kind === tag.remote) {
    if (decoder.options.skipsCode) return { value: new Skipped() };
    // They call what the document names, which may be a built-in function.
    if (decoder.options.onlyData && kind !== tag.remote) throw holdsCode();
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
      return openReference(decoder, node);
  }
}

function openReference(decoder: GraphDecoder, [, kind, first, second]: Node): Opened | undefined {
  switch (kind) {
    case tag.boxed:
      return { value: Object(decoder.decode(first)) };
    case tag.url:
      return { value: new URL(first as string) };
    case tag.searchParams:
      return { value: new URLSearchParams(first as string) };
    case tag.global:
      return { value: follow(globalThis, first as readonly string[]) };
    case tag.builtin:
      return { value: follow(builtinModule(first as string), second as readonly string[]) };
    case tag.item:
      return { value: decoder.options.items?.[first as number] };
    case tag.remote:
      return { value: resolveRemote(decoder, first as string) };
    case tag.constructed: {
      const kind = decoder.decode(first) as new (...args: unknown[]) => object;
      const args = decoder.decode(second) as unknown[];
      decoder.drain();
      return { value: new kind(...args) };
    }
    case tag.custom:
      return openCustom(decoder, first, second);
    default:
      return undefined;
  }
}

/** Follows property names from a starting object. */
export function follow(start: unknown, path: readonly string[]): unknown {
  let at = start;
  for (const key of path) {
    if (at === null || at === undefined) return undefined;
    at = (at as Record<string, unknown>)[key];
  }
  return at;
}

function openCustom(decoder: GraphDecoder, decode: DocumentNode, data: DocumentNode): Opened {
  const make = decoder.decode(decode) as (data: unknown) => unknown;
  const taken = decoder.decode(data);
  decoder.drain();
  return { value: make(taken) };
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

function openContainer(decoder: GraphDecoder, node: Node): Opened {
  const [, kind, first, second, third] = node;
  const put = (list: unknown[], at: number, item: DocumentNode) =>
    decoder.assign(item, (value) => {
      list[at] = value;
    });
  switch (kind) {
    case tag.array: {
      const value: unknown[] = new Array(node.length - 2).fill(null);
      const fill = () => {
        for (let at = 2; at < node.length; at++) put(value, at - 2, node[at]);
      };
      return { value, fill };
    }
    case tag.sparse: {
      const value: unknown[] = new Array(first as number);
      const fill = () => {
        for (let at = 3; at < node.length; at += 2) put(value, node[at] as number, node[at + 1]);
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
      return openInstance(decoder, first, second);
    case tag.error: {
      const value = bareError(first);
      return { value, fill: () => fillBag(decoder, value, second) };
    }
    case tag.extended: {
      const base = openSpecial(decoder, first as Node);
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

// The usual case, a class that exists by now, avoids the slow change of prototype.
function openInstance(decoder: GraphDecoder, prototype: DocumentNode, bag: DocumentNode): Opened {
  const made = decoder.made(prototype);
  if (typeof made === "function") {
    const value = Object.create(made.prototype as object);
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
    decoder.assign(prototype, (made) => {
      const parent = typeof made === "function" ? made.prototype : made;
      Object.setPrototypeOf(value, parent as object | null);
    });
  }
  fillBag(decoder, value, bag);
}

/** Gives an object the properties of a bag. */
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
