// Per-call requests for CPUs, memory, GPUs and time limits. They are kept with the inputs, by position, but
// are not arguments, so they do not affect a call's key or checksum.

/** The options that may differ between calls. */
export const perCallOptionNames = [
  "cpusPerCall",
  "memPerCall",
  "gpusPerCall",
  "timeLimitMs",
] as const;

export type PerCallName = (typeof perCallOptionNames)[number];

/** @internal The value of one option for each call. */
export interface CallValues<T = number> {
  readonly values: readonly T[];
  /** The table column that the values come from, or undefined if a function computed them. */
  readonly column?: string | undefined;
  /** The table row of each call, starting at 1. Set only if calls and rows do not correspond one to one. */
  readonly rows?: readonly number[] | undefined;
}

export type CallRequests = Readonly<Partial<Record<PerCallName, CallValues>>>;

/** The per-call options of one call or one job size. Memory is in bytes. */
export type CallRequest = Readonly<Partial<Record<PerCallName, number>>>;

export function requestAt(requests: CallRequests | undefined, index: number): CallRequest {
  const entries = Object.entries(requests ?? {});
  return Object.fromEntries(entries.map(([name, { values }]) => [name, values[index]]));
}

/** Whether CPUs, memory or GPUs are requested per call. Time limits do not count. */
export const hasPerCallSizes = (requests: CallRequests | undefined): boolean =>
  (requests?.cpusPerCall ?? requests?.memPerCall ?? requests?.gpusPerCall) !== undefined;

/** Describes where a call's value came from, as in `row 4` or `call 3`. */
export const describeOrigin = ({ column, rows }: CallValues<unknown>, index: number): string =>
  column === undefined ? `call ${index}` : `row ${rows?.[index] ?? index + 1}`;
