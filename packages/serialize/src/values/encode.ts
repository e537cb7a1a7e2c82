// Walks an object graph and encodes it as a value document. Data and captured values use the same walk, so
// identity and cycles are preserved across both. The walk is synchronous, and leaves functions pending for
// the caller to describe. See document.ts for the format, including the table of shared objects and
// functions.
import { types } from "node:util";
import { builtinReference } from "../inspect/builtins.js";
import { serializeLimits } from "../limits.js";
import {
  describePath,
  FunctionShipError,
  type FunctionWarning,
  type ShipErrorCode,
  type Step,
} from "../ship-error.js";
import { BufferCollector } from "./buffers.js";
import { type Container, type DocumentNode, mark, packGraph, packPlain, tag } from "./document.js";
import { encodeExotic, type ValueWalk } from "./encode-objects.js";
import type { Advice } from "./object-kinds.js";
import { hasNamedProperties, isOrdinaryKey, isWellFormed, startsWithMark } from "./plain.js";

/** A function met by the walk: its table entry is written later. */
export interface PendingFunction {
  readonly target: object;
  readonly index: number;
  readonly path: readonly Step[];
}

/** An object that is nested too deeply to write inline. It is written to the table after the current walk. */
interface Deferred {
  readonly value: object;
  readonly index: number;
  readonly path: readonly Step[];
}

/** Options for the encoder. */
export interface WalkOptions {
  /** Returns the key of a remote value such as a future, or undefined for other values. */
  readonly refOf?: ((value: object) => string | undefined) | undefined;
  /** Copies a large buffer, so that later changes to it are not sent. Small buffers are always copied. */
  readonly ownBytes?: ((bytes: Uint8Array) => Uint8Array) | undefined;
  /** The values as they were saved earlier. */
  readonly saved?: ValueWalk["saved"];
  /** Whether the values are task results, which changes the advice in error messages. */
  readonly isResult?: boolean | undefined;
}

/** A serialized value. Its frames alias the memory of the original buffers. */
export interface EncodedValue {
  /** The document, then the large buffers it refers to. */
  readonly frames: readonly Uint8Array[];
  /** Keys of remote values (futures) met inside, in order, possibly repeated. */
  readonly refs: readonly string[];
  /** Warnings about the value and the functions in it. */
  readonly warnings: readonly FunctionWarning[];
}

const emptyList: readonly never[] = [];

/** The number of path steps shown in a CAPTURE_SIZE error. */
const maxPathSteps = 3;

/** Builds one document. Call `encode`, then have `writeFunctions` fill in the `pending` functions, then `finish`. */
export class GraphEncoder implements ValueWalk {
  readonly buffers: BufferCollector;
  readonly refs: string[] = [];
  readonly pending: PendingFunction[] = [];
  readonly #options: WalkOptions;
  readonly #table: DocumentNode[] = [];
  readonly #functions: number[] = [];
  // Every visited object has a slot: a position in the three arrays below. Its node is stored at `parent[key]`, and
  // its index is that of its table entry, or -1 while the node is inline.
  readonly #slots = new Map<unknown, number>();
  readonly #parents: Container[] = [];
  readonly #keys: (string | number)[] = [];
  readonly #indices: number[] = [];
  readonly #deferred: Deferred[] = [];
  readonly #holder: Container = {};
  #path: Step[] = [];
  #sharedMemoryWarning: FunctionWarning | undefined;

  constructor(options: WalkOptions = {}) {
    this.#options = options;
    this.buffers = new BufferCollector(options.ownBytes);
  }

  get saved(): ValueWalk["saved"] {
    return this.#options.saved;
  }

