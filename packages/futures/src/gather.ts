// Implements `Client.gather`: fetches every future in a nested structure, and rebuilds the structure with the
// results. values.ts does the fetching.
import { checkOptions } from "@acme/protocol";
import type { Gathered } from "./delayed.js";
import { ArgumentError } from "./errors.js";
import { Future } from "./future.js";
import { type AllOptions, requireOneOf } from "./known-options.js";
import { clientLimits } from "./limits.js";
import type { FutureRecord } from "./shell/future-record.js";
import {
  type OnAbandon,
  type WaitOptions,
  waitOptionKeys,
  waitWithCleanup,
} from "./shell/limited.js";
import type { Session } from "./shell/session.js";
import { type Collector, collect } from "./values.js";

/** Options of {@link Client.gather}. */
export interface GatherOptions extends WaitOptions {
  /** How to handle failed tasks: reject (default), or skip them and return `undefined` in their place. */
  readonly errors?: "raise" | "skip" | undefined;
}

const gatherOptionNames = Object.keys({
  errors: true,
  ...waitOptionKeys,
} satisfies AllOptions<GatherOptions>);

export function gather<T>(
  session: Session,
  nested: T,
  options: GatherOptions,
): Promise<Gathered<T, undefined>> {
  const begin = (onAbandon: OnAbandon) => gatherValues(session, nested, options, onAbandon);
  return waitWithCleanup(begin, () => "gathering", options) as Promise<Gathered<T, undefined>>;
}

async function gatherValues(
  session: Session,
  nested: unknown,
  options: GatherOptions,
  onAbandon: OnAbandon,
): Promise<unknown> {
  checkOptions(gatherOptionNames, options);
  const { errors = "raise" } = options;
  requireOneOf("errors", errors, ["raise", "skip"]);
  const values = new Map<Future, unknown>();
  replaceFutures(nested, 0, (future) => void values.set(future, undefined));
  const futures: Future[] = [];
  const records: FutureRecord[] = [];
  for (const future of values.keys()) {
    const record = future.record ?? (await future.whenRecorded().catch(onFailed));
    if (record === undefined) continue;
    futures.push(future);
    records.push(record);
  }
  const collector: Collector = {
    value: (index, value) => void values.set(futures[index] as Future, value),
    failed: (_index, error) => onFailed(error),
    unreadable: (_index, error) => {
      throw error;
    },
  };
  await collect(session, records, collector, onAbandon);
  return replaceFutures(nested, 0, (future) => values.get(future));

  function onFailed(error: unknown): undefined {
    if (errors === "raise") throw error;
    return undefined;
  }
}

/** A copy of arrays, plain objects, maps and sets in which every future is replaced. */
function replaceFutures(
  value: unknown,
  depth: number,
  replace: (future: Future) => unknown,
): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (value instanceof Future) return replace(value);
  if (depth > clientLimits.nestingDepth) {
    throw new ArgumentError(`futures are nested deeper than ${clientLimits.nestingDepth} levels`);
  }
  const recurse = (each: unknown) => replaceFutures(each, depth + 1, replace);
  if (Array.isArray(value)) return value.map(recurse);
  if (value instanceof Map) return new Map([...value].map(([key, each]) => [key, recurse(each)]));
  if (value instanceof Set) return new Set([...value].map(recurse));
  if (Object.getPrototypeOf(value) !== Object.prototype) return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, recurse(each)]));
}
