// Collects the counts and failures of one session (a start or resume) of a map. failure-text.ts formats
// them.
import { errorKind } from "@acme/protocol/dashboard";
import type { MapFailure } from "../errors/map-errors.js";
import { failureKind, newsText } from "./failure-text.js";
import { messageLimits } from "./limits.js";

/** Progress and failures of a {@link MapRun}. */
export interface MapReport {
  /** State of the run. */
  readonly status: "waiting" | "running" | "complete" | "failed" | "cancelled";
  /** Total number of calls; Infinity until lazy inputs are exhausted. */
  readonly total: number;
  /** Number of calls with a result, including those from earlier runs. */
  readonly done: number;
  /** Number of failed calls. */
  readonly failed: number;
  /** Number of results reused from an earlier run. */
  readonly resumed: number;
  /** Number of failed attempts that were retried. */
  readonly retried: number;
  /** Details of the first failures. */
  readonly failures: readonly MapFailure[];
  /** Indexes of all failed calls, in completion order. */
  readonly failedIndexes: readonly number[];
  /** Elapsed time in milliseconds. */
  readonly elapsedMs: number;
}

/** The writable side of a `MapReport`, which a session updates between `begin` and `end`. */
export class MapReportBuilder implements MapReport {
  status: MapReport["status"] = "waiting";
  total: number;
  done = 0;
  resumed = 0;
  retried = 0;
  readonly failures: MapFailure[] = [];
  readonly failedIndexes: number[] = [];
  /** The number of failures of each kind, including failures whose details are not kept. */
  readonly failuresOfKind = new Map<string, number>();
  /** The number of failures for each `errorKind`, the grouping that the dashboard uses. */
  readonly errorKinds = new Map<string, number>();
  /** Called for every failure, even if its details are not kept. */
  onFailure: ((failure: MapFailure) => void) | undefined;
  #startMs = performance.now();
  #endMs: number | undefined;

  constructor(total: number) {
    this.total = total;
  }

  get failed(): number {
    return this.failedIndexes.length;
  }

  /** Whether this session has ended any call. */
  get hasComputed(): boolean {
    return this.done > this.resumed || this.failed > 0;
  }

  get elapsedMs(): number {
    return (this.#endMs ?? performance.now()) - this.#startMs;
  }

  /** The fields needed to format a failure message. */
  get failureSummary() {
    const { total: count, done, failures, failedIndexes, failuresOfKind } = this;
    return { count, done, failures, failedIndexes, failuresOfKind };
  }

  begin(): void {
    this.status = "running";
    this.#startMs = performance.now();
  }

  recordFailure(failure: MapFailure): void {
    if (this.failures.length < messageLimits.failuresKept) this.failures.push(failure);
    this.failedIndexes.push(failure.index);
    this.onFailure?.(failure);
    increment(this.failuresOfKind, failureKind(failure));
    increment(this.errorKinds, errorKind(newsText(failure.error)));
  }

  end(status: "complete" | "failed" | "cancelled"): void {
    this.#endMs = performance.now();
    this.status = status;
    this.total = status === "complete" ? this.done + this.failed : this.total;
  }
}

function increment(counts: Map<string, number>, kind: string): void {
  const count = counts.get(kind);
  if (count === undefined && counts.size >= messageLimits.failuresKept) return;
  counts.set(kind, (count ?? 0) + 1);
}
