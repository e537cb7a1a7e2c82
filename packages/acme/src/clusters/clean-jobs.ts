// Implements `acme jobs clean`, which cancels orphaned jobs or all jobs of one cluster. It lists the jobs
// first and, unless `--yes` is given, asks for confirmation.

import { createInterface } from "node:readline/promises";
import { cancelJobs } from "@acme/jobqueue";
import { UsageError } from "@acme/protocol";
import { pluralize } from "@acme/runtime/text";
import { jobsText, type ListedJobs, listJobs } from "./jobs.js";

interface CleanOptions {
  /** The cluster whose jobs to cancel. If undefined, all orphaned jobs are cancelled. */
  readonly cluster: string | undefined;
  /** Whether to skip the confirmation. */
  readonly skipsConfirmation: boolean;
  readonly print: (text: string) => void;
}

/**
 * Cancels the selected jobs. Returns false if the user did not confirm.
 *
 * @throws UsageError for a cluster without jobs; NoQueueError, CommandError, BatchOutputError
 */
export async function cleanJobs({
  cluster,
  skipsConfirmation,
  print,
}: CleanOptions): Promise<boolean> {
  const allJobs = await listJobs();
  const selectedJobs = allJobs.filter((job) =>
    cluster === undefined ? job.owner === "gone" : job.cluster === cluster,
  );
  if (selectedJobs.length === 0) {
    if (cluster !== undefined) throw new UsageError(noJobsMessage(cluster, allJobs));
    const keptJobsNote =
      allJobs.length > 0
        ? ` ${jobCountText(allJobs)} of clusters that may still be running were kept.`
        : "";
    print(`No orphaned jobs.${keptJobsNote}\n`);
    return true;
  }
  print(jobsText(selectedJobs));
  if (!skipsConfirmation && !(await confirmCleanup(selectedJobs, print))) return false;
  await cancelJobs(selectedJobs);
  for (const { name, cluster: owner } of selectedJobs) print(`cancelled ${name} of ${owner}\n`);
  return true;
}

function noJobsMessage(cluster: string, allJobs: readonly ListedJobs[]): string {
  const names = [...new Set(allJobs.map((job) => job.cluster))].join(", ");
  const clustersText = names === "" ? "no cluster has any" : `clusters with jobs: ${names}`;
  return `The cluster ${cluster} has no jobs in the queue; ${clustersText}`;
}

async function confirmCleanup(
  jobs: readonly ListedJobs[],
  print: (text: string) => void,
): Promise<boolean> {
  if (process.stdin.isTTY !== true) {
    print("Nothing was cancelled: confirmation needs a terminal. Use --yes to skip it.\n");
    return false;
  }
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  try {
    const answer = await terminal.question(`Cancel ${jobCountText(jobs)}, [y]es or [n]o? [n] `);
    if (/^y/i.test(answer.trim())) return true;
  } finally {
    terminal.close();
  }
  print("Nothing was cancelled.\n");
  return false;
}

function jobCountText(jobs: readonly ListedJobs[]): string {
  const count = jobs.reduce((sum, { refs }) => sum + refs.length, 0);
  return pluralize(count, "job");
}
