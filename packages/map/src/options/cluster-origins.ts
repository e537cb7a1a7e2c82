// The names under which a session records where it ran, and the options that had no effect there.
import { thisMachineTitle } from "@acme/futures";
import { ownedClusterOptions, submissionOptionNames } from "./cluster-options.js";

/** The places whose workers the map did not start. Run folders store these texts. */
export const existingOrigins = Object.freeze({
  here: "this process",
  given: "the given client",
  current: "the current client",
  task: "the cluster that runs this task",
});

/** Returns the options about workers and the submission of jobs that a session ignored. */
export function ignoredOptionNames(origin: unknown, isInAllocation: boolean): readonly string[] {
  if (Object.values(existingOrigins).some((one) => one === origin)) return ownedClusterOptions;
  return origin === thisMachineTitle || isInAllocation ? submissionOptionNames : [];
}
