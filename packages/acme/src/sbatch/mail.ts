// Sends the mail of `--mail-type` once for a run. Compute nodes often have no mailer, and the worker jobs would
// each send their own mail. So an empty job with the run's name and outcome is submitted, and SLURM reports that.
import { shellQuote } from "@acme/runtime/text";
import type { Directives } from "./directives.js";

const endTypes = /^(?:END|FAIL|TIME_LIMIT)$/;

const hasMailType = (directives: Directives, types: RegExp): boolean =>
  (directives.get("mail-type") ?? "")
    .toUpperCase()
    .split(",")
    .some((type) => type === "ALL" || types.test(type));

/** The script's `SBATCH_*` variables would give the empty job its GPUs or its array. */
const unsetVariables = String.raw`unset $(env | sed -n 's/^\(SBATCH_[A-Z0-9_]*\)=.*/\1/p')`;

/** What the empty jobs of a submission have in common. */
export interface MailJob {
  readonly directives: Directives;
  readonly jobName: string;
  /** The options with which the site runs so small a job. */
  readonly options: readonly string[];
}

/** Whether the submission sends mail through an empty job. */
export const needsMailJob = (directives: Directives): boolean =>
  hasMailType(directives, /^BEGIN$/) ||
  (hasMailType(directives, endTypes) && !directives.has("parsable"));

/** Returns a shell command that submits the empty job. */
function mailJobCommand(
  { directives, jobName, options }: MailJob,
  ...extraOptions: string[]
): string {
  const inherited = (...names: string[]) =>
    names.filter((name) => directives.has(name)).map((name) => `--${name}=${directives.get(name)}`);
  const fixedArgs = [`--job-name=${jobName}`, "--quiet", "--time=1", "--output=/dev/null"];
  const sbatchLine = (siteOptions: readonly string[]) =>
    ["sbatch", ...siteOptions, ...fixedArgs, ...inherited("mail-user"), ...extraOptions]
      .map(shellQuote)
      .join(" ");
  // The script's reservation may have ended by then.
  const unreserved = options.filter((option) => !option.startsWith("--reservation="));
  const lines = new Set([options, unreserved, inherited("account", "clusters")].map(sbatchLine));
  return `(${unsetVariables}; ${[...lines].join(" || ")})`;
}

/** Returns the shell command for the mail at the end of the run, or undefined if no empty job sends one. */
export function endMailCommand(job: MailJob): string | undefined {
  const { directives } = job;
  if (!hasMailType(directives, endTypes) || directives.has("parsable")) return undefined;
  const onSuccess = hasMailType(directives, /^END$/)
    ? mailJobCommand(job, "--mail-type=END", "--wrap=true")
    : ":";
  const onFailure = mailJobCommand(job, "--mail-type=FAIL", "--wrap=false");
  return `if [ "$ACME_RUN_STATE" = done ]; then ${onSuccess}; else ${onFailure}; fi`;
}

/** Returns the options with which the job of `--parsable` sends the mail at the end, in place of an empty job. */
export function endMailOptions(directives: Directives): string[] {
  if (!hasMailType(directives, endTypes)) return [];
  const user = directives.get("mail-user");
  const types = hasMailType(directives, /^END$/) ? "END,FAIL" : "FAIL";
  return [`--mail-type=${types}`, ...(user === undefined ? [] : [`--mail-user=${user}`])];
}

/** Returns the shell command for the mail at the start of the run's first job, or undefined if none is wanted. */
export function beginMailCommand(job: MailJob, firstJob: string): string | undefined {
  if (!hasMailType(job.directives, /^BEGIN$/)) return undefined;
  return mailJobCommand(job, "--mail-type=BEGIN", `--dependency=after:${firstJob}`, "--wrap=true");
}
