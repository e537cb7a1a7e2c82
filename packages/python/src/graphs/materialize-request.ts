// A Python client sends its Dask graph as a pickle, which only Python can expand into tasks ("materialize"). This
// file builds the requests for that: `materializeRequest` for the scheduler's helper process, and `requestToWorker`
// for a Dask worker. `thinGraph` moves long strings and bytes out of the pickle, so that they need not be sent.
import { encodeMessage, Pickled, Serialized, smallFrameBytes, type WireKey } from "@acme/protocol";
import { type PickleNode, PyBuffer, PyObject } from "../pickle/nodes.js";
import { writePickle } from "../pickle/write-pickle.js";
import { splitPieces } from "../processes/python-child.js";
import { hideFromLog, programFunction, type RunFields, runRequest } from "../python-programs.js";

/** The fields of a Python client's `update-graph` that determine its tasks. */
export interface PickledGraph {
  readonly expr_ser?: Serialized | Pickled | undefined;
  readonly keys: readonly WireKey[];
  readonly internal_priority?: ReadonlyMap<WireKey, number> | undefined;
  readonly annotations?: unknown;
}

/**
 * A request that starts materializing (`frames`) or continues (`token`). For several graphs, `counts` has the
 * number of frames of each.
 */
export type MaterializeRequest =
  | { readonly frames: readonly Uint8Array[]; readonly counts?: readonly number[] }
  | { readonly token: number };

/**
 * Builds the first request for a graph, without copying its frames.
 *
 * @param includesBuffers - whether to include large buffers, which is necessary if unpickling reads them. Otherwise
 *   Python receives only their sizes, and replies with the ranges that each task uses
 */
export function materializeRequest(
  graph: PickledGraph,
  includesBuffers: boolean,
): MaterializeRequest {
  return { frames: encodeGraph(graph, includesBuffers) };
}

/**
 * Starts materializing several graphs with one request.
 *
 * @param includesBuffers - as for {@link materializeRequest}
 * @returns the first answer for each graph that Python processed, in order
 * @example
 * ```ts
 * const helper = new PythonHelper("python3");
 * const begin = (graphs: PickledGraph[]) => firstAnswers(graphs, false, (one) => helper.ask(one));
 * ```
 */
export async function firstAnswers(
  graphs: readonly PickledGraph[],
  includesBuffers: boolean,
  ask: (request: MaterializeRequest) => Promise<Uint8Array>,
): Promise<Uint8Array[]> {
  const framesPerGraph = graphs.map((graph) => encodeGraph(graph, includesBuffers));
  const frames = framesPerGraph.flat();
  // Do not batch a single graph: it may be large, and joining answers copies them.
  if (framesPerGraph.length === 1) return [await ask({ frames })];
  return splitPieces(await ask({ frames, counts: framesPerGraph.map(({ length }) => length) }));
}

function encodeGraph(graph: PickledGraph, includesBuffers: boolean): Uint8Array[] {
  const { expr_ser, keys, internal_priority, annotations } = graph;
  const missing = includesBuffers ? new Map<number, number>() : largeBufferSizes(expr_ser);
  return encodeMessage({
    expr_ser: omitBuffers(expr_ser, missing) ?? null,
    missing,
    keys,
    internal_priority: internal_priority ?? null,
    annotations: annotations ?? null,
  } as object);
}

/** Returns the sizes of a pickled graph's large buffers, by frame index. */
function largeBufferSizes(pickled: PickledGraph["expr_ser"]): Map<number, number> {
  const sizes = new Map<number, number>();
  if (!(pickled instanceof Serialized) || pickled.header.get("serializer") !== "pickle")
    return sizes;
  if (pickled.header.has("compression") || pickled.header.has("split-offsets")) return sizes;
  for (const [at, { byteLength }] of pickled.frames.entries()) {
    if (at > 0 && byteLength > smallFrameBytes) sizes.set(at, byteLength);
  }
  return sizes;
}

function omitBuffers(
  pickled: PickledGraph["expr_ser"],
  missing: ReadonlyMap<number, number>,
): PickledGraph["expr_ser"] {
  if (pickled === undefined || missing.size === 0) return pickled;
  const frames = pickled.frames.map((frame, at) => (missing.has(at) ? new Uint8Array(0) : frame));
  return new Serialized(pickled.headerBytes, frames);
}

/** Wraps a request in a `run` message for an unmodified Dask worker. Large frames are not copied. */
export function requestToWorker(request: MaterializeRequest): RunFields<Pickled> {
  const { bytes, buffers } = writePickle(buildTicket(request), { outOfBandBytes: smallFrameBytes });
  return runRequest("aside", "acme_unfold", Pickled.of(bytes, buffers));
}

/** As {@link requestToWorker}, for programs that expect plain bytes: all frames are copied into them. */
export const runFields = (request: MaterializeRequest): RunFields =>
  runRequest(
    "aside",
    "acme_unfold",
    writePickle(new Map([["ticket", buildTicket(request)]])).bytes,
  );

