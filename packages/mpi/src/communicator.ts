// How the members of a team talk to each other, and the team of one, which everybody is who runs
// alone. Functions of users load this wherever they run, so that it knows no MPI library.
import { AcmeError } from "@acme/protocol";

/** Numbers in one piece of memory, which members exchange without a copy. */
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

/**
 * How two values become one: by name, or a function that gives the same in any grouping. A NaN on any
 * member makes `"min"` and `"max"` NaN, as with `Math.min` and `Math.max`.
 */
export type Reduction<T> = "sum" | "prod" | "min" | "max" | ((left: T, right: T) => T);

/** What another member has sent. */
export interface Received<T> {
  readonly value: T;
  /** Rank of who sent it. */
  readonly source: number;
  readonly tag: number;
}

/**
 * The members of a team, as one of them sees it. Each operation returns when its part is done, and
 * all members call the same ones in the same order; only `send` and `recv` are for two. Typed arrays
 * travel as they are, all other values as `structuredClone` copies them.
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
  /** This member among all, from 0 on. */
  readonly rank: number;
  /** How many members there are. */
  readonly size: number;
  /**
   * `MPI_Comm` as C has it, for native code that talks through the same members: a number with MPICH, an
   * address with OpenMPI. Undefined where there is no MPI.
   */
  readonly handle: number | bigint | undefined;
  /** Gives every member the value of `root`; what others pass is not looked at. */
  bcast<T>(value: T, root?: number): T;
  /** Gives `root` the values of all, in the order of their ranks, and undefined to others. */
  gather<T>(value: T, root?: number): T[] | undefined;
  /** Gives every member the values of all, in the order of their ranks. */
  allgather<T>(value: T): T[];
  /** Gives each member its own of the values that `root` passes; what others pass is not looked at. */
  scatter<T>(values: readonly T[] | undefined, root?: number): T;
  /** Gives `root` all values made one, typed arrays element by element, and undefined to others. */
  reduce<T>(value: T, how?: Reduction<T>, root?: number): T | undefined;
  /** As `reduce`, and every member has the result. */
  allreduce<T>(value: T, how?: Reduction<T>): T;
  /** Returns when the value is on its way, which may be only when it is received. */
  send(value: unknown, to: number, tag?: number): void;
  /** Waits for a value, from anybody and with any tag if none is given. */
  recv<T = unknown>(from?: number, tag?: number): Received<T>;
  /** Returns when all members have come here. */
  barrier(): void;
  /**
   * Makes teams of those that pass the same `color`, ranked by `key`, then by their rank here. Whoever
   * passes undefined is in none of them.
   */
  split(color: number, key?: number): Communicator;
  split(color: number | undefined, key?: number): Communicator | undefined;
}

/** A call that a communicator cannot make sense of. */
export class CommunicatorError extends AcmeError {
  readonly code = "BAD_COMMUNICATION";
}

/**
 * The communicator of a team of one: whoever asks for it, alone. Needs no MPI.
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
    checkMember(root, 1);
    return value;
  },
  gather(value, root = 0) {
    checkMember(root, 1);
    return [own(value)];
  },
  allgather: (value) => [own(value)],
  scatter<T>(values: readonly T[] | undefined, root = 0): T {
    checkMember(root, 1);
    checkShares(values, 1);
    return own(values[0] as T);
  },
  reduce(value, how = "sum", root = 0) {
    checkMember(root, 1);
    checkReduction(value, how);
    return own(value);
  },
  allreduce(value, how = "sum") {
    checkReduction(value, how);
    return own(value);
  },
  send: (_value, to) => refuseOneself(to),
  recv: (from) => refuseOneself(from ?? 0),
  barrier() {},
  split(color: number | undefined, key = 0) {
    checkSplit(color, key);
    return (color === undefined ? undefined : solo) as Communicator;
  },
});

function refuseOneself(other: number): never {
  checkMember(other, 1);
  throw new CommunicatorError(
    "this team has one member, and nobody to send to or to receive from: ask for comm.size first, or " +
      "for more members with the option ranks",
  );
}

/** @throws CommunicatorError if nobody in a team of this size has this rank */
export function checkMember(rank: number, size: number): void {
  if (Number.isInteger(rank) && rank >= 0 && rank < size) return;
  const members = size === 1 ? "only 0" : `those from 0 to ${size - 1}`;
  throw new CommunicatorError(`there is no member ${rank} in this team: there are ${members}`);
}

/** @throws CommunicatorError if there is not one value for each member */
export function checkShares<T>(
  values: readonly T[] | undefined,
  size: number,
): asserts values is readonly T[] {
  if (Array.isArray(values) && values.length === size) return;
  const given = Array.isArray(values) ? `${values.length} values` : "no list";
  throw new CommunicatorError(
    `scatter got ${given} for ${size} members: give a list with one value for each of them`,
  );
}

const namedReductions: readonly unknown[] = ["sum", "prod", "min", "max"];

/** @throws CommunicatorError for an unknown reduction, or one that is not for such a value */
export function checkReduction(value: unknown, how: unknown): void {
  if (typeof how === "function") return;
  if (!namedReductions.includes(how)) {
    throw new CommunicatorError(
      `there is no reduction ${JSON.stringify(how)}: give "sum", "prod", "min", "max" or a function`,
    );
  }
  if (typeof value === "number" || isNumericArray(value)) return;
  throw new CommunicatorError(
    `"${how}" is for numbers and typed arrays: for other values give a function of two of them`,
  );
}

/** @throws CommunicatorError */
export function checkSplit(color: number | undefined, key: number): void {
  const isColor = color === undefined || (isInt32(color) && color >= 0);
  if (isColor && isInt32(key)) return;
  throw new CommunicatorError(
    `split(${color}, ${key}): a colour is a whole number from 0 on or undefined, a key a whole number`,
  );
}

const isInt32 = (value: number): boolean => (value | 0) === value;

/** Whether members exchange it without encoding. */
export const isNumericArray = (value: unknown): value is NumericArray =>
  ArrayBuffer.isView(value) &&
  !(value instanceof DataView) &&
  !(value instanceof Uint8ClampedArray);

/** What comes back from others is nobody's argument, and neither is what comes back from oneself. */
export const own = <T>(value: T): T =>
  isNumericArray(value) ? (value.slice() as NumericArray & T) : value;
