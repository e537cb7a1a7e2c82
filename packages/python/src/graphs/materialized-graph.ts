// materialize.py expands a pickled Dask graph into tasks, and returns them in one or more answers.
// `MaterializedReader` validates these answers and assembles the graph. The graph has columns with an entry per
// task, and "slabs": blocks of run specs (the tasks' functions and arguments), which stay pickled.
import {
  decodeMessage,
  isAcmeError,
  type MaterializedGraph,
  Pickled,
  patchBytes,
  type SpecSlab,
  taskKey,
  type WireKey,
} from "@acme/protocol";
import { PythonError } from "../errors.js";
import { splitPieces } from "../processes/python-child.js";

/** The exception that Python raised while materializing, as text and pickled for the client. */
export interface PythonGraphFailure {
  readonly error: string;
  readonly exception: Uint8Array;
  readonly traceback: Uint8Array | null;
  /** True if unpickling or an import failed, so that a process with other modules may succeed. */
  readonly lacksCode: boolean;
}

type Document = ReadonlyMap<string, unknown>;

/** Python needed buffers that were left out. The request must be repeated with all buffers. */
export interface MissingBuffers {
  readonly lacks: true;
}

type ParsedReply =
  MaterializedGraph | PythonGraphFailure | MissingBuffers | { readonly token: number };

/** Collects the answers about one graph. */
export class MaterializedReader {
  #columns: Omit<MaterializedGraph, "slabs"> | undefined;
  #token = 0;
  #taskCount = 0;
  readonly #slabs: SpecSlab[] = [];
  readonly #buffers: Uint8Array[] = [];
  readonly #sentFrames: readonly Uint8Array[];

  /** @param sent - the frames of the pickled graph, to which answers may refer */
  constructor(sent: readonly Uint8Array[] = []) {
    this.#sentFrames = sent;
  }

  /**
   * Processes one answer.
   *
   * @returns the complete graph, a failure, a request for the omitted buffers, or a token for fetching more
   * @throws PythonError if the answer is malformed, or Python no longer has the graph
   */
  take(answer: Uint8Array): ParsedReply {
    try {
      return this.#parseReply(splitPieces(answer));
    } catch (cause) {
      if (cause instanceof PythonError || !isAcmeError(cause)) throw cause;
      throw malformedError(cause.message, cause);
    }
  }

  #parseReply(pieces: Uint8Array[]): ParsedReply {
    const firstDocument = decodeDocument(pieces[0]);
    if (firstDocument.has("lacks")) return { lacks: true };
    if (firstDocument.has("error")) return readFailure(firstDocument);
    if (firstDocument.has("gone")) throw malformedError("it has forgotten the graph");
    if (this.#columns === undefined) {
      this.#columns = readColumns(firstDocument);
      this.#token = Number(firstDocument.get("token"));
      pieces.shift();
    }
    const header = decodeDocument(pieces[0]);
    this.#addSlab(header, pieces.slice(1));
    if (header.get("done") !== true) return { token: this.#token };
    const { keys } = this.#columns;
    if (this.#taskCount !== keys.length) throw malformedError("it has more keys than run specs");
    return { ...this.#columns, slabs: this.#slabs };
  }

  #addSlab(header: Document, [offsetBytes, bytes, ...newBuffers]: Uint8Array[]): void {
    if (offsetBytes === undefined || bytes === undefined)
      throw malformedError("a slab lacks pieces");
    const offsets = toUint32Array(offsetBytes);
    const count = offsets.length - 1;
    for (let i = 0; i < count; i++) {
      if ((offsets[i + 1] as number) < (offsets[i] as number))
        throw malformedError("offsets decrease");
    }
    if (count < 0 || (offsets[count] as number) > bytes.byteLength) {
      throw malformedError("a slab is shorter than its offsets say");
    }
    // Copy the buffers, so that a long-lived task does not keep the whole answer in memory.
    this.#buffers.push(...newBuffers.map(copyBytes));
    const buffers = this.#resolveBuffers(header.get("buffers_of"));
    this.#slabs.push({ ...patchBytes(offsets, bytes), buffers });
    this.#taskCount += count;
  }

  #resolveBuffers(locationsByTask: unknown): SpecSlab["buffers"] {
    if (!(locationsByTask instanceof Map) || locationsByTask.size === 0) return null;
    const buffersByTask = new Map<number, Uint8Array[]>();
    for (const [at, locations] of locationsByTask as Map<number, unknown[]>) {
      const buffers = locations.map((location) =>
        Array.isArray(location)
          ? this.#sliceSentFrame(location)
          : this.#buffers[location as number],
      );
      if (buffers.includes(undefined)) throw malformedError("a buffer is missing");
      buffersByTask.set(Number(at), buffers as Uint8Array[]);
    }
    return buffersByTask;
  }

