// `readPickle` parses a pickle into a tree (nodes.ts) without executing it. A pickle is a program for a stack
// machine: `table` defines each opcode's effect on a `Machine`, which reads operands from a `ByteSource`. Limits
// apply to the nodes created as well as the input size, since a small pickle can expand greatly.
import { LimitError } from "@acme/protocol";
import { PickleFormatError } from "../errors.js";
import { pickleLimits } from "../limits.js";
import { type PickleNode, PyFloat, PyFrozenSet, PyGlobal, PyObject, PyTuple } from "./nodes.js";
import { opcodes as op } from "./opcodes.js";
import { toPython3Name } from "./python2-names.js";

type Action = (machine: Machine) => void;

const actions: (Action | undefined)[] = new Array(256).fill(undefined);

const table: readonly [number, Action][] = [
  [op.PROTO, checkProtocol],
  [op.FRAME, ({ source }) => void source.length64()],
  [op.MARK, (m) => m.mark()],
  [op.POP, (m) => m.drop()],
  [op.POP_MARK, (m) => void m.popMark()],
  [op.DUP, (m) => m.push(m.top())],
  [op.NONE, (m) => m.push(null)],
  [op.NEWTRUE, (m) => m.push(true)],
  [op.NEWFALSE, (m) => m.push(false)],
  [op.BININT, (m) => m.push(m.source.i32())],
  [op.BININT1, (m) => m.push(m.source.u8())],
  [op.BININT2, (m) => m.push(m.source.u16())],
  [op.LONG1, (m) => pushInteger(m, m.source.u8())],
  [op.LONG4, (m) => pushInteger(m, m.source.u32())],
  [op.BINFLOAT, (m) => m.push(m.float())],
  [op.SHORT_BINUNICODE, (m) => m.push(m.source.text(m.source.u8()))],
  [op.BINUNICODE, (m) => m.push(m.source.text(m.source.u32()))],
  [op.BINUNICODE8, (m) => m.push(m.source.text(m.source.length64()))],
  [op.SHORT_BINBYTES, (m) => m.push(m.source.bytes(m.source.u8()))],
  [op.BINBYTES, (m) => m.push(m.source.bytes(m.source.u32()))],
  [op.BINBYTES8, (m) => m.push(m.source.bytes(m.source.length64()))],
  [op.BYTEARRAY8, (m) => m.push(m.source.bytes(m.source.length64()))],
  [op.NEXT_BUFFER, (m) => m.nextBuffer()],
  [op.READONLY_BUFFER, (m) => void m.top()],
  [op.EMPTY_TUPLE, (m) => m.tuple(0)],
  [op.TUPLE1, (m) => m.tuple(1)],
  [op.TUPLE2, (m) => m.tuple(2)],
  [op.TUPLE3, (m) => m.tuple(3)],
  [op.TUPLE, (m) => m.pushTuple(m.popMark())],
  [op.EMPTY_LIST, (m) => m.push([])],
  [op.LIST, (m) => m.push(m.popMark())],
  [op.APPEND, (m) => m.append([m.pop()])],
  [op.APPENDS, (m) => m.append(m.popMark())],
  [op.EMPTY_DICT, (m) => m.push(new Map())],
  [op.DICT, (m) => m.dict(m.popMark())],
  [op.SETITEM, setItem],
  [op.SETITEMS, (m) => m.setItems(m.popMark())],
  [op.EMPTY_SET, (m) => m.push(new Set())],
  [op.ADDITEMS, (m) => m.append(m.popMark())],
  [op.FROZENSET, (m) => m.frozenSet()],
  [op.MEMOIZE, (m) => m.memoize()],
  [op.BINPUT, (m) => m.put(m.source.u8())],
  [op.LONG_BINPUT, (m) => m.put(m.source.u32())],
  [op.BINGET, (m) => m.get(m.source.u8())],
  [op.LONG_BINGET, (m) => m.get(m.source.u32())],
  [op.GLOBAL, (m) => m.global(m.source.line(), m.source.line())],
  [op.STACK_GLOBAL, stackGlobal],
  [op.REDUCE, (m) => m.object("call")],
  [op.NEWOBJ, (m) => m.object("new")],
  [op.NEWOBJ_EX, (m) => m.objectWithKeywords()],
  [op.OBJ, (m) => m.instance()],
  [op.BUILD, (m) => m.build()],
  [op.STOP, (m) => m.stop()],
];
for (const [opcode, action] of table) actions[opcode] = action;

