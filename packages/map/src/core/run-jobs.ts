// Decides from the states of its batch jobs whether a detached run can continue.
import type { RunJob } from "@acme/futures";

export const isAlive = ({ state, isHopeless }: RunJob): boolean => state !== "ended" && !isHopeless;

/**
 * Returns the reason to stop submitting jobs: the last jobs can never run, or the user has cancelled them.
 * Returns undefined if the run can continue.
 */
export function stopReason(jobs: readonly RunJob[]): string | undefined {
  if (jobs.some(isAlive)) return undefined;
  const unrunnableJob = jobs.find(({ state, isHopeless }) => state !== "ended" && isHopeless);
  if (unrunnableJob !== undefined)
    return `job ${unrunnableJob.name} can never run: it is ${unrunnableJob.text}`;
  const relevantJobs = jobs.filter(({ cancelledBy }) => cancelledBy !== "run");
  const newestMs = Math.max(...relevantJobs.map(({ submittedMs = 0 }) => submittedMs));
  const cancelledJob = jobs.find(
    ({ submittedMs = 0, cancelledBy }) => cancelledBy === "user" && submittedMs === newestMs,
  );
  return (
    cancelledJob &&
    `its jobs were cancelled, but not with acme cancel: job ${cancelledJob.name} is ${cancelledJob.text}`
  );
}
