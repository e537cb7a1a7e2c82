// Sends the mail of `--mail-type` once for a run. Compute nodes often have no mailer, and the worker jobs would
// each send their own mail. So an empty job with the run's name and outcome is submitted, and SLURM reports that.
import { shellQuote } from "@acme/runtime/text";
import type { Directives } from "./directives.js";

const hasMailType = (directives: Directives, types: RegExp): boolean =>
  (directives.get("mail-type") ?? "")
    .toUpperCase()
    .split(",")
    .some((type) => type === "ALL" || types.test(type));

/** The script's `SBATCH_*` variables would give the empty job its GPUs or its array. */
const unsetVariables = String.raw`unset $(env | sed -n 's/^\(SBATCH_[A-Z0-9_]*\)=.*/\1/p')`;

/** Returns a shell command that submits the empty job. */
function mailJobCommand(
  directives: Directives,
  jobName: string,
  ...extraOptions: string[]
): string {
  const sbatchLine = (names: readonly string[]) => {
    const inheritedArgs = names
      .filter((name) => directives.has(name))
      .map((name) => `--${name}=${directives.get(name)}`);
    const fixedArgs = [`--job-name=${jobName}`, "--quiet", "--time=1", "--output=/dev/null"];
    return ["sbatch", ...fixedArgs, ...inheritedArgs, ...extraOptions].map(shellQuote).join(" ");
  };
  const minimalOptions = ["mail-user", "account", "clusters"];
  // The run's partition may refuse a job without GPUs.
  const fullOptions = [...minimalOptions, "partition", "qos", "reservation", "constraint"];
  return `(${unsetVariables}; ${sbatchLine(fullOptions)} || ${sbatchLine(minimalOptions)})`;
}

/** Returns the shell command for the mail at the end of the run, or undefined if none is wanted. */
export function endMailCommand(directives: Directives, jobName: string): string | undefined {
  if (!hasMailType(directives, /^(?:END|FAIL|TIME_LIMIT)$/)) return undefined;
  const onSuccess = hasMailType(directives, /^END$/)
    ? mailJobCommand(directives, jobName, "--mail-type=END", "--wrap=true")
    : ":";
  const onFailure = mailJobCommand(directives, jobName, "--mail-type=FAIL", "--wrap=false");
  return `if [ "$ACME_RUN_STATE" = done ]; then ${onSuccess}; else ${onFailure}; fi`;
}

/** Returns the options with which the job of `--parsable` sends the mail at the end, in place of an empty job. */
export function endMailOptions(directives: Directives): string[] {
  if (!hasMailType(directives, /^(?:END|FAIL|TIME_LIMIT)$/)) return [];
  const user = directives.get("mail-user");
  const types = hasMailType(directives, /^END$/) ? "END,FAIL" : "FAIL";
  return [`--mail-type=${types}`, ...(user === undefined ? [] : [`--mail-user=${user}`])];
}

/** Returns the shell command for the mail at the start of the run's first job, or undefined if none is wanted. */
export function beginMailCommand(
  directives: Directives,
  jobName: string,
  firstJob: string,
): string | undefined {
  if (!hasMailType(directives, /^BEGIN$/)) return undefined;
  return mailJobCommand(
    directives,
    jobName,
    "--mail-type=BEGIN",
    `--dependency=after:${firstJob}`,
    "--wrap=true",
  );
}