/**
 * Reads a pickle of protocol 2 to 5 as a tree, structurally: no code of it runs, and what Python
 * would import or call stays a {@link PyGlobal} or {@link PyObject}.
 *
 * @param pickle - the bytes; byte strings of the tree are views of them
 * @param buffers - out-of-band buffers that came with it
 * @param keepsFloats - floats that are whole numbers become {@link PyFloat}, not numbers
 * @throws PickleFormatError if the bytes are no such pickle; LimitError beyond `pickleLimits`
 * @example
 * ```ts
 * const node = readPickle(bytes); // e.g. range(10)
 * if (node instanceof PyObject && node.isMadeBy("builtins", "range")) console.log(node.args);
 * ```
 */
export function readPickle(
  pickle: Uint8Array,
  buffers: readonly Uint8Array[] = [],
  keepsFloats = false,
): PickleNode {
  if (pickle.length > pickleLimits.pickleBytes) {
    throw new LimitError("pickleBytes", pickle.length, pickleLimits.pickleBytes);
  }
  const machine = new Machine(pickle, buffers, keepsFloats);
  const { source } = machine;
  while (machine.result === undefined) {
    if (source.isAtEnd) throw new PickleFormatError("unexpected end of data", source.offset);
    const opcode = source.u8();
    const action = actions[opcode];
    if (action === undefined) throw source.error(`opcode 0x${opcode.toString(16)} is not known`);
    action(machine);
  }
  return machine.result;
}

function checkProtocol(machine: Machine): void {
  const { source } = machine;
  machine.protocol = source.u8();
  if (machine.protocol >= 2 && machine.protocol <= 5) return;
  throw source.error(`protocol ${machine.protocol} is not read here`);
}

function pushInteger(machine: Machine, length: number): void {
  machine.push(machine.source.integer(length, pickleLimits.integerBytes));
}

function setItem(machine: Machine): void {
  const value = machine.pop();
  machine.setItems([machine.pop(), value]);
}

function stackGlobal(machine: Machine): void {
  const name = machine.pop();
  machine.global(machine.pop(), name);
}

/** The state of reading one pickle. The "memo" holds the values that later opcodes can refer to by index. */
class Machine {
  readonly source: ByteSource;
  protocol = 5;
  /** The result, set by STOP. */
  result: PickleNode | undefined;
  readonly #stack: PickleNode[] = [];
  /** Heights of the stack at the open marks. */
  readonly #marks: number[] = [];
  readonly #memo: PickleNode[] = [];
  #memoCount = 0;
  #nodeCount = 0;
  readonly #buffers: readonly Uint8Array[];
  #nextBuffer = 0;

  readonly #keepsFloats: boolean;

  constructor(pickle: Uint8Array, buffers: readonly Uint8Array[], keepsFloats: boolean) {
    this.source = new ByteSource(pickle);
    this.#buffers = buffers;
    this.#keepsFloats = keepsFloats;
  }

  float(): PickleNode {
    const value = this.source.f64();
    return this.#keepsFloats && Number.isSafeInteger(value) ? new PyFloat(value) : value;
  }

