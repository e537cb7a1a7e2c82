// When the calls of a map run a batch script, they need two facts about the job around them: how much time they have,
// and which thread limits were set before the worker started. The job script exports each as an environment variable.
// This file writes those `export` lines and parses the values.
import { threadVariables } from "../text/thread-variables.js";

export const scriptJobVariable = "ACME_SCRIPT_JOB";

/** The times of a job that runs a batch script's calls. A limit is Infinity if there is none. */
export interface ScriptJobTimes {
  /** When the job started, on its node's clock. */
  readonly startMs: number;
  readonly callLimitMs: number;
  readonly jobLimitMs: number;
}

/** Returns the line of the job script that sets the variable. */
export const exportScriptJob = (callLimitMs: number, jobLimitMs: number): string =>
  `export ${scriptJobVariable}="$(date +%s)000 ${callLimitMs} ${jobLimitMs}"`;

export function parseScriptJob(value: string | undefined): ScriptJobTimes | undefined {
  if (!value) return undefined;
  const [startMs = 0, callLimitMs = 0, jobLimitMs = 0] = value.split(" ").map(Number);
  return { startMs, callLimitMs, jobLimitMs };
}

export const scriptThreadsVariable = "ACME_SCRIPT_THREADS";

/** The line of the job script that saves the thread limits, which a site's `TaskProlog` may have set. */
export const exportScriptThreads = `export ${scriptThreadsVariable}="${threadVariables
  .map((name) => `\${${name}:-}`)
  .join(":")}"`;

/** Returns those thread limits that were set. */
export function parseScriptThreads(value = ""): Record<string, string> {
  const limits = value.split(":");
  return Object.fromEntries(
    threadVariables.flatMap((name, at) => (limits[at] ? [[name, limits[at]]] : [])),
  );
}
