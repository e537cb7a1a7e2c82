// Searches the text of a batch script for what it assumes about its job and its environment.
import { MapUsageError } from "../errors.js";
import type { Directives } from "./directives.js";

export const jobIdVariables = ["SLURM_JOB_ID", "SLURM_JOBID"];

/** Sites create the scratch folders per job, and clear them only when the job ends. */
const scratchVariables = [
  "SLURM_TMPDIR",
  "SLURM_SCRATCH",
  "TMPDIR",
  "L_SCRATCH_JOB",
  "LOCAL_SCRATCH",
  "SNIC_TMP",
];

/** Returns the variables with a job's scratch folder that the code reads, as `$NAME` or by a quoted name. */
export const scratchVariablesIn = (code: string): string[] =>
  scratchVariables.filter((name) => new RegExp(`[$\\{"']${name}\\b`).test(code));

const ofOneJob = [
  /\bSLURM_(?:JOB_?ID|RESTART_COUNT|JOB_(?:START|END)_TIME)\b/,
  /(?<=\$\{?)PBS_JOBID\b/,
  /\bscontrol\s+requeue/,
];

/** Returns why each call needs a job of its own, or undefined if calls can share jobs. */
export function whyJobPerCall(code: string, directives: Directives): string | undefined {
  const [use] = [
    ...ofOneJob.flatMap((pattern) => pattern.exec(code) ?? []),
    ...scratchVariablesIn(code),
  ];
  if (use !== undefined) return `the script uses ${use}`;
  const logs = `${directives.get("output")} ${directives.get("error")}`.replaceAll("%%", "");
  const [pattern] = /%\d*[jJS]/.exec(logs) ?? [];
  if (pattern !== undefined) return `the name of its log has ${pattern}`;
  const timed = ["signal", "time-min", "deadline"].find((name) => directives.has(name));
  return timed && `--${timed} refers to the end of the job`;
}

/** @throws MapUsageError if the script would give SLURM the run's array id, which SLURM does not know */
export function refuseArrayCommands(code: string): void {
  const [, program] =
    /\b(scontrol\s+(?:requeue|update)|scancel|sbatch)[^\n;]*SLURM_ARRAY_JOB_ID/.exec(code) ?? [];
  if (program === undefined) return;
  throw new MapUsageError(
    `${program} cannot be used with SLURM_ARRAY_JOB_ID, which names the run and not a job: use $SLURM_JOB_ID ` +
      "for the call's own job, or --then for a step after all calls",
  );
}

/** Returns the last command of a shell script, if its success would hide a failure before it. */
export function hidingCommand(text: string): string | undefined {
  const isShell = /^#!.*sh\b/.test(text);
  if (!isShell || /^#!.*\s-\w*e|^\s*set\s.*(?:-[a-z]*e|errexit)/m.test(text)) return undefined;
  const commands = text.split("\n").filter((line) => /^\s*[^\s#]/.test(line));
  const last = commands.at(-1) ?? "";
  const harmless =
    /^\s*(echo|printf|date|rm|sleep|wait|cd|popd|exit 0|(?:conda |source )?deactivate)\b[^>]*$/;
  return (
    /\|\s*(tee)\b/.exec(last)?.[1] ?? (commands.length > 1 ? harmless.exec(last)?.[1] : undefined)
  );
}

/** These differ between logins, and say nothing about what is computed. */
const ofLogin = [
  /^(?:SLURM|SBATCH|SSH|XDG|LC|CONDA|LMOD|CUDA|ACME)_|_NUM_THREADS$/,
  /^(?:LD_.*|LIBRARY_|PYTHON|MAN|MODULE|C|PKG_CONFIG_)?PATH$/,
  /^(?:(?:OLD)?PWD|HOME|USER|HOST(?:NAME)?|TMPDIR|DISPLAY|TERM|LANG|SHELL|SHLVL|VIRTUAL_ENV|_)$/,
];

/** Returns the variables that the script takes from the submitting shell, as in `RATE=0.1 sbatch job.sh`. */
export function inheritedVariables(code: string): string[] {
  const reads = code.matchAll(/(?:\$\{?|environ(?:\.get)?[[(]["']|getenv\(["'])([A-Za-z_]\w*)/g);
  const firstReads = new Map<string, number>();
  for (const { 1: name = "", index } of reads)
    if (!firstReads.has(name)) firstReads.set(name, index);
  // An indented assignment may be conditional.
  const isAssigned = (name: string, before: number) =>
    new RegExp(`^(?:export )?${name}=.*\\n`, "m").test(code.slice(0, before));
  return [...firstReads]
    .flatMap(([name, at]) =>
      ofLogin.some((pattern) => pattern.test(name)) || isAssigned(name, at) ? [] : name,
    )
    .sort();
}
