// The `Communicator` interface and its argument checks. A "team" is a group of MPI processes ("members")
// that run a call together; calls outside a team get the single-rank implementation below. User functions
// load this module on any worker, so it must not import the MPI library.
import { AcmeError } from "@acme/protocol";

/** A typed array that ranks exchange without copying. */
export type NumericArray =
  | Int8Array
  | Uint8Array
  | Int16Array
  | Uint16Array
  | Int32Array
  | Uint32Array
  | BigInt64Array
  | BigUint64Array
  | Float32Array
  | Float64Array;

/** A reduction operator: a name or an associative function. `"min"` and `"max"` propagate NaN. */
export type Reduction<T> = "sum" | "prod" | "min" | "max" | ((left: T, right: T) => T);

/** A message received from another rank. */
export interface Received<T> {
  /** The value that was sent. */
  readonly value: T;
  /** Rank of the sender. */
  readonly source: number;
  /** Tag of the message. */
  readonly tag: number;
}

/**
 * An MPI communicator for the processes that run one call. Operations block, and all ranks must call the collective
 * ones in the same order. Typed arrays are sent as they are, other values as by `structuredClone`.
 *
 * @example
 * ```ts
 * const energy = (steps: number) => {
 *   const { comm } = getTaskContext();
 *   const mine = simulate(steps, comm.rank, comm.size);
 *   return comm.allreduce(mine, "sum");
 * };
 * await client.submit(energy, [1000], { ranks: 4 });
 * ```
 */
export interface Communicator {
  /** Rank of this process, starting at 0. */
  readonly rank: number;
  /** Number of ranks. */
  readonly size: number;
  /** The native `MPI_Comm` handle (an integer in MPICH, an address in Open MPI); undefined without MPI. */
  readonly handle: number | bigint | undefined;
  /** Broadcasts the value of `root` to all ranks. */
  bcast<T>(value: T, root?: number): T;
  /** Gathers the values of all ranks at `root`, in rank order; other ranks get undefined. */
  gather<T>(value: T, root?: number): T[] | undefined;
  /** Gathers the values of all ranks at every rank, in rank order. */
  allgather<T>(value: T): T[];
  /** Distributes the values that `root` passes, one to each rank. */
  scatter<T>(values: readonly T[] | undefined, root?: number): T;
  /** Combines the values of all ranks at `root`, typed arrays element-wise; other ranks get undefined. */
  reduce<T>(value: T, reduction?: Reduction<T>, root?: number): T | undefined;
  /** Combines the values of all ranks like `reduce`, and returns the result on every rank. */
  allreduce<T>(value: T, reduction?: Reduction<T>): T;
  /** Sends a value to one rank. May block until it is received. */
  send(value: unknown, to: number, tag?: number): void;
  /** Waits for a message; by default from any rank and with any tag. */
  recv<T = unknown>(from?: number, tag?: number): Received<T>;
  /** Waits until all ranks have reached this call. */
  barrier(): void;
  /** Splits the ranks into one communicator per `color`, ordered by `key`, then by current rank. */
  split(color: number, key?: number): Communicator;
  /** Splits the ranks by `color`; a rank that passes undefined joins no communicator. */
  split(color: number | undefined, key?: number): Communicator | undefined;
}

/** Thrown when a {@link Communicator} operation gets invalid arguments. */
export class CommunicatorError extends AcmeError {
  readonly code = "BAD_COMMUNICATION";
}

/**
 * Returns a communicator of size 1, which needs no MPI.
 *
 * @example
 * ```ts
 * soloCommunicator().allreduce(5); // 5
 * ```
 */
export const soloCommunicator = (): Communicator => solo;

const solo: Communicator = Object.freeze<Communicator>({
  rank: 0,
  size: 1,
  handle: undefined,
  bcast(value, root = 0) {
    checkRank(root, 1);
    return value;
  },
  gather(value, root = 0) {
    checkRank(root, 1);
    return [copyIfArray(value)];
  },
  allgather: (value) => [copyIfArray(value)],
  scatter<T>(values: readonly T[] | undefined, root = 0): T {
    checkRank(root, 1);
    checkScatterValues(values, 1);
    return copyIfArray(values[0] as T);
  },
  reduce(value, reduction = "sum", root = 0) {
    checkRank(root, 1);
    checkReduction(value, reduction);
    return copyIfArray(value);
  },
  allreduce(value, reduction = "sum") {
    checkReduction(value, reduction);
    return copyIfArray(value);
  },
  send: (_value, to) => rejectSelfRank(to),
  recv: (from) => rejectSelfRank(from ?? 0),
  barrier() {},
  split(color: number | undefined, key = 0) {
    checkSplit(color, key);
    return (color === undefined ? undefined : solo) as Communicator;
  },
});

function rejectSelfRank(peerRank: number): never {
  checkRank(peerRank, 1);
  throw new CommunicatorError(
    "this team has one member, so it cannot send or receive: check comm.size first, or ask " +
      "for more members with the option ranks",
  );
}

/** @throws CommunicatorError if the rank is out of range */
export function checkRank(rank: number, size: number): void {
  if (Number.isInteger(rank) && rank >= 0 && rank < size) return;
  const validRanks = size === 1 ? "only 0" : `those from 0 to ${size - 1}`;
  throw new CommunicatorError(`there is no member ${rank} in this team: there are ${validRanks}`);
}

/** @throws CommunicatorError if there is not one value for each member */
export function checkScatterValues<T>(
  values: readonly T[] | undefined,
  size: number,
): asserts values is readonly T[] {
  if (Array.isArray(values) && values.length === size) return;
  const givenText = Array.isArray(values) ? `${values.length} values` : "no list";
  throw new CommunicatorError(
    `scatter got ${givenText} for ${size} members: give a list with one value for each of them`,
  );
}

const namedReductions: readonly unknown[] = ["sum", "prod", "min", "max"];

/** @throws CommunicatorError if the reduction is unknown or does not support the value's type */
export function checkReduction(value: unknown, reduction: unknown): void {
  if (typeof reduction === "function") return;
  if (!namedReductions.includes(reduction)) {
    throw new CommunicatorError(
      `there is no reduction ${JSON.stringify(reduction)}: give "sum", "prod", "min", "max" or a function`,
    );
  }
  if (typeof value === "number" || isNumericArray(value)) return;
  throw new CommunicatorError(
    `"${reduction}" is for numbers and typed arrays: for other values give a function of two of them`,
  );
}

/** @throws CommunicatorError */
export function checkSplit(color: number | undefined, key: number): void {
  const isColor = color === undefined || (isInt32(color) && color >= 0);
  if (isColor && isInt32(key)) return;
  throw new CommunicatorError(
    `split(${color}, ${key}): a colour is a whole number of at least 0 or undefined, a key a whole number`,
  );
}

const isInt32 = (value: number): boolean => (value | 0) === value;

/** Whether a value can be sent without serialization. */
export const isNumericArray = (value: unknown): value is NumericArray =>
  ArrayBuffer.isView(value) &&
  !(value instanceof DataView) &&
  !(value instanceof Uint8ClampedArray);

/** Copies a typed array, so that a rank's own contribution to a result does not alias its argument. */
export const copyIfArray = <T>(value: T): T =>
  isNumericArray(value) ? (value.slice() as NumericArray & T) : value;
