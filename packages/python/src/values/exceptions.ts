// Converts exceptions between Python and JavaScript.
//
// From Python, in the first half: `readException` turns a pickled exception, including tblib's tracebacks, into a
// `PythonException` without executing it.
//
// To Python, in the second half: `jsException` pickles what JavaScript has thrown, `pythonException` an error of
// the scheduler, and `pickledException` an exception of any named class.
import { encodeBytes, type PayloadHeader, RemoteError, type Serialized } from "@acme/protocol";
import {
  type PickleNode,
  PyFloat,
  PyGlobal,
  PyObject,
  PyTuple,
  pyCall,
  pyGlobal,
} from "../pickle/nodes.js";
import { writePickle } from "../pickle/write-pickle.js";

/** The end of a call's printed output, and the part of its beginning to display. */
interface CallOutput {
  readonly tail: string;
  readonly shown: string;
}

/** What is known of an exception. */
export interface ExceptionDetails {
  /** Module of its class, such as `"builtins"`; empty if it is not known. */
  readonly module: string;
  /** Name of its class. */
  readonly name: string;
  readonly args: readonly unknown[];
  /** `str(exception)`. By default it is derived from `args`. */
  readonly message?: string | undefined;
  /** Lines of the traceback without heading; empty if there is none. */
  readonly traceback: string;
  readonly notes: readonly string[];
  /** All that Python prints for the exception, including its causes. Known only for the calls of a map. */
  readonly printed?: string | undefined;
  /** How many arguments the failed call passed by position, if that is known. */
  readonly positionalCount?: number | null | undefined;
  /** The exception's pickle, or the path of a large one, in base64. Only for Python's pools and joblib. */
  readonly pickle?: string | null | undefined;
  /** The failed call's printed output, if the call belongs to a map. */
  readonly output?: CallOutput | undefined;
  readonly cause?: unknown;
}

/**
 * Thrown when a Python function raises an exception. `name` is its class, and `stack` has its traceback. In a map,
 * `stack` is what Python prints, with causes, notes and the members of an exception group.
 */
export class PythonException extends RemoteError {
  /** Module and name of the class, such as `"builtins.ValueError"`. */
  readonly pythonType: string;
  /** The exception's arguments, as far as they convert to JavaScript. */
  readonly args: readonly unknown[];
  /** The traceback as Python prints it; from Dask's workers without the lines of source. */
  readonly traceback: string;
  /** @internal How many arguments the failed call passed by position, if that is known. */
  declare readonly positionalCount?: number;
  /** @internal The exception's pickle in base64, which is passed on to Python unread. */
  declare readonly pickle?: string;

  readonly #details: ExceptionDetails;

