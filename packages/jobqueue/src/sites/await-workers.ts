// Waits for a cluster's first workers while showing progress, and asks the user what to do after a timeout.

import { setTimeout as sleep } from "node:timers/promises";
import type { Question } from "@acme/futures";
import { pluralize } from "@acme/runtime/text";
import type { JobReport } from "../core/index.js";
import { WorkersNotStartedError } from "../errors.js";
import type { StatusLine } from "./status-line.js";

/** The part of a cluster that `awaitWorkers` uses. */
export interface StartingCluster {
  readonly nWorkers: number;
  readonly nRegistered: number;
  jobs(): JobReport[];
  waitForWorkers(count: number, options: { signal: AbortSignal }): Promise<void>;
}

interface AwaitOptions {
  /** The number of workers to wait for. */
  readonly atLeast: number;
  readonly timeoutMs: number;
  /** How long the prompt waits before it takes its default answer. */
  readonly answerMs: number;
  /** Prompts the user. Null if the program is not interactive. */
  readonly prompt: ((question: Question) => Promise<string>) | null;
  /** Whether to keep waiting by default, instead of giving up, if no worker has started by the timeout. */
  readonly keepsWaiting?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
}

const tickMs = 1_000;

/**
 * Waits for the first workers.
 *
 * @returns false if the user chose to abort
 * @throws WorkersNotStartedError; the signal's reason
 */
export async function awaitWorkers(
  cluster: StartingCluster,
  statusLine: StatusLine,
  options: AwaitOptions,
): Promise<boolean> {
  if (options.atLeast === 0) return true;
  const startMs = performance.now();
  let timeoutMs = options.timeoutMs;
  const stop = new AbortController();
  const signals = options.signal === undefined ? [] : [options.signal];
  const signal = AbortSignal.any([stop.signal, ...signals]);
  const workersReady = cluster.waitForWorkers(options.atLeast, { signal });
  // Avoid an unhandled rejection. The loop below awaits this promise.
  workersReady.catch(() => {});
  const showStatus = (elapsedMs: number) => {
    const progress = startupProgress(cluster);
    // With `keepsWaiting`, the timeout ends only the wait for further workers.
    const lacksSome = progress.ready > 0 && progress.ready < options.atLeast;
    const canTimeOut = !options.keepsWaiting || lacksSome;
    statusLine.show({ ...progress, elapsedMs, timeoutMs: canTimeOut ? timeoutMs : undefined });
  };
  try {
    for (;;) {
      const elapsedMs = performance.now() - startMs;
      showStatus(elapsedMs);
      const pause = sleep(Math.min(tickMs, Math.max(timeoutMs - elapsedMs, 0)), "tick" as const);
      if ((await Promise.race([workersReady, pause])) !== "tick") break;
      if (performance.now() - startMs < timeoutMs) continue;
      const decision = await handleLateWorkers(cluster, statusLine, options);
      if (decision !== "keep") return decision === "continue";
      timeoutMs = performance.now() - startMs + options.timeoutMs;
    }
    showStatus(performance.now() - startMs);
    return true;
  } finally {
    statusLine.end();
    stop.abort();
  }
}

/** After a timeout: keep waiting, continue with the workers that are ready, or abort. */
type Decision = "keep" | "continue" | "stop";

async function handleLateWorkers(
  cluster: StartingCluster,
  statusLine: StatusLine,
  { timeoutMs, answerMs, prompt, keepsWaiting = false }: AwaitOptions,
): Promise<Decision> {
  const { ready, wanted, others } = startupProgress(cluster);
  if (prompt === null && ready === 0 && keepsWaiting) return "keep";
  statusLine.end();
  if (prompt === null && ready === 0) {
    const reason = others === "" ? "" : ` (${others})`;
    const message = `No worker started within ${Math.round(timeoutMs / 1000)} s${reason}`;
    throw new WorkersNotStartedError(
      `${message}: wait longer with timeout, or choose another partition`,
    );
  }
  if (prompt === null) {
    statusLine.print(
      `only ${ready} of ${pluralize(wanted, "worker")} so far: continuing, the others join as they start`,
    );
    return "continue";
  }
  const keepChoice = `[k]eep waiting for ${Math.round(timeoutMs / 1000)} s`;
  const text =
    ready === 0
      ? `No worker yet. ${keepChoice} or [a]bort?`
      : `${ready} of ${pluralize(wanted, "worker")}. ${keepChoice}, [a]bort, or [c]ontinue with ${ready}?`;
  const noWorkerAnswers = keepsWaiting ? ["k", "a"] : ["a", "k"];
  const answers = ready === 0 ? noWorkerAnswers : ["c", "k", "a"];
  const answer = await prompt({ text, answers, waitMs: answerMs });
  return answer === "k" ? "keep" : answer === "c" ? "continue" : "stop";
}

function startupProgress(cluster: StartingCluster) {
  const { nRegistered: ready, nWorkers: wanted } = cluster;
  return { ready, wanted, others: describeJobs(cluster.jobs()) };
}

/** Summarizes the jobs that have no workers yet, such as `2 pending: Resources, 1 starting`. */
function describeJobs(jobs: readonly JobReport[]): string {
  const counts = new Map<string, number>();
  for (const { workers, phase, batchState, reason } of jobs) {
    if (workers > 0 || phase === "over") continue;
    // For a running job without workers, our phase is more informative than RUNNING.
    const word = batchState === "" || batchState === "RUNNING" ? phase : batchState;
    const state = word.toLowerCase();
    const text = reason === "" ? state : `${state}: ${reason}`;
    counts.set(text, (counts.get(text) ?? 0) + 1);
  }
  return [...counts].map(([text, count]) => `${count} ${text}`).join(", ");
}
