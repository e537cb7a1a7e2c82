// What a cluster of jobs tells its scheduler of them, for the dashboard: a message of dask's events when
// something has changed, and not more than one a second. Decides nothing about jobs.
import type { JobStatus } from "@acme/protocol/dashboard";
import type { JobReport } from "../core/index.js";
import { shellLimits } from "./limits.js";
import type { WorkerFeed } from "./worker-feed.js";

interface ToldJobs {
  /** Name of the cluster. */
  readonly cluster: string;
  /** Of all its jobs. */
  readonly jobName: string;
  /** As of now. */
  readonly jobs: () => { readonly now: readonly JobReport[]; readonly past: readonly JobReport[] };
}

export class JobReporter {
  readonly #feed: Pick<WorkerFeed, "tellJobs">;
  readonly #about: ToldJobs;
  #timer: NodeJS.Timeout | undefined;
  #said = "";

  constructor(feed: Pick<WorkerFeed, "tellJobs">, about: ToldJobs) {
    this.#feed = feed;
    this.#about = about;
  }

  /** Something may have changed. */
  look(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      this.#tell();
    }, shellLimits.jobReportMs).unref();
  }

  /** Nothing will change any more. */
  end(): void {
    clearTimeout(this.#timer);
    this.#tell();
  }

  #tell(): void {
    const { cluster, jobName, jobs } = this.#about;
    const { now, past } = jobs();
    const { jobsPerReport, pastJobsPerReport } = shellLimits;
    const last = past.slice(-pastJobsPerReport).toReversed();
    const told = [...now.slice(0, jobsPerReport - last.length), ...last].flatMap((report) =>
      statusOf(report, cluster, jobName),
    );
    const text = JSON.stringify(told);
    if (text === this.#said) return;
    this.#said = text;
    void this.#feed.tellJobs(cluster, told);
  }
}

/** Nothing of a job that is being submitted: it has no name yet. */
function statusOf(report: JobReport, cluster: string, jobName: string): JobStatus[] {
  const { name: id, phase, batchState, outcome, reason, startMs, workers } = report;
  if (id === null) return [];
  return [
    {
      cluster,
      id,
      name: jobName,
      state: (phase === "over" ? outcome : batchState) || phase,
      reason: reason || null,
      expectedStartMs: phase === "queued" ? startMs : null,
      workers,
    },
  ];
}
