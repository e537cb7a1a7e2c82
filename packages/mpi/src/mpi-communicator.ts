// Implements `Communicator` with the MPI library; its ranks are also called members. Each value is preceded
// by an "announcement" of its kind and size, so that its bytes can be received directly into their final
// buffer.
import { deserialize, serialize } from "node:v8";
import {
  type Communicator,
  CommunicatorError,
  checkRank,
  checkReduction,
  checkScatterValues,
  checkSplit,
  copyIfArray,
  isNumericArray,
  type NumericArray,
  type Received,
  type Reduction,
} from "./communicator.js";
import { fromOrdered, toOrdered } from "./float-order.js";
import { anyTag, type OpName, type TypeName, undefinedColor } from "./library/families.js";
import type { Libmpi } from "./library/libmpi.js";
import { mpiLimits } from "./limits.js";

/** The supported typed arrays. An announcement identifies a kind by its index in this list. */
const arrayKinds: readonly (readonly [new (buffer: ArrayBuffer) => NumericArray, TypeName])[] = [
  [Float64Array, "DOUBLE"],
  [Float32Array, "FLOAT"],
  [Int8Array, "INT8"],
  [Uint8Array, "UINT8"],
  [Int16Array, "INT16"],
  [Uint16Array, "UINT16"],
  [Int32Array, "INT32"],
  [Uint32Array, "UINT32"],
  [BigInt64Array, "INT64"],
  [BigUint64Array, "UINT64"],
];
/** The kind of any other value, which is serialized with `node:v8`. */
const encodedKind = arrayKinds.length;
/** Marks an error message that is sent in place of an unserializable value, so that the receivers do not hang. */
const errorKind = encodedKind + 1;

/** A value prepared for sending. */
interface PackedValue {
  readonly kind: number;
  readonly bytes: Uint8Array;
}

/** Notified before and after each blocking MPI call, for deadlock detection. */
export interface WaitObserver {
  begin(operation: string, bytes: number): void;
  end(): void;
}

/** What communicators of one process share. */
export interface MpiProcess {
  readonly mpi: Libmpi;
  readonly watch: WaitObserver;
}

/**
 * Wraps one `MPI_Comm` in a member's MPI thread. Each call gets its own from `subgroup()`, which is released with
 * `free()` once all members have finished. `finalize()` ends this process's use of MPI.
 */
export class MpiCommunicator implements Communicator {
  readonly rank: number;
  readonly size: number;
  readonly #process: MpiProcess;
  readonly #comm: number;
  readonly #announcement = new Float64Array(2);
  readonly #status = new Int32Array(8);
  /** Communicators split from this one, which are freed with it. */
  readonly #children: MpiCommunicator[] = [];
  /** A duplicate communicator for `gather` and `scatter`, so that a user's `recv` cannot take their messages. */
  #internalComm: number | undefined;

  constructor(process: MpiProcess, comm: number) {
    this.#process = process;
    this.#comm = comm;
    const { mpi } = process;
    const [rank, size] = [new Int32Array(1), new Int32Array(1)];
    mpi.check(mpi.calls.Comm_set_errhandler(comm, mpi.abi.errorsReturn));
    mpi.check(mpi.calls.Comm_rank(comm, rank));
    mpi.check(mpi.calls.Comm_size(comm, size));
    this.rank = rank[0] as number;
    this.size = size[0] as number;
  }

  get handle(): number | bigint {
    return this.#process.mpi.abi.handle === "int" ? this.#comm : BigInt(this.#comm);
  }