  /** Encodes a value that becomes the whole document; functions inside stay pending. */
  encode(value: unknown): void {
    this.encodeInto(this.#holder, "root", value, []);
  }

  /** Closes the walk: lays out its buffers and packs the document. */
  finish(
    warnings: readonly FunctionWarning[] = emptyList,
    root: DocumentNode = this.#holder.root,
  ): EncodedValue {
    const frames: Uint8Array[] = [new Uint8Array()];
    const segments = this.buffers.layOut(frames);
    frames[0] = packGraph({ root, table: this.#table, functions: this.#functions, segments });
    const sharedMemoryWarning = this.#sharedMemoryWarning;
    return {
      frames,
      refs: this.refs,
      warnings: sharedMemoryWarning ? [...warnings, sharedMemoryWarning] : warnings,
    };
  }

  /** The table entries of all functions that were filled. */
  functionEntries(): readonly DocumentNode[] {
    return this.#functions.map((index) => this.#table[index]);
  }

  /**
   * Encodes into `parent[key]`. The slot must stay valid, because it is rewritten if the value proves to be
   * shared.
   */
  encodeInto(parent: Container, key: string | number, value: unknown, path: readonly Step[]): void {
    this.walkWithPath(path, () => this.write(parent, key, value, 0));
  }

  /** Fills the table entry of a function that was pending. */
  fill(index: number, node: DocumentNode): void {
    this.#table[index] = node;
  }

  /** Adds a function entry that has no corresponding object, and returns a reference to it. */
  addEntry(node: DocumentNode): DocumentNode {
    const index = this.#table.push(node) - 1;
    this.#functions.push(index);
    return [mark, tag.ref, index];
  }

  /** Runs `walk` with `path` as the current path. */
  walkWithPath(path: readonly Step[], walk: () => void): void {
    this.#path = [...path];
    walk();
    this.#drain();
  }

  /** Returns a reference to a function's table entry. A new function is added to `pending`. */
  functionNode(target: object, path: readonly Step[] = this.#path): DocumentNode {
    const slot = this.#slots.get(target);
    if (slot !== undefined) return [mark, tag.ref, this.#indices[slot]];
    if (this.#functions.length >= serializeLimits.capturedFunctions)
      throw this.#functionLimitError();
    const index = this.#table.push(undefined) - 1;
    this.#register(target, this.#table as unknown as Container, index, index);
    this.#functions.push(index);
    this.pending.push({ target, index, path: [...path] });
    return [mark, tag.ref, index];
  }

  /** Writes the node of `value` to `parent[key]`, then the nodes below it. */
  write(parent: Container, key: string | number, value: unknown, depth: number): void {
    switch (typeof value) {
      case "number":
        parent[key] = Object.is(value, -0) ? [mark, tag.negativeZero] : value;
        return;
      case "string":
        parent[key] = isWellFormed(value) ? value : [mark, tag.text, Buffer.from(value, "utf16le")];
        return;
      case "boolean":
      case "undefined":
        parent[key] = value;
        return;
      case "bigint":
        parent[key] = [mark, tag.bigint, value.toString(16)];
        return;
      case "symbol":
        parent[key] = this.#symbolNode(value);
        return;
      case "function":
        this.#writeFunction(parent, key, value);
        return;
      default:
        if (value === null) parent[key] = null;
        else this.#writeObject(parent, key, value as object, depth);
    }
  }

  /** Writes a child, keeping track of where it is for messages. */
  writeChild(
    parent: Container,
    key: string | number,
    step: Step,
    value: unknown,
    depth: number,
  ): void {
    this.#path.push(step);
    this.write(parent, key, value, depth + 1);
    this.#path.pop();
  }

  /** Returns an error that includes the current path. */
  unsupportedError(code: ShipErrorCode, what: string, advice: Advice): FunctionShipError {
    const { isResult = false } = this.#options;
    const adviceTexts = typeof advice === "string" ? { given: advice, returned: advice } : advice;
    const hint = isResult ? adviceTexts.returned : adviceTexts.given;
    return new FunctionShipError(code, { what, hint, path: describePath(this.#path) });
  }

  warnOfSharedMemory(): void {
    if (this.#sharedMemoryWarning !== undefined) return;
    // Leave out keys and indices, so that the calls of a map cause one warning between them.
    const variable = describePath(this.#path).findLast((step) => step.startsWith("captured "));
    const message =
      `${variable ? `the ${variable}` : "an argument"} holds a SharedArrayBuffer, which is copied, ` +
      "not shared: what a call writes to it is seen by no one else, so return what it computes instead";
    this.#sharedMemoryWarning = { code: "SHARED_MEMORY", message, location: undefined };
  }

  #functionLimitError(): FunctionShipError {
    // Truncate the path, since the steps inside a library are not helpful.
    this.#path.length = Math.min(this.#path.length, maxPathSteps);
    return this.unsupportedError(
      "CAPTURE_SIZE",
      `more than ${serializeLimits.capturedFunctions} functions would be sent with it, probably a whole library`,
      "import it inside of the function, or make it once per worker: perWorker(() => create(...))",
    );
  }

  #symbolNode(value: symbol): DocumentNode {
    const key = Symbol.keyFor(value);
    if (key !== undefined) return [mark, tag.symbol, key];
    const name = value.description ?? "";
    const wellKnown = /^Symbol\.(\w+)$/.exec(name)?.[1];
    if (wellKnown !== undefined && Reflect.get(Symbol, wellKnown) === value) {
      return [mark, tag.global, ["Symbol", wellKnown]];
    }
    throw this.unsupportedError(
      "UNIQUE_SYMBOL",
      `value is the unique symbol Symbol(${name}), which exists only in this process`,
      `use a registered symbol, Symbol.for(${JSON.stringify(name)})`,
    );
  }

  #writeFunction(parent: Container, key: string | number, value: object): void {
    const remoteKey = this.#options.refOf?.(value);
    if (remoteKey !== undefined) parent[key] = this.#remoteNode(remoteKey);
    else parent[key] = this.functionNode(value);
  }

  #remoteNode(key: string): DocumentNode {
    this.refs.push(key);
    return [mark, tag.remote, key];
  }

  #writeObject(parent: Container, key: string | number, value: object, depth: number): void {
    const slot = this.#slots.get(value);
    if (slot !== undefined) {
      parent[key] = this.#moveToTable(slot);
      return;
    }
    if (depth >= serializeLimits.inlineDepth) {
      const index = this.#table.push(undefined) - 1;
      this.#register(value, this.#table as unknown as Container, index, index);
      parent[key] = [mark, tag.ref, index];
      this.#deferred.push({ value, index, path: [...this.#path] });
      return;
    }
    this.#register(value, parent, key, -1);
    this.#writeContainer(parent, key, value, depth);
  }

  #register(value: object, parent: Container, key: string | number, index: number): void {
    this.#slots.set(value, this.#parents.length);
    this.#parents.push(parent);
    this.#keys.push(key);
    this.#indices.push(index);
  }

  // Moves a node to the table when its value is seen again. Nodes are stored before their children are
  // walked, so this also works for cycles.
  #moveToTable(slot: number): DocumentNode {
    const index = this.#indices[slot] as number;
    if (index >= 0) return [mark, tag.ref, index];
    const parent = this.#parents[slot] as Container;
    const key = this.#keys[slot] as string | number;
    const tableIndex = this.#table.push(parent[key]) - 1;
    this.#indices[slot] = tableIndex;
    parent[key] = [mark, tag.ref, tableIndex];
    return [mark, tag.ref, tableIndex];
  }

  #drain(): void {
    for (let next = this.#deferred.pop(); next !== undefined; next = this.#deferred.pop()) {
      this.#path = [...next.path];
      this.#writeContainer(this.#table as unknown as Container, next.index, next.value, 0);
    }
  }

  #writeContainer(parent: Container, key: string | number, value: object, depth: number): void {
    // In an executor that is observed, these two are proxies.
    if (types.isProxy(value) && value !== process.env && value !== process.argv) {
      throw this.unsupportedError(
        "PROXY",
        "value is a Proxy, whose handler exists only in this process",
        {
          given: "pass the plain data behind it",
          returned: "return the plain data behind it",
        },
      );
    }
    const prototype: unknown = Object.getPrototypeOf(value);
    if (prototype === Array.prototype && Array.isArray(value)) {
      if (this.#tryWriteArray(parent, key, value, depth)) return;
    } else if (prototype === Object.prototype) {
      if (this.#tryWritePlainObject(parent, key, value, depth)) return;
    } else if (prototype !== null) {
      const remoteKey = this.#options.refOf?.(value);
      if (remoteKey !== undefined) {
        parent[key] = this.#remoteNode(remoteKey);
        return;
      }
    }
    encodeExotic(this, { parent, key, value, depth });
  }

  #tryWriteArray(
    parent: Container,
    key: string | number,
    value: unknown[],
    depth: number,
  ): boolean {
    for (let index = 0; index < value.length; index++) {
      if (value[index] === undefined && !(index in value)) return false;
    }
    if (hasNamedProperties(value)) return false;
    const escaped = startsWithMark(value);
    const node: unknown[] = escaped ? [mark, tag.array] : new Array(value.length).fill(null);
    const offset = escaped ? 2 : 0;
    parent[key] = node;
    const target = node as unknown as Container;
    for (let index = 0; index < value.length; index++) {
      this.writeChild(target, offset + index, index, value[index], depth);
    }
    return true;
  }

  #tryWritePlainObject(
    parent: Container,
    key: string | number,
    value: object,
    depth: number,
  ): boolean {
    if (Object.getOwnPropertySymbols(value).length > 0) return false;
    const names = Object.keys(value);
    if (!names.every(isOrdinaryKey)) return false;
    const record = value as Record<string, unknown>;
    const holdsFunctions = names.some((name) => typeof record[name] === "function");
    if (holdsFunctions && builtinReference(value) !== undefined) return false;
    const node: Container = {};
    parent[key] = node;
    for (const name of names) {
      this.writeChild(node, name, name, record[name], depth);
    }
    return true;
  }
}

/** Encodes data that msgpack represents exactly. */
export function encodePlain(value: unknown): EncodedValue {
  return { frames: [packPlain(value)], refs: emptyList, warnings: emptyList };
}