  constructor(details: ExceptionDetails) {
    const message = details.message ?? formatMessage(details);
    super(message, details.cause === undefined ? undefined : { cause: details.cause });
    this.pythonType = details.module === "" ? details.name : `${details.module}.${details.name}`;
    this.args = details.args;
    this.#details = details;
    const lines = details.traceback.split("\n").filter((line) => !/^ *File "<_acme_/.test(line));
    const traceback = lines.join("\n");
    this.traceback = traceback === "" ? "" : `Traceback (most recent call last):\n${traceback}`;
    Object.defineProperty(this, "name", {
      value: details.name,
      configurable: true,
      writable: true,
    });
    if (typeof details.positionalCount === "number") this.positionalCount = details.positionalCount;
    if (details.pickle) this.pickle = details.pickle;
    this.stack = details.printed || [this.summary, this.traceback].filter(Boolean).join("\n");
  }

  /** @internal The name, message and notes. */
  get summary(): string {
    return [`${this.name}: ${this.message}`, ...this.#details.notes].filter(Boolean).join("\n");
  }

  /** @internal The failed call's printed output, if the call belongs to a map. */
  get output(): CallOutput | undefined {
    return this.#details.output;
  }

  /** Returns a copy of the exception with the given, more complete traceback. */
  withTraceback(traceback: string): PythonException {
    return new PythonException({ ...this.#details, traceback });
  }
}

/** Approximates Python's `str(exception)`. */
function formatMessage({ name, args }: ExceptionDetails): string {
  const [firstArg, locationText] = args;
  if (syntaxErrors.has(name) && Array.isArray(locationText)) {
    const line = typeof locationText[3] === "string" ? `: ${locationText[3].trim()}` : "";
    return `${pythonStr(firstArg)} (${locationText[0]}, line ${locationText[1]})${line}`;
  }
  if (args.length === 1) return name === "KeyError" ? pythonRepr(args[0]) : pythonStr(args[0]);
  const [errno, reason, file] = args;
  const hasErrnoArgs = typeof errno === "number" && typeof reason === "string" && args.length <= 5;
  if (hasErrnoArgs && osErrors.has(name)) {
    const location = file === undefined || file === null ? "" : `: ${pythonRepr(file)}`;
    return `[Errno ${errno}] ${reason}${location}`;
  }
  return args.length === 0 ? "" : `(${args.map(pythonRepr).join(", ")})`;
}

/** The exceptions that carry a source location. */
const syntaxErrors = new Set(["SyntaxError", "IndentationError", "TabError"]);

/** The exceptions that Python prints with errno, reason and file name. */
const osErrors = new Set([
  ...["OSError", "FileNotFoundError", "FileExistsError", "PermissionError", "IsADirectoryError"],
  ...["NotADirectoryError", "BlockingIOError", "ChildProcessError", "ConnectionError"],
  ...["BrokenPipeError", "ConnectionAbortedError", "ConnectionRefusedError", "InterruptedError"],
  ...["ConnectionResetError", "ProcessLookupError", "TimeoutError"],
]);

function pythonStr(value: unknown): string {
  return typeof value === "string" ? value : pythonRepr(value);
}

/** Approximates Python's `repr()` for plain values. */
function pythonRepr(value: unknown): string {
  if (value === null || value === undefined) return "None";
  if (typeof value === "string") return value.includes("'") ? JSON.stringify(value) : `'${value}'`;
  if (typeof value === "boolean") return value ? "True" : "False";
  if (Array.isArray(value)) return `[${value.map(pythonRepr).join(", ")}]`;
  if (value instanceof Error) return `${value.name}(${JSON.stringify(value.message)})`;
  if (typeof value !== "object") return String(value);
  return describe(value);
}

function describe(value: object): string {
  const typeName: unknown = Reflect.get(value, "typeName");
  if (typeof typeName === "string") return `<${typeName}>`;
  if (Object.getPrototypeOf(value) !== Object.prototype) return `<${value.constructor?.name}>`;
  const entries = Object.entries(value).map(
    ([key, each]) => `${pythonRepr(key)}: ${pythonRepr(each)}`,
  );
  return `{${entries.join(", ")}}`;
}

/** Turns a node into a value. */
type ReadNode = (node: PickleNode) => unknown;

/** Lines of a traceback that are kept. */
const frameLimit = 200;
const causeLimit = 20;

/** Whether a node looks like a pickled exception. */
export function isException(node: PyObject): boolean {
  const { maker } = node;
  if (maker === undefined) return false;
  if (maker.module === "tblib.pickling_support") return maker.name.startsWith("unpickle_exception");
  const isBuiltin = maker.module === "builtins" || maker.module.endsWith("exceptions");
  const exceptionSuffix = /(?:Error|Exception|Warning|Exit|Interrupt|Iteration|Group)$/;
  return isBuiltin && exceptionSuffix.test(maker.name);
}

/** @param depth - the position in the chain of causes */
export function readException(node: PyObject, read: ReadNode, depth = 0): PythonException {
  const parts = exceptionParts(node);
  const [module, name] = className(parts.cls);
  const cause =
    parts.cause instanceof PyObject && depth < causeLimit
      ? readException(parts.cause, read, depth + 1)
      : undefined;
  const notes = sequenceItems(parts.notes).filter((note) => typeof note === "string");
  const output = notes.find((note) => note.startsWith(outputNotePrefix));
  return new PythonException({
    module,
    name,
    args: sequenceItems(parts.args).map(read),
    traceback: tracebackText(parts.traceback),
    notes: notes.filter((note) => note !== output),
    ...(output === undefined ? {} : parseOutputNote(output)),
    ...(cause === undefined ? {} : { cause }),
  });
}

/** The prefix of the exception note in which calls.py attaches a call's output and its printed exception. */
const outputNotePrefix = "acme output: ";

function parseOutputNote(note: string): Pick<ExceptionDetails, "output" | "printed"> {
  try {
    const [tail, shown, printed = ""] = JSON.parse(note.slice(outputNotePrefix.length));
    return { output: { tail: String(tail), shown: String(shown) }, printed: String(printed) };
  } catch {
    // The note has the prefix but was not written by acme.
    return {};
  }
}

/** Extracts an exception's parts from tblib's format, or from a plain constructor call. */
function exceptionParts(
  node: PyObject,
): Partial<Record<"cls" | "args" | "cause" | "traceback" | "notes", PickleNode | undefined>> {
  const { maker } = node;
  if (maker?.module !== "tblib.pickling_support") {
    return { cls: node.callable, args: new PyTuple(node.args) };
  }
  const [cls, argsOrAttributes, cause, traceback, context, , notes] = node.args;
  const hasAttributes =
    maker.name === "unpickle_exception_with_attrs" && argsOrAttributes instanceof Map;
  const args = hasAttributes ? argsOrAttributes.get("args") : argsOrAttributes;
  return { cls, args, cause: cause ?? context, traceback, notes };
}

/** Returns the name of a class that was pickled by reference, or by value with cloudpickle. */
function className(cls: PickleNode | undefined): [module: string, name: string] {
  if (cls instanceof PyGlobal) return [cls.module, cls.name];
  if (!(cls instanceof PyObject)) return ["", "Exception"];
  const [, name, , rest] = cls.args;
  const module = rest instanceof Map ? rest.get("__module__") : undefined;
  return [typeof module === "string" ? module : "", typeof name === "string" ? name : "Exception"];
}

/** Formats a pickled traceback without source lines. Returns "" if there is none. */
export function tracebackText(node: PickleNode | undefined): string {
  const lines: string[] = [];
  let next = node;
  while (next instanceof PyObject && lines.length < frameLimit) {
    const [frame, line, nextNode] = tracebackParts(next);
    const code = field(frame, "f_code");
    const file = String(field(code, "co_filename") ?? "?");
    lines.push(`  File "${file}", line ${line}, in ${String(field(code, "co_name") ?? "?")}`);
    next = nextNode;
  }
  return lines.join("\n");
}

function tracebackParts(node: PyObject): (PickleNode | undefined)[] {
  if (node.made === "call") return [node.args[0], node.args[1], node.args[2]];
  return [field(node, "tb_frame"), field(node, "tb_lineno"), field(node, "tb_next")];
}

function field(node: PickleNode | undefined, name: string): PickleNode | undefined {
  const state = node instanceof PyObject ? node.state : undefined;
  return state instanceof Map ? state.get(name) : undefined;
}

function sequenceItems(node: PickleNode | undefined): readonly PickleNode[] {
  if (node instanceof PyTuple) return node.items;
  return Array.isArray(node) ? node : [];
}

/** Longer texts are cut, as dask does it with exceptions. */
const textMax = 10_000;

/**
 * A `RuntimeError` for Python, as `task-erred` carries exceptions. It has the attributes `js_name`,
 * `js_message` and `js_stack`; Python 3.11 and later print the stack below the traceback.
 *
 * @param thrown - anything that was thrown
 * @example
 * ```ts
 * jsException(new RangeError("too far")); // raised as RuntimeError("RangeError: too far")
 * ```
 */
export function jsException(thrown: unknown): Serialized {
  return encodeBytes(pickledJsError(extractErrorTexts(thrown)));
}

/** The parts of a thrown value, as strings. */
interface JsErrorTexts {
  readonly name: string;
  readonly message: string;
  readonly stack: string;
}

/** The pickle of {@link jsException}. */
function pickledJsError({ name, message, stack }: JsErrorTexts): Uint8Array {
  const text = name === "Error" || name === "" ? message : `${name}: ${message}`;
  const exception = new PyObject("call", pyGlobal("builtins", "RuntimeError"), [truncate(text)]);
  const state = new Map<PickleNode, PickleNode>([
    ["js_name", name],
    ["js_message", truncate(message)],
    ["js_stack", truncate(stack)],
  ]);
  if (stack !== "") state.set("__notes__", [`JavaScript stack:\n${truncate(stack)}`]);
  exception.state = state;
  return writePickle(exception).bytes;
}

/** Extracts the strings from a thrown value. Never throws, even if a getter does. */
function extractErrorTexts(thrown: unknown): JsErrorTexts {
  try {
    if (!(thrown instanceof Error)) return { name: "", message: String(thrown), stack: "" };
    const { name, message, stack } = thrown;
    return { name: String(name), message: String(message), stack: String(stack ?? "") };
  } catch {
    return {
      name: "",
      message: "a task threw a value that cannot be converted to a string",
      stack: "",
    };
  }
}

const truncate = (text: string): string =>
  text.length <= textMax ? text : `${text.slice(0, textMax)} …`;

/**
 * The pickle of an exception, which Python makes by calling its class.
 *
 * @param module - where the class is, such as `"builtins"`
 * @param name - its name, such as `"RuntimeError"`
 * @param args - what the class is called with
 * @example
 * ```ts
 * pickledException("builtins", "RuntimeError", ["no worker is left"]);
 * ```
 */
export function pickledException(
  module: string,
  name: string,
  args: readonly PickleNode[],
): Uint8Array {
  return writePickle(pyCall(module, name, ...args)).bytes;
}

/** Like {@link pickledException}, but wrapped as the payload of `task-erred` or an error reply. */
export function exceptionPayload(
  module: string,
  name: string,
  args: readonly PickleNode[],
): Serialized {
  return encodeBytes(pickledException(module, name, args));
}

/**
 * Pickles one of the scheduler's own errors as the matching Dask exception.
 *
 * @param fields - `code`, `message` and any details of the error
 * @example
 * ```ts
 * const pickle = pythonException(new Map([["message", "No Python worker is connected."]]));
 * ```
 */
export function pythonException(fields: PayloadHeader): Uint8Array {
  const message = String(fields.get("message") ?? "the scheduler gave no reason");
  switch (fields.get("code")) {
    case "KILLED_WORKER":
      return pickledException("distributed.scheduler", "KilledWorker", [
        keyNode(fields.get("wire")),
        workerStateNode(String(fields.get("worker"))),
        Number(fields.get("deaths") ?? 1) - 1,
      ]);
    case "NO_VALID_WORKER":
      return pickledNoWorkerError(fields);
    case "P2P_CONSISTENCY":
      return pickledException("distributed.shuffle._exceptions", "P2PConsistencyError", [message]);
    case "ACTOR_LOST":
      return pickledException("builtins", "RuntimeError", ["Worker holding Actor was lost"]);
    case "JS_ERROR":
      return pickledJsError(parseErrorTexts(message, String(fields.get("stack") ?? "")));
    default:
      return pickledException("builtins", "RuntimeError", [message]);
  }
}

/** Parses an error of the form `Name: message`. */
function parseErrorTexts(printed: string, stack: string): JsErrorTexts {
  const [, name = "", message = printed] = /^([\w$]+): (.*)$/s.exec(printed) ?? [];
  return { name, message, stack };
}

/** Returns Dask's NoValidWorkerError for a task with restrictions, and otherwise its NoWorkerError. */
function pickledNoWorkerError(fields: PayloadHeader): Uint8Array {
  const key = keyNode(fields.get("wire"));
  const timeout = new PyFloat(Number(fields.get("timeout")));
  const workers = (fields.get("workers") ?? []) as string[];
  const resources = (fields.get("resources") ?? new Map()) as Map<string, number>;
  if (workers.length === 0 && resources.size === 0) {
    return pickledException("distributed.scheduler", "NoWorkerError", [key, timeout]);
  }
  const restrictions = [new Set<string>(), new Set(workers), resources];
  return pickledException("distributed.scheduler", "NoValidWorkerError", [
    key,
    ...restrictions,
    timeout,
  ]);
}

/** Converts a wire key to Python's form, in which arrays are tuples. */
function keyNode(wire: unknown): PickleNode {
  return Array.isArray(wire) ? new PyTuple(wire.map(keyNode)) : (wire as PickleNode);
}

/** Builds a Dask `WorkerState` for the worker that died last. Only its address is real. */
function workerStateNode(address: string): PyObject {
  const kind = pyGlobal("distributed.scheduler", "WorkerState");
  const status = new PyObject("call", pyGlobal("distributed.core", "Status"), ["closed"]);
  const keywords: [string, PickleNode][] = [
    ["address", address],
    ["name", address],
    ["server_id", address],
    ["status", status],
    ["pid", 0],
    ["memory_limit", 0],
    ["local_directory", ""],
    ["nanny", null],
  ];
  // The constructor is keyword-only, and a pickle can pass keywords only through `functools.partial`.
  const state = PyTuple.of(kind, PyTuple.of(), new Map<PickleNode, PickleNode>(keywords), null);
  const partial = new PyObject("call", pyGlobal("functools", "partial"), [kind], { state });
  return new PyObject("call", partial, []);
}