  bcast<T>(value: T, root = 0): T {
    checkRank(root, this.size);
    const { calls, abi } = this.#process.mpi;
    const broadcastBytes = (data: ArrayBufferView, bytes: number) =>
      calls.Bcast(data, bytes, abi.types.BYTE, root, this.#comm);
    const isRoot = this.rank === root;
    const packed = isRoot ? pack(value) : undefined;
    if (packed !== undefined) this.#setAnnouncement(packed);
    this.#callBlocking("bcast", 0, () =>
      broadcastBytes(this.#announcement, this.#announcement.byteLength),
    );
    const { kind, bytes } = packed ?? this.#allocateAnnounced();
    this.#transferInChunks("bcast", bytes, broadcastBytes);
    return isRoot && kind !== errorKind ? value : (unpack({ kind, bytes }) as T);
  }

  gather<T>(value: T, root = 0): T[] | undefined {
    checkRank(root, this.size);
    const internalComm = this.#getInternalComm();
    if (this.rank !== root) {
      this.#send("gather", value, { to: root, tag: 0, comm: internalComm });
      return undefined;
    }
    return Array.from({ length: this.size }, (_, from) =>
      from === root
        ? copyIfArray(value)
        : (this.#receive("gather", { from, tag: 0, comm: internalComm }).value as T),
    );
  }

  allgather<T>(value: T): T[] {
    return Array.from({ length: this.size }, (_, rank) => {
      const shared = this.bcast(value, rank);
      return rank === this.rank ? copyIfArray(shared) : shared;
    });
  }

  scatter<T>(values: readonly T[] | undefined, root = 0): T {
    checkRank(root, this.size);
    // Broadcast the result of the check first, so that an invalid list fails on all members and none hangs.
    const hasValidLength = Array.isArray(values) && values.length === this.size;
    const problem = this.bcast(hasValidLength ? undefined : (values?.length ?? null), root);
    if (problem !== undefined)
      checkScatterValues(problem === null ? undefined : Array(problem), this.size);
    const comm = this.#getInternalComm();
    if (this.rank !== root)
      return this.#receive("scatter", { from: root, tag: 0, comm }).value as T;
    const shares = values as readonly T[];
    for (const [to, value] of shares.entries()) {
      if (to !== root) this.#send("scatter", value, { to, tag: 0, comm });
    }
    return copyIfArray(shares[root] as T);
  }

  reduce<T>(value: T, reduction: Reduction<T> = "sum", root = 0): T | undefined {
    checkRank(root, this.size);
    checkReduction(value, reduction);
    if (typeof reduction === "function") {
      const gatheredValues = this.gather(value, root);
      return gatheredValues?.reduce((left, right) => reduction(left, right));
    }
    const { calls } = this.#process.mpi;
    const reduced = this.#combine("reduce", value, reduction, (from, to, count, type, op) =>
      calls.Reduce(from, to, count, type, op, root, this.#comm),
    );
    return this.rank === root ? reduced : undefined;
  }

  allreduce<T>(value: T, reduction: Reduction<T> = "sum"): T {
    checkReduction(value, reduction);
    if (typeof reduction === "function") {
      return this.allgather(value).reduce((left, right) => reduction(left, right));
    }
    const { calls } = this.#process.mpi;
    return this.#combine("allreduce", value, reduction, (from, to, count, type, op) =>
      calls.Allreduce(from, to, count, type, op, this.#comm),
    );
  }

  send(value: unknown, to: number, tag = 0): void {
    checkRank(to, this.size);
    checkTag(tag);
    if (to === this.rank) {
      throw new CommunicatorError(
        `member ${to} sends to itself, and would wait for itself: keep the value in a variable`,
      );
    }
    this.#send("send", value, { to, tag, comm: this.#comm });
  }

  recv<T = unknown>(from?: number, tag?: number): Received<T> {
    if (from !== undefined) checkRank(from, this.size);
    if (tag !== undefined) checkTag(tag);
    if (from === this.rank || this.size === 1) {
      throw new CommunicatorError(
        `member ${this.rank} receives from itself, and would wait forever`,
      );
    }
    const { anySource } = this.#process.mpi.abi;
    const envelope = { from: from ?? anySource, tag: tag ?? anyTag, comm: this.#comm };
    return this.#receive("recv", envelope) as Received<T>;
  }

  barrier(): void {
    this.#callBlocking("barrier", 0, () => this.#process.mpi.calls.Barrier(this.#comm));
  }

  split(color: number, key?: number): Communicator;
  split(color: number | undefined, key?: number): Communicator | undefined;
  split(color: number | undefined, key = 0): Communicator | undefined {
    checkSplit(color, key);
    const { mpi } = this.#process;
    const newComm = mpi.newHandle();
    this.#callBlocking("split", 0, () =>
      mpi.calls.Comm_split(this.#comm, color ?? undefinedColor, key, newComm),
    );
    if (color === undefined) return undefined;
    const communicator = new MpiCommunicator(this.#process, Number(newComm[0]));
    this.#children.push(communicator);
    return communicator;
  }

  /** Creates a communicator of some members, ranked in the order of `ranks`. Only those members call this. */
  subgroup(ranks: readonly number[]): MpiCommunicator {
    const { mpi } = this.#process;
    const [wholeGroup, subset, newComm] = [mpi.newHandle(), mpi.newHandle(), mpi.newHandle()];
    mpi.check(mpi.calls.Comm_group(this.#comm, wholeGroup));
    const returnCode = mpi.calls.Group_incl(
      Number(wholeGroup[0]),
      ranks.length,
      Int32Array.from(ranks),
      subset,
    );
    mpi.check(returnCode);
    this.#callBlocking("the start of a call", 0, () =>
      mpi.calls.Comm_create_group(this.#comm, Number(subset[0]), 0, newComm),
    );
    mpi.calls.Group_free(subset);
    mpi.calls.Group_free(wholeGroup);
    return new MpiCommunicator(this.#process, Number(newComm[0]));
  }

  /** Finalizes MPI. This process must not call MPI afterwards. */
  finalize(): void {
    this.#process.mpi.calls.Finalize();
  }

  /**
   * Frees the communicator. All members must have finished using it. One with unreceived messages is leaked
   * on purpose, because a later communicator that reused its context would receive them.
   */
  free(): void {
    for (const part of this.#children) part.free();
    const { mpi } = this.#process;
    for (const comm of [this.#internalComm, this.#comm]) {
      if (comm === undefined) continue;
      if (this.#hasUnreceivedMessage(comm)) continue;
      const handle = mpi.newHandle();
      handle[0] = (mpi.abi.handle === "int" ? comm : BigInt(comm)) as never;
      mpi.calls.Comm_free(handle);
    }
  }

  #hasUnreceivedMessage(comm: number): boolean {
    const { calls, abi } = this.#process.mpi;
    const flag = new Int32Array(1);
    // Probe several times, since the first probes may only make MPI process incoming data.
    for (let probes = 0; probes < mpiLimits.finalProbes && flag[0] === 0; probes++) {
      calls.Iprobe(abi.anySource, anyTag, comm, flag, this.#status);
    }
    return flag[0] !== 0;
  }

  #getInternalComm(): number {
    if (this.#internalComm !== undefined) return this.#internalComm;
    const { mpi } = this.#process;
    const copy = mpi.newHandle();
    this.#callBlocking("gather or scatter", 0, () => mpi.calls.Comm_dup(this.#comm, copy));
    this.#internalComm = Number(copy[0]);
    return this.#internalComm;
  }

  #setAnnouncement({ kind, bytes }: PackedValue): void {
    this.#announcement[0] = kind;
    this.#announcement[1] = bytes.byteLength;
  }

  #allocateAnnounced(): PackedValue {
    const [kind = 0, bytes = 0] = this.#announcement;
    // Skip zero-filling, since every byte will be overwritten.
    return { kind, bytes: Buffer.allocUnsafeSlow(bytes) };
  }

  #send(operation: string, value: unknown, to: { to: number; tag: number; comm: number }): void {
    const { calls, abi } = this.#process.mpi;
    const sendBytes = (data: ArrayBufferView, bytes: number) =>
      calls.Send(data, bytes, abi.types.BYTE, to.to, to.tag, to.comm);
    const packed = pack(value);
    this.#setAnnouncement(packed);
    this.#callBlocking(operation, 0, () =>
      sendBytes(this.#announcement, this.#announcement.byteLength),
    );
    this.#transferInChunks(operation, packed.bytes, sendBytes);
    // `unpack` throws the same error here that the receiver gets.
    if (packed.kind === errorKind) unpack(packed);
  }

  #receive(
    operation: string,
    envelope: { from: number; tag: number; comm: number },
  ): Received<unknown> {
    const { calls, abi } = this.#process.mpi;
    let { from: source, tag } = envelope;
    const receiveBytes = (data: ArrayBufferView, bytes: number) =>
      calls.Recv(data, bytes, abi.types.BYTE, source, tag, envelope.comm, this.#status);
    this.#callBlocking(operation, 0, () =>
      receiveBytes(this.#announcement, this.#announcement.byteLength),
    );
    source = this.#status[abi.statusSource] as number;
    tag = this.#status[abi.statusTag] as number;
    const packed = this.#allocateAnnounced();
    this.#transferInChunks(operation, packed.bytes, receiveBytes);
    return { value: unpack(packed), source, tag };
  }

  #transferInChunks(
    operation: string,
    bytes: Uint8Array,
    transfer: (data: ArrayBufferView, bytes: number) => number,
  ): void {
    const { pieceBytes } = mpiLimits;
    for (let at = 0; at < bytes.byteLength; at += pieceBytes) {
      const chunk = bytes.byteLength <= pieceBytes ? bytes : bytes.subarray(at, at + pieceBytes);
      this.#callBlocking(operation, chunk.byteLength, () => transfer(chunk, chunk.byteLength));
    }
  }

  /** Runs a built-in reduction. A number is treated as an array of length 1. */
  #combine<T>(operation: string, value: T, reduction: string, combine: Combine): T {
    const input = (typeof value === "number" ? Float64Array.of(value) : value) as NumericArray;
    // A plain number has the kind -1, so that it does not match a Float64Array of length 1 on another member.
    const kind = typeof value === "number" ? -1 : arrayKindIndex(input);
    this.#assertSameArguments(operation, [kind, input.length, reduction]);
    const isFloat = input instanceof Float64Array || input instanceof Float32Array;
    const result =
      isFloat && (reduction === "min" || reduction === "max")
        ? fromOrdered(
            this.#combineArray(operation, toOrdered(input, reduction), reduction, combine),
          )
        : this.#combineArray(operation, input, reduction, combine);
    return (typeof value === "number" ? result[0] : result) as T;
  }

  #combineArray<A extends NumericArray>(
    operation: string,
    input: A,
    reduction: string,
    combine: Combine,
  ): A {
    const { abi } = this.#process.mpi;
    const kind = arrayKindIndex(input);
    const result = new arrayKinds[kind]![0](new ArrayBuffer(input.byteLength));
    const type = abi.types[arrayKinds[kind]![1]];
    const op = abi.ops[reduction.toUpperCase() as OpName];
    const step = mpiLimits.pieceBytes / input.BYTES_PER_ELEMENT;
    for (let at = 0; at < input.length; at += step) {
      const from = input.subarray(at, at + step);
      const to = result.subarray(at, at + step);
      this.#callBlocking(operation, from.byteLength, () =>
        combine(from, to, from.length, type, op),
      );
    }
    return result as A;
  }

  /** Checks that all members pass the same type, length and operator. MPI would silently corrupt data or hang. */
  #assertSameArguments(
    operation: string,
    [kind, length, reduction]: [number, number, string],
  ): void {
    const signature = [kind, length, ["sum", "prod", "min", "max"].indexOf(reduction)];
    // All members agree on a number if its maximum equals its minimum. One MAX reduction yields both, since
    // min(x) = -max(-x).
    const signedSignature = Float64Array.from([
      ...signature,
      ...signature.map((detail) => -detail),
    ]);
    const maxima = new Float64Array(signedSignature.length);
    const { calls, abi } = this.#process.mpi;
    this.#callBlocking(operation, 0, () =>
      calls.Allreduce(
        signedSignature,
        maxima,
        signedSignature.length,
        abi.types.DOUBLE,
        abi.ops.MAX,
        this.#comm,
      ),
    );
    const [kindsDiffer, lengthsDiffer, opsDiffer] = signature.map(
      (_, at) => maxima[at] !== -maxima[at + 3]!,
    );
    if (!kindsDiffer && !lengthsDiffer && !opsDiffer) return;
    const what = kindsDiffer
      ? "values of different types"
      : lengthsDiffer
        ? "arrays of different lengths"
        : "";
    throw new CommunicatorError(
      `the members called ${operation} with ${what || "different reductions"}: this is member ` +
        `${this.rank}, with ${kind < 0 ? "a number" : `${length} elements`} and "${reduction}"`,
    );
  }

  #callBlocking(operation: string, bytes: number, call: () => number): void {
    const { mpi, watch } = this.#process;
    watch.begin(operation, bytes);
    const code = call();
    watch.end();
    mpi.check(code);
  }
}