  /** Returns a view of a sent frame. It needs no copy, because a large frame has its own allocation. */
  #sliceSentFrame([frame, start, length]: number[]): Uint8Array | undefined {
    const end = (start as number) + (length as number);
    const sentFrame = this.#sentFrames[frame as number];
    if (sentFrame === undefined || !(end <= sentFrame.byteLength)) return undefined;
    return sentFrame.subarray(start, end);
  }
}

function readColumns(firstDocument: Document): Omit<MaterializedGraph, "slabs"> {
  const keys = (firstDocument.get("keys") as WireKey[]).map((key) => taskKey(key));
  const externals = (firstDocument.get("external") as WireKey[]).map((key) => taskKey(key));
  const offsets = readColumn(
    firstDocument,
    "offsets",
    (bytes) => toUint32Array(bytes),
    keys.length + 1,
  );
  const indices = readColumn(firstDocument, "indices", (bytes) => toUint32Array(bytes));
  if (indices?.some((index) => index >= keys.length + externals.length)) {
    throw malformedError("a task depends on a key that is not named");
  }
  const annotations = (firstDocument.get("annotations") as Uint8Array[]).map(decodeAnnotations);
  return {
    keys,
    externals,
    rows: offsets === null || indices === null ? null : { offsets, indices },
    ranks: readColumn(firstDocument, "ranks", (bytes) => toUint32Array(bytes), keys.length),
    producers: readColumn(firstDocument, "producers", (bytes) => bytes, keys.length),
    javascript: readColumn(firstDocument, "javascript", (bytes) => bytes, keys.length),
    annotations,
    annotationOf: readColumn(
      firstDocument,
      "annotation_of",
      (bytes) => new Int32Array(toUint32Array(bytes).buffer),
      keys.length,
    ),
  };
}

function readColumn<T extends { readonly length: number }>(
  source: Document,
  name: string,
  read: (bytes: Uint8Array) => T,
  length?: number,
): T | null {
  const bytes = source.get(name);
  if (!(bytes instanceof Uint8Array)) return null;
  const values = read(bytes);
  if (length !== undefined && values.length !== length) {
    throw malformedError(`${name} has ${values.length} entries for ${length}`);
  }
  return values;
}

/** Copies bytes. `slice` would return a view if they are a Buffer. */
const copyBytes = (bytes: Uint8Array): Uint8Array => new Uint8Array(bytes);

/** Copies bytes into an array of little-endian 32-bit words. */
function toUint32Array(bytes: Uint8Array): Uint32Array {
  return new Uint32Array(copyBytes(bytes.subarray(0, bytes.byteLength & ~3)).buffer);
}

/** Decodes annotations. Values that msgpack cannot represent arrive pickled and stay pickled. */
function decodeAnnotations(packed: Uint8Array): ReadonlyMap<string, unknown> {
  return withPickles(decodeDocument(packed, true)) as ReadonlyMap<string, unknown>;
}

function withPickles(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withPickles);
  if (!(value instanceof Map)) return value;
  const pickle = value.get("__acme_pickle__");
  if (pickle instanceof Uint8Array) return Pickled.of(pickle);
  return new Map(Array.from(value, ([key, one]) => [key, withPickles(one)]));
}

function decodeDocument(bytes: Uint8Array | undefined, keepsFloats = false): Document {
  const value = bytes === undefined ? null : decodeMessage([bytes], keepsFloats);
  if (value instanceof Map) return value as unknown as Document;
  throw malformedError("a piece of it is not a map");
}

function readFailure(source: Document): PythonGraphFailure {
  const exception = source.get("exception");
  const traceback = source.get("traceback");
  if (!(exception instanceof Uint8Array))
    throw malformedError("an error comes without its exception");
  return {
    error: String(source.get("error")),
    exception,
    lacksCode: source.get("lacks_code") === true,
    traceback: traceback instanceof Uint8Array ? traceback : null,
  };
}

function malformedError(reason: string, cause?: unknown): PythonError {
  return new PythonError("PYTHON_FAILED", `Python returned an invalid graph: ${reason}`, {
    cause,
  });
}
