// Whether a detached run can still count on its jobs.
// Pure: asks no batch system.
import type { RunJob } from "../../kept-cluster.js";

export const isAlive = ({ state, isHopeless }: RunJob): boolean => state !== "ended" && !isHopeless;

/** @returns why no job must be submitted again: the last ones can never run, or the user has cancelled them */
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
