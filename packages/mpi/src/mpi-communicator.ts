// Implements `Communicator` with the MPI library; its ranks are also called members. Each value is preceded
// by an "announcement" of its kind and size, so that its bytes can be received directly into their final
// buffer.
import { deserialize, serialize } from "node:v8";
import {
  type Communicator,
  CommunicatorError,
  checkMember,
  checkReduction,
  checkShares,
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
const encodedKind = arrayKinds.length;
/** Marks an error message that is sent in place of an unserializable value, so that the receivers do not hang. */
const refusedKind = encodedKind + 1;

/** A value prepared for sending. */
interface Parcel {
  readonly kind: number;
  readonly bytes: Uint8Array;
}

/** Notified before and after each blocking MPI call, for deadlock detection. */
export interface WaitWatch {
  begin(operation: string, bytes: number): void;
  end(): void;
}

/** What communicators of one process share. */
export interface MpiProcess {
  readonly mpi: Libmpi;
  readonly watch: WaitWatch;
}

export class MpiCommunicator implements Communicator {
  readonly rank: number;
  readonly size: number;
  readonly #process: MpiProcess;
  readonly #comm: number;
  readonly #announcement = new Float64Array(2);
  readonly #status = new Int32Array(8);
  /** Communicators split from this one, which are freed with it. */
  readonly #parts: MpiCommunicator[] = [];
  /** A duplicate communicator for `gather` and `scatter`, so that a user's `recv` cannot take their messages. */
  #inner: number | undefined;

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
    checkMember(root, this.size);
    const { calls, abi } = this.#process.mpi;
    const share = (data: ArrayBufferView, bytes: number) =>
      calls.Bcast(data, bytes, abi.types.BYTE, root, this.#comm);
    const isRoot = this.rank === root;
    const parcel = isRoot ? pack(value) : undefined;
    if (parcel !== undefined) this.#announce(parcel);
    this.#wait("bcast", 0, () => share(this.#announcement, this.#announcement.byteLength));
    const { kind, bytes } = parcel ?? this.#receiveAnnounced();
    this.#inPieces("bcast", bytes, share);
    return isRoot && kind !== refusedKind ? value : (unpack({ kind, bytes }) as T);
  }

  gather<T>(value: T, root = 0): T[] | undefined {
    checkMember(root, this.size);
    const inner = this.#innerComm();
    if (this.rank !== root) {
      this.#send("gather", value, { to: root, tag: 0, comm: inner });
      return undefined;
    }
    return Array.from({ length: this.size }, (_, from) =>
      from === root
        ? copyIfArray(value)
        : (this.#receive("gather", { from, tag: 0, comm: inner }).value as T),
    );
  }

  allgather<T>(value: T): T[] {
    return Array.from({ length: this.size }, (_, rank) => {
      const shared = this.bcast(value, rank);
      return rank === this.rank ? copyIfArray(shared) : shared;
    });
  }

  scatter<T>(values: readonly T[] | undefined, root = 0): T {
    checkMember(root, this.size);
    // Broadcast the result of the check first, so that an invalid list fails on all members and none hangs.
    const isRight = Array.isArray(values) && values.length === this.size;
    const problem = this.bcast(isRight ? undefined : (values?.length ?? null), root);
    if (problem !== undefined)
      checkShares(problem === null ? undefined : Array(problem), this.size);
    const comm = this.#innerComm();
    if (this.rank !== root)
      return this.#receive("scatter", { from: root, tag: 0, comm }).value as T;
    const shares = values as readonly T[];
    for (const [to, value] of shares.entries()) {
      if (to !== root) this.#send("scatter", value, { to, tag: 0, comm });
    }
    return copyIfArray(shares[root] as T);
  }

  reduce<T>(value: T, reduction: Reduction<T> = "sum", root = 0): T | undefined {
    checkMember(root, this.size);
    checkReduction(value, reduction);
    if (typeof reduction === "function") {
      const all = this.gather(value, root);
      return all?.reduce((left, right) => reduction(left, right));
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
    checkMember(to, this.size);
    checkTag(tag);
    if (to === this.rank) {
      throw new CommunicatorError(
        `member ${to} sends to itself, and would wait for itself: keep the value in a variable`,
      );
    }
    this.#send("send", value, { to, tag, comm: this.#comm });
  }

  recv<T = unknown>(from?: number, tag?: number): Received<T> {
    if (from !== undefined) checkMember(from, this.size);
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
    this.#wait("barrier", 0, () => this.#process.mpi.calls.Barrier(this.#comm));
  }

  split(color: number, key?: number): Communicator;
  split(color: number | undefined, key?: number): Communicator | undefined;
  split(color: number | undefined, key = 0): Communicator | undefined {
    checkSplit(color, key);
    const { mpi } = this.#process;
    const part = mpi.newHandle();
    this.#wait("split", 0, () =>
      mpi.calls.Comm_split(this.#comm, color ?? undefinedColor, key, part),
    );
    if (color === undefined) return undefined;
    const communicator = new MpiCommunicator(this.#process, Number(part[0]));
    this.#parts.push(communicator);
    return communicator;
  }

  /** Creates a communicator of some members, ranked in the order of `ranks`. Only those members call this. */
  subgroup(ranks: readonly number[]): MpiCommunicator {
    const { mpi } = this.#process;
    const [all, subset, part] = [mpi.newHandle(), mpi.newHandle(), mpi.newHandle()];
    mpi.check(mpi.calls.Comm_group(this.#comm, all));
    const included = mpi.calls.Group_incl(
      Number(all[0]),
      ranks.length,
      Int32Array.from(ranks),
      subset,
    );
    mpi.check(included);
    this.#wait("the start of a call", 0, () =>
      mpi.calls.Comm_create_group(this.#comm, Number(subset[0]), 0, part),
    );
    mpi.calls.Group_free(subset);
    mpi.calls.Group_free(all);
    return new MpiCommunicator(this.#process, Number(part[0]));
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
    for (const part of this.#parts) part.free();
    const { mpi } = this.#process;
    for (const comm of [this.#inner, this.#comm]) {
      if (comm === undefined) continue;
      if (this.#holdsValue(comm)) continue;
      const handle = mpi.newHandle();
      handle[0] = (mpi.abi.handle === "int" ? comm : BigInt(comm)) as never;
      mpi.calls.Comm_free(handle);
    }
  }

  #holdsValue(comm: number): boolean {
    const { calls, abi } = this.#process.mpi;
    const flag = new Int32Array(1);
    // Probe several times, since the first probes may only make MPI process incoming data.
    for (let probes = 0; probes < mpiLimits.finalProbes && flag[0] === 0; probes++) {
      calls.Iprobe(abi.anySource, anyTag, comm, flag, this.#status);
    }
    return flag[0] !== 0;
  }

  #innerComm(): number {
    if (this.#inner !== undefined) return this.#inner;
    const { mpi } = this.#process;
    const copy = mpi.newHandle();
    this.#wait("gather or scatter", 0, () => mpi.calls.Comm_dup(this.#comm, copy));
    this.#inner = Number(copy[0]);
    return this.#inner;
  }

  #announce({ kind, bytes }: Parcel): void {
    this.#announcement[0] = kind;
    this.#announcement[1] = bytes.byteLength;
  }

  #receiveAnnounced(): Parcel {
    const [kind = 0, bytes = 0] = this.#announcement;
    // Skip zero-filling, since every byte will be overwritten.
    return { kind, bytes: Buffer.allocUnsafeSlow(bytes) };
  }

  #send(operation: string, value: unknown, to: { to: number; tag: number; comm: number }): void {
    const { calls, abi } = this.#process.mpi;
    const give = (data: ArrayBufferView, bytes: number) =>
      calls.Send(data, bytes, abi.types.BYTE, to.to, to.tag, to.comm);
    const parcel = pack(value);
    this.#announce(parcel);
    this.#wait(operation, 0, () => give(this.#announcement, this.#announcement.byteLength));
    this.#inPieces(operation, parcel.bytes, give);
    if (parcel.kind === refusedKind) unpack(parcel);
  }

  #receive(
    operation: string,
    envelope: { from: number; tag: number; comm: number },
  ): Received<unknown> {
    const { calls, abi } = this.#process.mpi;
    let { from: source, tag } = envelope;
    const take = (data: ArrayBufferView, bytes: number) =>
      calls.Recv(data, bytes, abi.types.BYTE, source, tag, envelope.comm, this.#status);
    this.#wait(operation, 0, () => take(this.#announcement, this.#announcement.byteLength));
    source = this.#status[abi.statusSource] as number;
    tag = this.#status[abi.statusTag] as number;
    const parcel = this.#receiveAnnounced();
    this.#inPieces(operation, parcel.bytes, take);
    return { value: unpack(parcel), source, tag };
  }

  #inPieces(
    operation: string,
    bytes: Uint8Array,
    move: (data: ArrayBufferView, bytes: number) => number,
  ): void {
    const { pieceBytes } = mpiLimits;
    for (let at = 0; at < bytes.byteLength; at += pieceBytes) {
      const piece = bytes.byteLength <= pieceBytes ? bytes : bytes.subarray(at, at + pieceBytes);
      this.#wait(operation, piece.byteLength, () => move(piece, piece.byteLength));
    }
  }

  /** Runs a built-in reduction. A number is treated as an array of length 1. */
  #combine<T>(operation: string, value: T, reduction: string, combine: Combine): T {
    const given = (typeof value === "number" ? Float64Array.of(value) : value) as NumericArray;
    const kind = typeof value === "number" ? -1 : kindOf(given);
    this.#assertSameArguments(operation, [kind, given.length, reduction]);
    const isFloat = given instanceof Float64Array || given instanceof Float32Array;
    const result =
      isFloat && (reduction === "min" || reduction === "max")
        ? fromOrdered(
            this.#combineArray(operation, toOrdered(given, reduction), reduction, combine),
          )
        : this.#combineArray(operation, given, reduction, combine);
    return (typeof value === "number" ? result[0] : result) as T;
  }

  #combineArray<A extends NumericArray>(
    operation: string,
    given: A,
    reduction: string,
    combine: Combine,
  ): A {
    const { abi } = this.#process.mpi;
    const kind = kindOf(given);
    const result = new arrayKinds[kind]![0](new ArrayBuffer(given.byteLength));
    const type = abi.types[arrayKinds[kind]![1]];
    const op = abi.ops[reduction.toUpperCase() as OpName];
    const step = mpiLimits.pieceBytes / given.BYTES_PER_ELEMENT;
    for (let at = 0; at < given.length; at += step) {
      const from = given.subarray(at, at + step);
      const to = result.subarray(at, at + step);
      this.#wait(operation, from.byteLength, () => combine(from, to, from.length, type, op));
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
    const both = Float64Array.from([...signature, ...signature.map((detail) => -detail)]);
    const largest = new Float64Array(both.length);
    const { calls, abi } = this.#process.mpi;
    this.#wait(operation, 0, () =>
      calls.Allreduce(both, largest, both.length, abi.types.DOUBLE, abi.ops.MAX, this.#comm),
    );
    const [kinds, lengths, ops] = signature.map((_, at) => largest[at] !== -largest[at + 3]!);
    if (!kinds && !lengths && !ops) return;
    const what = kinds ? "values of different types" : lengths ? "arrays of different lengths" : "";
    throw new CommunicatorError(
      `the members called ${operation} with ${what || "different reductions"}: this is member ` +
        `${this.rank}, with ${kind < 0 ? "a number" : `${length} elements`} and "${reduction}"`,
    );
  }

  #wait(operation: string, bytes: number, call: () => number): void {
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

const kindOf = (array: NumericArray): number => {
  const kind = arrayKinds.findIndex(([type]) => array instanceof type);
  if (kind >= 0) return kind;
  throw new CommunicatorError(`${array.constructor.name} has no corresponding MPI datatype`);
};

function pack(value: unknown): Parcel {
  if (isNumericArray(value)) {
    const { buffer, byteOffset, byteLength } = value;
    return { kind: kindOf(value), bytes: new Uint8Array(buffer, byteOffset, byteLength) };
  }
  try {
    return { kind: encodedKind, bytes: serialize(value) };
  } catch (error) {
    return { kind: refusedKind, bytes: Buffer.from((error as Error).message) };
  }
}

/** @throws CommunicatorError on both sides if the value could not be sent */
function unpack({ kind, bytes }: Parcel): unknown {
  if (kind === encodedKind) return deserialize(bytes);
  if (kind < encodedKind) return new arrayKinds[kind]![0](bytes.buffer as ArrayBuffer);
  throw new CommunicatorError(
    `members cannot exchange this: ${Buffer.from(bytes).toString()}\n` +
      "  what to do: pass data; every member has the same functions",
  );
}
