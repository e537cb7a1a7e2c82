// Defines the serialized form of a value, called a document. It is plain msgpack, in one of two shapes:
//
// - `[0, value]` holds data that msgpack represents exactly.
// - `[1, root, table, functions, segments]` holds anything else; see `GraphDocument`. A value that msgpack
//   lacks is written as a special node, `[mark, tag, ...fields]`.
//
// The comment on each tag lists its fields. A "bag" is an object's encoded own properties, and a "segment"
// is a range of buffer bytes.
import { createHash } from "node:crypto";
import { createRequire } from "node:module";
import { isAcmeError } from "@acme/protocol";
import { Packr } from "msgpackr/pack";
import { clearSource } from "msgpackr/unpack";
import { serializeLimits } from "../limits.js";
import { FunctionShipError } from "../ship-error.js";
import { withFastLayout } from "./fast-layout.js";

/** First element of every special node; ordinary arrays that start with it are escaped. */
export const mark = "\u0000";

/** The two shapes of a document. */
const shape = { plain: 0, graph: 1 } as const;

/** Tags of special nodes; the numbers are on the wire, never reuse one. */
export const tag = {
  /** [index]: an entry of the table, for shared, cyclic or deep parts and for functions. */
  ref: 0,
  /** [...items]: an ordinary array whose first item looks like the mark. */
  array: 1,
  /** [length, index, value, ...] */
  sparse: 2,
  /** [whether it has no prototype, bag]: an object with unusual keys or no prototype. */
  object: 3,
  negativeZero: 5,
  /** [hexadecimal text] */
  bigint: 6,
  /** [UTF-16 little-endian bytes]: a string that is not well-formed Unicode. */
  text: 7,
  /** [key]: Symbol.for(key) */
  symbol: 8,
  /** [milliseconds] */
  date: 9,
  /** [source, flags, lastIndex] */
  regexp: 10,
  /** [key, value, ...] */
  map: 11,
  /** [...values] */
  set: 12,
  /** [type name, segment, offset, length] */
  view: 13,
  /** [segment, offset, length] */
  arrayBuffer: 14,
  /** [constructor name, bag] */
  error: 15,
  /** [primitive node] */
  boxed: 16,
  /** [href] */
  url: 17,
  /** [query text] */
  searchParams: 18,
  /** [base node, class or prototype node or null, bag]: a built-in with a subclass or own properties. */
  extended: 19,
  /** [class or prototype node, bag] */
  instance: 20,
  /** [key]: a value that lives elsewhere, such as a future. */
  remote: 21,
  /** [n]: the n-th per-task value of a call template. */
  item: 22,
  /** [path]: reached from the global object. */
  global: 23,
  /** [module, path] */
  builtin: 24,
  /** [record]: an export of an importable module. */
  moduleRef: 25,
  /** [record]: source text and captured values. */
  source: 26,
  /** [target, this, ...arguments] */
  bound: 27,
  /** [key, factory node] */
  perWorker: 28,
  /** [function node]: a constant that is recreated by calling its initialiser. */
  recreate: 29,
  /** [decoder node, data node]: see registerClass. */
  custom: 30,
  /** [[url, SHA-256] of files, packages with versions]: the imports of a document's functions. */
  modules: 31,
  /** [class node, arguments]: a built-in object that is recreated by its constructor. */
  constructed: 32,
  /** [class name, data]: see temporal.ts. */
  temporal: 33,
  /** [list of function nodes]: what must run before the document's function; see set-up/find-set-up.ts. */
  setUp: 34,
} as const;

/** A node of a document: any plain msgpack value. */
export type DocumentNode = unknown;

/** An array or object that holds nodes. */
export type Container = Record<string | number, unknown>;

/** How a CommonJS module becomes a namespace; compilers disagree. */
export type Interop = "none" | "esbuild" | "esbuildNode" | "star" | "default";

/** How the receiver obtains one imported name. */
export interface ImportRecord {
  /** The name inside the function. */
  readonly local: string;
  readonly kind: "import" | "require";
  /** A file: URL, a node: module, or a bare name resolved from the original module. */
  readonly specifier: string;
  /** Property path into the module; empty for the module itself. */
  readonly path: readonly string[];
  readonly interop: Interop;
}

/**
 * Identifiers used in rewritten source. `meta` replaces `import.meta`, and has the same length on purpose.
 * `parent` replaces a class's `extends` expression. `held` is the property of a shared variable's holder.
 */
export const shippedNames = {
  meta: "acme__$meta",
  parent: "acme__parent",
  held: "now",
  /** The first parameter of the generated setter. It marks the setter's assignments as not being user code. */
  setter: "acme$name",
} as const;

/** The data needed to rebuild a function from source. These fields are part of the wire format. */
export interface SourceRecord {
  readonly name: string;
  readonly before: string;
  readonly text: string;
  readonly after: string;
  /** file: URL of the original module, or what V8 called the script. */
  readonly url: string;
  /** The zero-based position of the function in the original file. */
  readonly line: number;
  readonly column: number;
  /** Whether the sender has already translated the position through a source map. */
  readonly mapped: boolean;
  readonly strict: boolean;
  readonly isClass: boolean;
  /** True when the function itself reads `this`, which a task does not have. */
  readonly usesThis: boolean;
  readonly usesMeta: boolean;
  readonly imports: readonly ImportRecord[];
  /** Names the loader provides, such as `require` or `__filename`. */
  readonly provided: readonly string[];
  /** Free names a class needs while it is evaluated. */
  readonly eager: readonly string[];
  /** Whether the source calls import(), so that module loaders must be set up before it runs. */
  readonly importsLater: boolean;
  /** Identity of a class across documents; null for functions. */
  readonly classId: string | null;
}

