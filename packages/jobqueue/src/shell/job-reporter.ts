// Sends the states of a cluster's jobs to the scheduler for the dashboard. It sends a Dask log event when
// they have changed, at most once per second.
import type { JobStatus } from "@acme/protocol/dashboard";
import type { JobReport } from "../core/index.js";
import { shellLimits } from "./limits.js";
import type { WorkerFeed } from "./worker-feed.js";

interface ReportedJobs {
  /** Name of the cluster. */
  readonly cluster: string;
  /** The name that all the cluster's jobs have in the batch system. */
  readonly jobName: string;
  /** Returns the current and the recently ended jobs. */
  readonly jobs: () => { readonly now: readonly JobReport[]; readonly past: readonly JobReport[] };
}

export class JobReporter {
  readonly #feed: Pick<WorkerFeed, "reportJobs">;
  readonly #source: ReportedJobs;
  #timer: NodeJS.Timeout | undefined;
  #lastReport = "";

  constructor(feed: Pick<WorkerFeed, "reportJobs">, source: ReportedJobs) {
    this.#feed = feed;
    this.#source = source;
  }

  /** Schedules a check for changes. */
  scheduleCheck(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      this.#report();
    }, shellLimits.jobReportMs).unref();
  }

  /** Sends the final report immediately. */
  end(): void {
    clearTimeout(this.#timer);
    this.#report();
  }

  #report(): void {
    const { cluster, jobName, jobs } = this.#source;
    const { now, past } = jobs();
    const { jobsPerReport, pastJobsPerReport } = shellLimits;
    const recentlyEnded = past.slice(-pastJobsPerReport).toReversed();
    const reports = [
      ...now.slice(0, jobsPerReport - recentlyEnded.length),
      ...recentlyEnded,
    ].flatMap((report) => toDashboardStatus(report, cluster, jobName));
    const text = JSON.stringify(reports);
    if (text === this.#lastReport) return;
    this.#lastReport = text;
    void this.#feed.reportJobs(cluster, reports);
  }
}

/** Converts a report for the dashboard. Skips a job that is still being submitted, since it has no id yet. */
function toDashboardStatus(report: JobReport, cluster: string, jobName: string): JobStatus[] {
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
