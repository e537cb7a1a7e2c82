// The syntax tree of a pickle. Nothing is executed: imports and calls are represented as nodes. The code in
// `values/` converts these nodes to JavaScript values.

/**
 * One value of a pickle. `null` stands for None, numbers and bigints for ints and floats, and Uint8Array
 * for `bytes` and `bytearray`. Arrays, Maps and Sets stand for lists, dicts and sets. A Map may have
 * distinct keys that Python would consider equal, such as two tuples with the same items.
 */
export type PickleNode =
  | null
  | boolean
  | number
  | bigint
  | string
  | Uint8Array
  | PickleNode[]
  | Map<PickleNode, PickleNode>
  | Set<PickleNode>
  | PyFloat
  | PyTuple
  | PyFrozenSet
  | PyGlobal
  | PyObject
  | PyBuffer;

/** A float with an integer value, such as `1.0`. The reader creates these only with `keepsFloats`. */
export class PyFloat {
  readonly value: number;

  constructor(value: number) {
    this.value = value;
  }
}

/** A tuple. */
export class PyTuple {
  readonly items: readonly PickleNode[];

  constructor(items: readonly PickleNode[]) {
    this.items = items;
  }

  /** A tuple of these items. */
  static of(...items: readonly PickleNode[]): PyTuple {
    return new PyTuple(items);
  }
}

/** A frozenset. */
export class PyFrozenSet {
  readonly items: readonly PickleNode[];

  constructor(items: readonly PickleNode[]) {
    this.items = items;
  }
}

/** Something that Python finds by importing a module: a class, a function, a builtin. */
export class PyGlobal {
  readonly module: string;
  /** Name inside the module; dots lead into classes. */
  readonly name: string;

  constructor(module: string, name: string) {
    this.module = module;
    this.name = name;
  }

  /** Whether this is `module.name`. */
  is(module: string, name: string): boolean {
    return this.name === name && this.module === module;
  }
}

/** The optional parts of a {@link PyObject}. */
export interface PyObjectParts {
  readonly kwargs?: ReadonlyMap<PickleNode, PickleNode> | null | undefined;
  readonly state?: PickleNode | undefined;
}

/**
 * An object that Python creates by a call, or by `cls.__new__` and a state: for example an instance, a
 * function or an exception.
 */
export class PyObject {
  /** `"call"`: `callable(*args)`; `"new"`: `callable.__new__(callable, *args, **kwargs)`. */
  readonly made: "call" | "new";
  /** Nearly always a {@link PyGlobal}. */
  readonly callable: PickleNode;
  readonly args: readonly PickleNode[];
  readonly kwargs: ReadonlyMap<PickleNode, PickleNode> | null;
  /** The argument of `__setstate__`, if any. */
  state: PickleNode | undefined;
  /** The items, if the object is a subclass of list or set. */
  items: PickleNode[] | null = null;
  /** The entries, if the object is a subclass of dict. */
  entries: Map<PickleNode, PickleNode> | null = null;

  constructor(
    creation: "call" | "new",
    callable: PickleNode,
    args: readonly PickleNode[],
    parts: PyObjectParts = {},
  ) {
    this.made = creation;
    this.callable = callable;
    this.args = args;
    this.kwargs = parts.kwargs ?? null;
    this.state = parts.state;
  }

  /** The callable if it is a global, and otherwise undefined. */
  get maker(): PyGlobal | undefined {
    return this.callable instanceof PyGlobal ? this.callable : undefined;
  }

  /** Whether the callable is `module.name`. */
  isMadeBy(module: string, name: string): boolean {
    return this.callable instanceof PyGlobal && this.callable.is(module, name);
  }
}

/** A buffer to write out of band, if the options allow it. It is read back as a Uint8Array. */
export class PyBuffer {
  readonly bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }
}

/** Creates a node for `module.name`. */
export function pyGlobal(module: string, name: string): PyGlobal {
  return new PyGlobal(module, name);
}

/**
 * Creates a node for the call `module.name(*args)`.
 *
 * @example
 * ```ts
 * writePickle(pyCall("builtins", "range", 10)); // arrives as range(10)
 * ```
 */
export function pyCall(module: string, name: string, ...args: readonly PickleNode[]): PyObject {
  return new PyObject("call", new PyGlobal(module, name), args);
}
