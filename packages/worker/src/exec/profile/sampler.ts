// Runs the sampling profiler in executors on demand. Each request keeps it on for a while, after which it
// is switched off completely. Corresponds to trigger_profile in Dask's Worker, which is always on.
import { setTimeout as sleep } from "node:timers/promises";
import { keySplit } from "@acme/protocol";
import type { Logger } from "@acme/runtime";
import type { ExecLimits } from "../../limits.js";
import type { Executor } from "../executor.js";
import { type InspectorConnection, ThreadInspector } from "./inspection.js";
import {
  type CallTree,
  type CpuNode,
  type CpuProfile,
  type SampleQuery,
  Samples,
} from "./samples.js";

interface SampledExecutor {
  readonly inspector: InspectorConnection;
  /** Whether a request is pending. This can last long, because native code cannot be interrupted. */
  hasPendingRequest: boolean;
  /** When its samples were fetched last, and how long that took. */
  fetchedMs: number;
  durationMs: number;
}

/** An expression for V8's own console, since a task may have replaced the global one. */
const consoleExpression = 'process.getBuiltinModule("node:inspector").console';

/**
 * One per worker. The first call of `tree` starts sampling, and `end` stops it, at the latest `samplingMs`
 * after the last call. The collected samples are kept, and a later `tree` starts sampling again.
 */
export class Sampler {
  readonly #executors: () => readonly Executor[];
  readonly #limits: ExecLimits;
  readonly #logger: Logger | undefined;
  readonly #samples: Samples;
  readonly #sampled = new Map<Executor, SampledExecutor>();
  /** Defined while sampling is on. */
  #threads: Promise<ThreadInspector | null> | undefined;
  #syncTimer: NodeJS.Timeout | undefined;
  #endTimer: NodeJS.Timeout | undefined;

  /** @param executors - returns the current executors */
  constructor(
    executors: () => readonly Executor[],
    limits: ExecLimits,
    logger: Logger | undefined,
  ) {
    this.#executors = executors;
    this.#limits = limits;
    this.#logger = logger;
    this.#samples = new Samples(limits);
  }

  /** Returns the profile collected so far, and starts or extends sampling. */
  async tree(query: SampleQuery): Promise<CallTree> {
    const { samplingMs, firstSamplesMs } = this.#limits;
    const nowMs = Date.now();
    const isFirstRequest = this.#threads === undefined;
    this.#threads ??= this.#open();
    this.#endTimer?.refresh();
    this.#endTimer ??= setTimeout(() => this.end(), samplingMs).unref();
    await this.#syncExecutors();
    const includesNow = query.startMs < nowMs && query.stopMs > nowMs;
    const isBusy = this.#executors().some(({ executions }) => executions.size > 0);
    if (isFirstRequest && includesNow && isBusy) await sleep(firstSamplesMs);
    // Fetching samples pauses the task, so polling requests are throttled and may see slightly old data. A
    // request for a time range always gets the latest samples.
    const share = query.startMs > 0 ? Number.POSITIVE_INFINITY : this.#limits.samplesShare;
    const isDue = ([, { fetchedMs, durationMs }]: [Executor, SampledExecutor]) =>
      performance.now() - fetchedMs >= durationMs / share;
    const dueExecutors = [...this.#sampled].filter(isDue);
    await this.#withTimeout(dueExecutors.map((one) => this.#collect(...one)));
    return this.#samples.tree(query);
  }

  end(): void {
    clearTimeout(this.#endTimer);
    clearInterval(this.#syncTimer);
    this.#endTimer = undefined;
    const disableCalls = [...this.#sampled].map(([executor, { inspector }]) => {
      executor.endedTasks = undefined;
      return inspector.call("Profiler.disable");
    });
    this.#sampled.clear();
    const threadsPromise = this.#threads;
    this.#threads = undefined;
    // Wait for `Profiler.disable`, because a busy thread would miss the disconnect and keep sampling.
    void settleAll(disableCalls).then(async () => (await threadsPromise)?.close());
  }

  async #open(): Promise<ThreadInspector | null> {
    this.#syncTimer = setInterval(
      () => void this.#syncExecutors(),
      this.#limits.syncExecutorsMs,
    ).unref();
    try {
      return await ThreadInspector.open();
    } catch (error) {
      this.#logger?.warn({ err: error }, "Threads cannot be sampled: node has no inspector here");
      return null;
    }
  }