type Combine = (
  from: NumericArray,
  to: NumericArray,
  count: number,
  type: number,
  op: number,
) => number;

function checkTag(tag: number): void {
  if (Number.isInteger(tag) && tag >= 0 && tag <= mpiLimits.tag) return;
  throw new CommunicatorError(`the tag ${tag} is not a whole number from 0 to ${mpiLimits.tag}`);
}

const arrayKindIndex = (array: NumericArray): number => {
  const kind = arrayKinds.findIndex(([type]) => array instanceof type);
  if (kind >= 0) return kind;
  throw new CommunicatorError(`${array.constructor.name} has no corresponding MPI datatype`);
};

function pack(value: unknown): PackedValue {
  if (isNumericArray(value)) {
    const { buffer, byteOffset, byteLength } = value;
    return { kind: arrayKindIndex(value), bytes: new Uint8Array(buffer, byteOffset, byteLength) };
  }
  try {
    return { kind: encodedKind, bytes: serialize(value) };
  } catch (error) {
    return { kind: errorKind, bytes: Buffer.from((error as Error).message) };
  }
}

/** @throws CommunicatorError on both sides if the value could not be sent */
function unpack({ kind, bytes }: PackedValue): unknown {
  if (kind === encodedKind) return deserialize(bytes);
  if (kind < encodedKind) return new arrayKinds[kind]![0](bytes.buffer as ArrayBuffer);
  throw new CommunicatorError(
    `members cannot exchange this: ${Buffer.from(bytes).toString()}\n` +
      "  what to do: pass data; every member has the same functions",
  );
}