/** A reference to a module's export. */
export interface ReferenceRecord {
  readonly name: string;
  readonly url: string;
  readonly path: readonly string[];
  readonly format: "esm" | "cjs";
  readonly sha256: string | null;
}

/** The parent of a function's prototype: either the prototype of the function `base`, or the object `parent`. */
export interface Inheritance {
  readonly base?: { readonly prototype: object };
  /** Whether the function also inherits static members from `base`, as classes do. */
  readonly statics?: boolean;
  readonly parent?: object | null;
}

// The encoder has already replaced everything but plain msgpack types, so msgpackr's costly reference
// tracking is off. This codec omits the native addon, which costs 18 ms and 7 MB per thread.
const codecOptions: ConstructorParameters<typeof Packr>[0] = {
  useRecords: false,
  mapsAsObjects: true,
  variableMapSize: true,
  moreTypes: false,
  useToJSON: false,
  writeFunction: () => {
    throw new Error("a function reached the msgpack coder past the walk that replaces functions");
  },
};
const valueCodec = new Packr(codecOptions);

/** A document of special nodes, unpacked but not yet decoded. */
export interface GraphDocument {
  root: unknown;
  /** Shared, cyclic and deep nodes, and every function. */
  table: unknown[];
  /** Indices into the table of the entries that are functions or classes. */
  functions: readonly number[];
  /** Inline bytes, or the number of the frame that holds them. */
  segments: readonly (Uint8Array | number)[];
}

type ValueDocument = { plain: true; value: unknown } | ({ plain: false } & GraphDocument);

/** Packs data that msgpack represents exactly. */
export function packPlain(value: unknown): Uint8Array {
  return valueCodec.pack([shape.plain, value]);
}

export function packGraph(graph: GraphDocument): Uint8Array {
  return valueCodec.pack([shape.graph, graph.root, graph.table, graph.functions, graph.segments]);
}

export function unpackDocument(frame: Uint8Array | undefined): ValueDocument {
  if (frame === undefined) throw badDocument("it has no frames");
  const parts = withFastLayout(unpack(frame, "its first frame"), frame.length);
  if (Array.isArray(parts)) {
    if (parts[0] === shape.plain && parts.length === 2) return { plain: true, value: parts[1] };
    if (parts[0] === shape.graph && parts.length === 5) {
      const [, root, table, functions, segments] = parts;
      if (areLists(table, functions, segments)) {
        return { plain: false, root, table, functions, segments };
      }
    }
  }
  throw badDocument("its first frame has an unknown shape");
}

const areLists = (...lists: unknown[]): boolean => lists.every((list) => Array.isArray(list));

function unpack(frame: Uint8Array, partName: string): unknown {
  const reader = readerFor(frame);
  try {
    return reader.codec.unpack(copyIfShared(frame));
  } catch (cause) {
    // Release the input and the partly decoded value.
    reader.clearSource();
    throw badDocument(`${partName} is not msgpack`, cause);
  }
}

interface Reader {
  readonly codec: Packr;
  readonly clearSource: () => void;
}

const plainReader: Reader = { codec: valueCodec, clearSource };
let nativeReader: Reader | undefined;
const byteOrderMark = Buffer.from("\ufeff");

/** Selects a decoder. The native decoder is three times faster on text, and preserves a leading byte order mark. */
function readerFor(frame: Uint8Array): Reader {
  const { length } = frame;
  const isPlain =
    length <= 64 ||
    (length < serializeLimits.nativeReaderBytes &&
      Buffer.prototype.indexOf.call(frame, byteOrderMark) < 0);
  if (isPlain) return plainReader;
  nativeReader ??= loadNativeReader();
  return nativeReader;
}

function loadNativeReader(): Reader {
  const msgpackr = createRequire(import.meta.url)("msgpackr") as typeof import("msgpackr");
  return { codec: new msgpackr.Packr(codecOptions), clearSource: msgpackr.clearSource };
}

/** Packs the small header of a call template. */
export function packHeader(header: readonly unknown[]): Uint8Array {
  return valueCodec.pack(header);
}

export function unpackHeader(frame: Uint8Array): unknown {
  return unpack(frame, "its header");
}

export function badDocument(reason: string, cause?: unknown): FunctionShipError {
  return new FunctionShipError("BAD_DOCUMENT", {
    what: `the received value cannot be read: ${reason}`,
    hint: "check that both ends run the same version of @acme/serialize",
    cause,
  });
}

/** Converts any error caused by a malformed document to BAD_DOCUMENT. */
export function asBadDocument(error: unknown): unknown {
  if (isAcmeError(error) || !(error instanceof Error)) return error;
  return badDocument(`${error.name}: ${error.message}`, error);
}

// Text decoders refuse shared memory, and another thread may write to it while we read.
function copyIfShared(frame: Uint8Array): Uint8Array {
  return frame.buffer instanceof SharedArrayBuffer ? Buffer.from(frame) : frame;
}

/**
 * Returns the SHA-256 of the frames in hexadecimal. Frame lengths are included, so that splitting the same
 * bytes differently changes the hash.
 */
export function hashFrames(frames: readonly Uint8Array[], seed: Uint8Array | string = ""): string {
  const hash = createHash("sha256").update(seed);
  for (const frame of frames) hash.update(`${frame.byteLength}:`).update(frame);
  return hash.digest("hex");
}