  /** Starts sampling new executors, and forgets those that have exited. */
  async #syncExecutors(): Promise<void> {
    const threadsPromise = this.#threads;
    const threads = await threadsPromise;
    if (threadsPromise !== this.#threads || threads == null) return;
    const executors = new Set(this.#executors());
    for (const executor of this.#sampled.keys()) {
      if (!executors.has(executor)) this.#sampled.delete(executor);
    }
    const startCalls: Promise<void>[] = [];
    for (const executor of executors) {
      if (this.#sampled.has(executor)) continue;
      const inspector = executor.inspector(threads);
      if (inspector !== undefined) startCalls.push(this.#startSampling(executor, inspector));
    }
    await this.#withTimeout(startCalls);
  }

  async #startSampling(executor: Executor, inspector: InspectorConnection): Promise<void> {
    const sampled = { inspector, hasPendingRequest: true, fetchedMs: 0, durationMs: 0 };
    this.#sampled.set(executor, sampled);
    executor.endedTasks = [];
    const commands: [string, { interval: number }?][] = [
      ["Profiler.enable"],
      ["Profiler.setSamplingInterval", { interval: this.#limits.sampleMs * 1000 }],
      ["Profiler.start"],
    ];
    // Inlined functions appear only in code that was compiled during profiling. Briefly enabling coverage
    // makes V8 recompile everything.
    if (process.env.NODE_V8_COVERAGE === undefined) {
      commands.push(["Profiler.startPreciseCoverage"], ["Profiler.stopPreciseCoverage"]);
    }
    await settleAll(commands.map(([method, params]) => inspector.call(method, params)));
    sampled.hasPendingRequest = false;
  }

  async #collect(executor: Executor, sampled: SampledExecutor): Promise<void> {
    if (sampled.hasPendingRequest) return;
    sampled.hasPendingRequest = true;
    const { inspector } = sampled;
    const requestedAtMs = performance.now();
    // When its last profile ends, V8 discards its code map and can no longer attribute loops that were
    // optimized while running. A second profile therefore bridges the gap between stop and start.
    const [, stopReply] = await settleAll([
      inspector.call("Runtime.evaluate", { expression: `${consoleExpression}.profile("acme")` }),
      inspector.call("Profiler.stop"),
      inspector.call("Profiler.start"),
      inspector.call("Runtime.evaluate", { expression: `${consoleExpression}.profileEnd("acme")` }),
    ]);
    sampled.hasPendingRequest = false;
    sampled.fetchedMs = performance.now();
    sampled.durationMs = sampled.fetchedMs - requestedAtMs;
    if (stopReply === undefined) return;
    const profile = stopReply.profile as unknown as CpuProfile;
    await restoreLineNumbers(inspector, profile.nodes);
    if (executor.endedTasks === undefined) return;
    const current = executor.executions.first;
    this.#samples.add(profile, {
      ended: executor.endedTasks,
      running: current && keySplit(current.instruction.key),
      clockMs: Date.now() - Number(process.hrtime.bigint() / 1000n) / 1000,
    });
    executor.endedTasks = [];
  }

  async #withTimeout(calls: readonly Promise<void>[]): Promise<void> {
    if (calls.length === 0) return;
    const timeout = new AbortController();
    const { samplesAnswerMs } = this.#limits;
    const timer = sleep(samplesAnswerMs, undefined, { signal: timeout.signal }).catch(() => {});
    await Promise.race([Promise.all(calls), timer]);
    timeout.abort();
  }
}

/** Restores line numbers from the thread's source maps, because TypeScript loaders put a module on one line. */
async function restoreLineNumbers(
  inspector: InspectorConnection,
  nodes: readonly CpuNode[],
): Promise<void> {
  const frames = nodes.map(({ callFrame }) => callFrame);
  const framesToMap = frames.filter(({ url, lineNumber, columnNumber }) => {
    return lineNumber === 0 && columnNumber > 0 && /\.[cm]?tsx?(?:\?|$)/.test(url);
  });
  if (framesToMap.length === 0) return;
  const positionsJson = JSON.stringify(
    framesToMap.map(({ url, columnNumber }) => [url, columnNumber]),
  );
  const expression = `${positionsJson}.map(([url, column]) => process.getBuiltinModule("node:module")
    .findSourceMap(url)?.findEntry(0, column)?.originalLine ?? 0)`;
  const [reply] = await settleAll([
    inspector.call("Runtime.evaluate", { expression, returnByValue: true }),
  ]);
  const { value } = (reply?.result ?? {}) as { value?: readonly number[] };
  for (const [at, frame] of framesToMap.entries()) frame.lineNumber = value?.[at] ?? 0;
}

/** Waits for all answers. A failed call yields undefined, which usually means that the thread has exited. */
async function settleAll<T>(calls: readonly Promise<T>[]): Promise<(T | undefined)[]> {
  const settled = await Promise.allSettled(calls);
  return settled.map((one) => (one.status === "fulfilled" ? one.value : undefined));
}