  push(node: PickleNode): void {
    this.#nodeCount += 1;
    if (this.#nodeCount > pickleLimits.nodes) {
      throw new LimitError("nodes", this.#nodeCount, pickleLimits.nodes);
    }
    this.#stack.push(node);
  }

  pop(): PickleNode {
    const floor = this.#marks.at(-1) ?? 0;
    if (this.#stack.length <= floor) throw this.source.error("an empty stack");
    return this.#stack.pop()!;
  }

  top(): PickleNode {
    const floor = this.#marks.at(-1) ?? 0;
    if (this.#stack.length <= floor) throw this.source.error("an empty stack");
    return this.#stack.at(-1)!;
  }

  mark(): void {
    if (this.#marks.length >= pickleLimits.openMarks) {
      throw new LimitError("openMarks", this.#marks.length + 1, pickleLimits.openMarks);
    }
    this.#marks.push(this.#stack.length);
  }

  popMark(): PickleNode[] {
    const height = this.#marks.pop();
    if (height === undefined) throw this.source.error("no mark");
    return this.#stack.splice(height);
  }

  memoize(): void {
    this.put(this.#memoCount);
  }

  put(index: number): void {
    const node = this.top();
    if (!(index in this.#memo)) this.#memoCount += 1;
    this.#memo[index] = node;
  }

  get(index: number): void {
    const node = this.#memo[index];
    if (node === undefined) throw this.source.error(`there is no memo entry ${index}`);
    this.push(node);
  }

  nextBuffer(): void {
    const buffer = this.#buffers[this.#nextBuffer];
    if (buffer === undefined) throw this.source.error("a missing out-of-band buffer");
    this.#nextBuffer += 1;
    this.push(buffer);
  }

  tuple(length: number): void {
    const items = new Array<PickleNode>(length);
    for (let i = length - 1; i >= 0; i--) items[i] = this.pop();
    this.push(new PyTuple(items));
  }

  pushTuple(items: readonly PickleNode[]): void {
    this.push(new PyTuple(items));
  }

  /** Handles APPENDS and ADDITEMS for lists, sets and their subclasses. */
  append(items: readonly PickleNode[]): void {
    const target = this.top();
    if (Array.isArray(target)) for (const item of items) target.push(item);
    else if (target instanceof Set) for (const item of items) target.add(item);
    else if (target instanceof PyObject) {
      target.items ??= [];
      for (const item of items) target.items.push(item);
    } else throw this.source.error("items added to a value that is not a list");
  }

  setItems(pairs: readonly PickleNode[]): void {
    const target = this.top();
    if (pairs.length % 2 !== 0) throw this.source.error("a key without value");
    if (target instanceof Map) fill(target, pairs);
    else if (target instanceof PyObject) {
      target.entries ??= new Map();
      fill(target.entries, pairs);
    } else throw this.source.error("keys set on a value that is not a dict");
  }

  dict(pairs: readonly PickleNode[]): void {
    this.push(new Map());
    this.setItems(pairs);
  }

  frozenSet(): void {
    this.push(new PyFrozenSet(this.popMark()));
  }

  global(module: PickleNode, name: PickleNode): void {
    if (typeof module !== "string" || typeof name !== "string") {
      throw this.source.error("a name that is not a string");
    }
    const [moduleName, globalName] =
      this.protocol < 3 ? toPython3Name(module, name) : [module, name];
    this.push(new PyGlobal(moduleName, globalName));
  }

  object(creation: "call" | "new"): void {
    const args = this.pop();
    const callable = this.pop();
    if (!(args instanceof PyTuple)) throw this.source.error("arguments that are not a tuple");
    this.push(new PyObject(creation, callable, args.items));
  }

  objectWithKeywords(): void {
    const kwargs = this.pop();
    const args = this.pop();
    const callable = this.pop();
    if (!(kwargs instanceof Map)) throw this.source.error("keyword arguments that are not a dict");
    if (!(args instanceof PyTuple)) throw this.source.error("arguments that are not a tuple");
    this.push(new PyObject("new", callable, args.items, { kwargs }));
  }

  /** OBJ: a class and its arguments after a mark. */
  instance(): void {
    const [callable, ...args] = this.popMark();
    if (callable === undefined) throw this.source.error("a class without name");
    this.push(new PyObject("call", callable, args));
  }

  /**
   * Handles POP. A custom state setter, which cloudpickle uses for functions, is pickled as the call
   * `setter(object, state)` followed by POP. In that case, attaches the state to the object.
   */
  drop(): void {
    const node = this.pop();
    if (!(node instanceof PyObject) || node.made !== "call" || node.args.length !== 2) return;
    const [target, state] = node.args;
    if (target instanceof PyObject && target.state === undefined) target.state = state;
  }

  build(): void {
    const state = this.pop();
    const target = this.top();
    if (!(target instanceof PyObject)) throw this.source.error("state set on a non-object");
    target.state = state;
  }

  stop(): void {
    this.result = this.pop();
    if (this.#stack.length > 0) throw this.source.error("values left on the stack");
  }
}

function fill(map: Map<PickleNode, PickleNode>, pairs: readonly PickleNode[]): void {
  for (let i = 0; i < pairs.length; i += 2) map.set(pairs[i]!, pairs[i + 1]!);
}

class ByteSource {
  offset = 0;
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  readonly #buffer: Buffer;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#buffer = Buffer.from(bytes.buffer as ArrayBuffer, bytes.byteOffset, bytes.byteLength);
  }

  get isAtEnd(): boolean {
    return this.offset >= this.#bytes.length;
  }

  u8(): number {
    return this.#bytes[this.#advance(1)]!;
  }

  u16(): number {
    return this.#view.getUint16(this.#advance(2), true);
  }

  u32(): number {
    return this.#view.getUint32(this.#advance(4), true);
  }

  i32(): number {
    return this.#view.getInt32(this.#advance(4), true);
  }

  /** Reads a 64-bit length, which must not exceed the size of the pickle. */
  length64(): number {
    const length = this.#view.getBigUint64(this.#advance(8), true);
    if (length > BigInt(this.#bytes.length)) throw this.error("a length beyond the end");
    return Number(length);
  }

  /** Reads a float. Unlike pickle's integers, floats are big-endian. */
  f64(): number {
    return this.#view.getFloat64(this.#advance(8), false);
  }

  /** A view of the bytes, not a copy. */
  bytes(length: number): Uint8Array {
    const at = this.#advance(length);
    return this.#bytes.subarray(at, at + length);
  }

  text(length: number): string {
    const at = this.#advance(length);
    const text = this.#buffer.toString("utf8", at, at + length);
    // U+FFFD may be genuine, or may stand for a lone surrogate or invalid bytes.
    return text.includes("\ufffd") ? this.#decodeWithSurrogates(at, at + length) : text;
  }

  /** Reads a line and consumes its newline. */
  line(): string {
    const end = this.#bytes.indexOf(0x0a, this.offset);
    if (end < 0) throw this.error("an unterminated line");
    const text = this.text(end - this.offset);
    this.offset = end + 1;
    return text;
  }

  /** A whole number of any size, two's complement. */
  integer(length: number, maxBytes: number): number | bigint {
    if (length > maxBytes) throw new LimitError("integerBytes", length, maxBytes);
    const at = this.#advance(length);
    if (length === 0) return 0;
    if (length <= 6) return this.#buffer.readIntLE(at, length);
    const digits = Buffer.from(this.#bytes.subarray(at, at + length)).reverse();
    const value = BigInt.asIntN(length * 8, BigInt(`0x${digits.toString("hex")}`));
    const number = Number(value);
    return Number.isSafeInteger(number) ? number : value;
  }

  error(message: string): PickleFormatError {
    return new PickleFormatError(message, this.offset);
  }

  #advance(length: number): number {
    const at = this.offset;
    if (length > this.#bytes.length - at) throw this.error("unexpected end of data");
    this.offset = at + length;
    return at;
  }

  /** Decodes text with lone surrogates, which Python writes as three bytes although UTF-8 forbids them. */
  #decodeWithSurrogates(from: number, to: number): string {
    const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
    let text = "";
    let start = from;
    for (let at = from; at + 2 < to; at++) {
      if (this.#bytes[at] !== 0xed || this.#bytes[at + 1]! < 0xa0) continue;
      const surrogate =
        0xd000 | ((this.#bytes[at + 1]! & 0x3f) << 6) | (this.#bytes[at + 2]! & 0x3f);
      text += this.#strictText(decoder, start, at) + String.fromCharCode(surrogate);
      start = at + 3;
      at += 2;
    }
    return text + this.#strictText(decoder, start, to);
  }

  #strictText(decoder: InstanceType<typeof TextDecoder>, from: number, to: number): string {
    try {
      return decoder.decode(this.#bytes.slice(from, to));
    } catch {
      throw this.error("text that is not UTF-8");
    }
  }
}
