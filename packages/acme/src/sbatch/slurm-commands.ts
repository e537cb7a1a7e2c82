// Runs SLURM's commands for the jobs that `acme sbatch` submits besides the run's workers.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { sbatchLimits } from "../limits.js";

/** @returns its standard output */
export async function runSlurmCommand(
  program: string,
  args: readonly string[],
  input = "",
): Promise<string> {
  // These would override our options, or ask for the script's GPUs.
  const env = Object.entries(process.env).filter(
    ([name]) => !/^S(?:BATCH|CANCEL|QUEUE)_/.test(name),
  );
  const execution = promisify(execFile)(program, args, {
    env: Object.fromEntries(env),
    timeout: sbatchLimits.commandMs,
  });
  execution.child.stdin?.on("error", () => {}).end(input);
  return (await execution).stdout;
}

export const errorOutputOf = (error: unknown): string =>
  (error as { stderr?: string }).stderr?.trim() || (error as Error).message;

/** @param job - as `sbatch --parsable` prints it */
function parseJobId(job: string) {
  const [id = "", cluster] = job.split(";");
  return { id, clusters: cluster === undefined ? [] : [`--clusters=${cluster}`] };
}

/** @returns the job as `sbatch --parsable` prints it */
export async function submitJob(options: readonly string[], script: string): Promise<string> {
  const stdout = await runSlurmCommand("sbatch", ["--parsable", ...options], script);
  const job = stdout.match(/^\d+(?:;\S+)?$/gm)?.at(-1);
  if (job === undefined) throw new Error(`sbatch printed no job id: ${stdout}`);
  return job;
}

/** Returns a job's fields in this format of squeue, or undefined if SLURM does not know it or does not answer. */
export async function queryJob(job: string, format: string): Promise<string | undefined> {
  const { id, clusters } = parseJobId(job);
  const args = [...clusters, "--noheader", "--states=all", `--jobs=${id}`, `--format=|${format}`];
  // With `--clusters`, a line with the cluster's name comes first.
  return /^\|(.*)$/m.exec(await runSlurmCommand("squeue", args).catch(() => ""))?.[1];
}

export async function updateJob(job: string, setting: string): Promise<void> {
  const { id, clusters } = parseJobId(job);
  await runSlurmCommand("scontrol", [...clusters, "update", `JobId=${id}`, setting]);
}

export async function cancelJob(job: string): Promise<void> {
  const { id, clusters } = parseJobId(job);
  await runSlurmCommand("scancel", [...clusters, id]);
}
