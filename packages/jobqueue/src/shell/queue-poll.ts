// Queries the batch system for the states of our jobs. If the normal query is rejected or cannot be parsed,
// it switches permanently to the driver's fallback. For systems that need a separate query, it also checks
// whether pending jobs can ever run.

import { sharedQuery } from "@acme/runtime";
import { getOrInsert } from "@acme/runtime/values";
import { slotName } from "../core/index.js";
import type { BatchDriver, JobRef, JobStatus, Poll } from "../drivers/driver.js";
import { BatchOutputError, CommandError } from "../errors.js";
import type { CommandRunner } from "./commands.js";
import { shellLimits } from "./limits.js";

/** A per-process cache of the batch system's version output, by command and PATH. */
const versionCache = new Map<string, Promise<string>>();

type AnswerListener = (statuses: readonly JobStatus[]) => unknown;

export class QueuePoll {
  readonly #driver: BatchDriver;
  readonly #commands: CommandRunner;
  readonly #onAnswer: AnswerListener | undefined;
  #usesFallback = false;
  #neverRunsReason: string | null = null;
  #feasibilityCheckAtMs = 0;

  /** @param onAnswer - receives each successful answer before the caller does; it must not throw */
  constructor(driver: BatchDriver, commands: CommandRunner, onAnswer?: AnswerListener) {
    this.#onAnswer = onAnswer;
    this.#driver = driver;
    this.#commands = commands;
  }

  /** @throws CommandError, BatchOutputError */
  async query(refs: readonly JobRef[]): Promise<JobStatus[]> {
    const statuses = withClusters(refs, await this.#queryStates(refs));
    await this.#onAnswer?.(statuses);
    if (this.#driver.prospects === undefined) return statuses;
    const slotNames = new Set(refs.map(slotName));
    const isOurPendingJob = ({ ref, state }: JobStatus) =>
      state === "pending" && slotNames.has(slotName(ref));
    const firstPending = statuses.find(isOurPendingJob);
    const reason =
      firstPending === undefined ? null : await this.#checkFeasibility(firstPending.ref);
    if (reason === null) return statuses;
    return statuses.map((one) =>
      isOurPendingJob(one) ? { ...one, reason, isHopeless: true } : one,
    );
  }

  /** Returns a job's status, null if the queue does not list it, or "silent" if the query failed. */
  async queryOne(ref: JobRef): Promise<JobStatus | "silent" | null> {
    const statuses = await this.query([ref]).catch(() => null);
    if (statuses === null) return "silent";
    return statuses.find((status) => slotName(status.ref) === slotName(ref)) ?? null;
  }

  /** Returns whether a job has ended. Returns false if the query failed. */
  async hasEnded(ref: JobRef): Promise<boolean> {
    const status = await this.queryOne(ref);
    return status === null || (status !== "silent" && status.state === "ended");
  }

  /** Returns why a job can never run, or null. A cluster's jobs are identical, so checking one is enough. */
  async #checkFeasibility(ref: JobRef): Promise<string | null> {
    const { prospects } = this.#driver;
    const nowMs = performance.now();
    if (prospects === undefined || nowMs < this.#feasibilityCheckAtMs) return this.#neverRunsReason;
    this.#feasibilityCheckAtMs = nowMs + shellLimits.feasibilityCheckMs;
    // If the query fails, assume that the job can still run.
    const stdout = await this.#commands.run(prospects.question(ref)).catch(() => "");
    this.#neverRunsReason = prospects.whyNever(stdout);
    return this.#neverRunsReason;
  }

  async #queryStates(refs: readonly JobRef[]): Promise<JobStatus[]> {
    const { fallback } = this.#driver;
    if (fallback === undefined || !this.#usesFallback) {
      try {
        return await this.#queryWith(await this.#initialMethod(), refs);
      } catch (error) {
        if (!isRefusal(error) || fallback === undefined) throw error;
      }
    }
    const statuses = await this.#queryWith(fallback, refs);
    this.#usesFallback = true;
    return statuses;
  }

  /** Returns the query to try before the fallback: the driver's `narrower` one if the installed version needs it. */
  async #initialMethod(): Promise<Poll> {
    const { narrower } = this.#driver;
    if (narrower === undefined) return this.#driver;
    const queryVersion = () => this.#commands.run(narrower.question).catch(() => "");
    const version = await getOrInsert(
      versionCache,
      `${narrower.question.argv} ${process.env.PATH}`,
      queryVersion,
    );
    return narrower.isNeeded(version) ? narrower : this.#driver;
  }

  async #queryWith(method: Poll, refs: readonly JobRef[]): Promise<JobStatus[]> {
    const command = method.poll(refs);
    const stdout = await sharedQuery(command.argv, () => this.#commands.run(command));
    return method.parsePoll(stdout, Date.now());
  }
}

/** At multi-cluster sites, copies each job's cluster from the request, since the output does not include it. */
function withClusters(refs: readonly JobRef[], statuses: JobStatus[]): JobStatus[] {
  if (refs.every(({ cluster }) => cluster === undefined)) return statuses;
  const clusterByJobId = new Map(refs.map(({ jobId, cluster }) => [jobId, cluster]));
  const [defaultCluster] = clusterByJobId.values();
  return statuses.map((status) => {
    const cluster = clusterByJobId.get(status.ref.jobId) ?? defaultCluster;
    return { ...status, ref: { ...status.ref, cluster } };
  });
}

const isRefusal = (error: unknown): boolean =>
  error instanceof BatchOutputError || (error instanceof CommandError && !error.transient);
