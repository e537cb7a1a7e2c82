// Decides from the states of its batch jobs whether a detached run can continue.
import type { RunJob } from "../../kept-cluster.js";

export const isAlive = ({ state, isHopeless }: RunJob): boolean => state !== "ended" && !isHopeless;

/**
 * Returns the reason to stop submitting jobs: the last jobs can never run, or the user has cancelled them.
 * Returns undefined if the run can continue.
 */
export function causeOfDeath(jobs: readonly RunJob[]): string | undefined {
  if (jobs.some(isAlive)) return undefined;
  const hopeless = jobs.find(({ state, isHopeless }) => state !== "ended" && isHopeless);
  if (hopeless !== undefined) return `job ${hopeless.name} can never run: it is ${hopeless.text}`;
  const needed = jobs.filter(({ cancelledBy }) => cancelledBy !== "run");
  const newestMs = Math.max(...needed.map(({ submittedMs = 0 }) => submittedMs));
  const last = jobs.find(
    ({ submittedMs = 0, cancelledBy }) => cancelledBy === "user" && submittedMs === newestMs,
  );
  return (
    last && `its jobs were cancelled, but not with acme cancel: job ${last.name} is ${last.text}`
  );
}
