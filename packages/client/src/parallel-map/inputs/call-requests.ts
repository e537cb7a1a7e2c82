// The CPUs, memory, GPUs and time limits of calls that differ in them. They travel with the inputs, by
// position, but are no arguments: no checksum or key of a call includes them.

/** The options that may differ between calls. */
export const perCallNames = ["cpusPerCall", "memPerCall", "gpusPerCall", "timeLimitMs"] as const;

export type PerCallName = (typeof perCallNames)[number];

/** @internal The value of one option for each call. */
export interface CallValues<T = number> {
  readonly values: readonly T[];
  /** The column that they come from; undefined: from a function. */
  readonly column?: string | undefined;
  /** The row of each call, counted from 1, if there is not one call for each row. */
  readonly rows?: readonly number[] | undefined;
}

export type CallRequests = Readonly<Partial<Record<PerCallName, CallValues>>>;

/** The options that differ between calls, as one call or one size of job has them; memory in bytes. */
export type CallRequest = Readonly<Partial<Record<PerCallName, number>>>;

export function requestAt(requests: CallRequests | undefined, index: number): CallRequest {
  const entries = Object.entries(requests ?? {});
  return Object.fromEntries(entries.map(([name, { values }]) => [name, values[index]]));
}

/** Whether the calls take different shares of a machine; time limits alone do not. */
export const differInSize = (requests: CallRequests | undefined): boolean =>
  (requests?.cpusPerCall ?? requests?.memPerCall ?? requests?.gpusPerCall) !== undefined;

/** Where the user finds the value of a call: `row 4` or `call 3`. */
export const originOf = ({ column, rows }: CallValues<unknown>, index: number): string =>
  column === undefined ? `call ${index}` : `row ${rows?.[index] ?? index + 1}`;
