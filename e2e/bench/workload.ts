// What a workload of the benchmark is: what it measures, on which systems, and how one repetition
// runs on one of them. How figures are compared is not known here.
import type { EnvironmentName } from "#e2e/harness/python-environments.js";
import type { Repetition, SystemName } from "./repetition.js";

/**
 * Figures of one repetition. A name ends with the unit in brackets, as in "rate (tasks/s)". More is
 * better where the unit ends with "/s", otherwise less.
 */
export type Sample = Readonly<Record<string, number>>;

export interface Workload {
  readonly name: string;
  readonly measures: string;
  /** What acme is compared with. */
  readonly others: readonly SystemName[];
  /** The Python environment of all systems. Default: each has that of its own name. */
  readonly environment?: EnvironmentName;
  /** Its connections are never encrypted. */
  readonly insecure?: true;
  /** Left out of a quick run, unless it is named. */
  readonly slow?: true;
  /** It takes minutes, and its batch jobs look like other programs: one repetition, never repeated. */
  readonly once?: true;
  /** @throws if a result is wrong */
  run(repetition: Repetition): Promise<Sample>;
}