/** Returns the pickle node of aside.py's `Ticket`, which carries a request and the function that answers it. */
function buildTicket(request: MaterializeRequest): PickleNode {
  const keywords = new Map(Object.entries(request) as [string, PickleNode][]);
  const frames = "frames" in request ? request.frames.map((one) => new PyBuffer(one)) : null;
  keywords.set("frames", frames);
  // The Python class of the placeholders for large buffers that stay in the scheduler.
  keywords.set("Hollow", programFunction("hollow", "Hollow"));
  const Ticket = programFunction("aside", "Ticket", hideFromLog("acme_unfold"));
  return new PyObject("call", Ticket, [programFunction("materialize", "reply"), keywords]);
}

const frameOpcode = 0x95;
/** The PROTO opcode (0x80) and its version. */
const headBytes = 2;
/** The opcodes of long strings and bytes, with the size of their length field and their Python type. */
const longValueOpcodes = new Map<number, readonly [number, string]>([
  [0x42, [4, "bytes"]],
  [0x8e, [8, "bytes"]],
  [0x58, [4, "str"]],
  [0x8d, [8, "str"]],
]);
/** Operand sizes of the opcodes that can appear outside frames. Python does not frame fewer than 4 bytes. */
const operandSizes = new Map<number, number>([
  ...[0x28, 0x29, 0x2e, 0x52, 0x5d, 0x61, 0x62, 0x65, 0x73, 0x74, 0x75, 0x7d].map(bareOpcode),
  ...[0x81, 0x85, 0x86, 0x87, 0x88, 0x89, 0x8f, 0x90, 0x91, 0x92, 0x94, 0x97, 0x98].map(bareOpcode),
  ...[0x4b, 0x68].map((opcode): [number, number] => [opcode, 1]),
  [0x4d, 2],
]);

function bareOpcode(opcode: number): [number, number] {
  return [opcode, 0];
}

/**
 * Moves long strings and bytes out of a pickled graph into separate buffers, so that they need not be sent
 * to the process that materializes it. Python writes long values between pickle frames, so finding them takes no
 * full parse.
 *
 * @returns the graph for materialize.py, with each long value replaced by an `_acme_kept` call that names
 *   its buffer; or `pickled` itself if it has no long values or an unexpected layout
 */
export function thinGraph(pickled: Serialized): Serialized {
  const [pickle, ...buffers] = pickled.frames;
  if (pickle === undefined || pickle.byteLength <= smallFrameBytes) return pickled;
  if (pickled.header.get("serializer") !== "pickle" || pickled.header.has("compression")) {
    return pickled;
  }
  const extracted = extractBuffers(pickle, pickled.frames.length);
  if (extracted === null || extracted.long.length === 0) return pickled;
  const strippedPickle = Buffer.concat(extracted.rest);
  return new Serialized(pickled.header, [strippedPickle, ...buffers, ...extracted.long]);
}

/**
 * Splits a pickle into its long values (`long`) and the pieces around them (`rest`), where references numbered from
 * `firstNumber` replace the values. Returns null for an unexpected layout.
 */
function extractBuffers(pickle: Uint8Array, firstNumber: number) {
  const bytes = Buffer.from(pickle.buffer, pickle.byteOffset, pickle.byteLength);
  if (bytes[0] !== 0x80) return null;
  const rest: Uint8Array[] = [bytes.subarray(0, headBytes)];
  const longValues: Uint8Array[] = [];
  for (let at = headBytes; at < bytes.byteLength; ) {
    const opcode = bytes[at] as number;
    const [wordBytes, kind] =
      opcode === frameOpcode ? [8, null] : (longValueOpcodes.get(opcode) ?? [0, null]);
    const start = at + 1 + wordBytes;
    if (start > bytes.byteLength) return null;
    const length = wordBytes === 0 ? operandSizes.get(opcode) : lengthAt(bytes, at + 1, wordBytes);
    if (length === undefined || start + length > bytes.byteLength) return null;
    const end = start + length;
    if (kind === null) rest.push(bytes.subarray(opcode === frameOpcode ? start : at, end));
    else
      rest.push(
        encodeBufferRef(kind, firstNumber + longValues.push(bytes.subarray(start, end)) - 1),
      );
    at = end;
  }
  return { rest, long: longValues };
}

const lengthAt = (bytes: Buffer, at: number, wordBytes: number): number =>
  wordBytes === 4 ? bytes.readUInt32LE(at) : Number(bytes.readBigUInt64LE(at));

/** Encodes an `_acme_kept` call with GLOBAL, BININT, TUPLE1 and REDUCE, none of which changes the memo. */
function encodeBufferRef(kind: string, number: number): Uint8Array {
  const integer = Buffer.alloc(4);
  integer.writeInt32LE(number);
  return Buffer.concat([Buffer.from(`c_acme_kept\n${kind}\nJ`), integer, Buffer.of(0x85, 0x52)]);
}
