// The environment variable through which a batch job tells the calls of a batch script how much time they have.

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
