// Asks SLURM with `sbatch --test-only` where it would put a job. That runs the site's submit plugins, and
// queues nothing.
import { loadConfig } from "@acme/config";
import type { JobQueueOptions } from "../../cluster-options.js";
import type { Command } from "../../drivers/driver.js";
import { slurm } from "../../drivers/slurm/slurm.js";
import { withoutStartConditions } from "../../drivers/slurm/start-conditions.js";
import { CommandError } from "../../errors.js";
import { resolveJob } from "../../options/resolve-job.js";
import type { Commands } from "../../shell/commands.js";
import { siteLimits } from "../limits.js";

export interface TestAnswer {
  /** The partition that the job would run in. Undefined if SLURM names none. */
  readonly partition?: string | undefined;
  /** Why the test failed. Undefined if SLURM would accept the job. */
  readonly failure?: CommandError | undefined;
}

export type SubmissionTest = (options: JobQueueOptions) => Promise<TestAnswer>;

/** @throws JobOptionError */
export async function testSubmission(
  options: JobQueueOptions,
  commands: Commands,
): Promise<TestAnswer> {
  // The job never runs, so its paths do not matter.
  const paths = { nodePath: "", logDirectory: "", homeDir: "" };
  const requested = resolveJob(options, { system: "slurm", config: loadConfig(), ...paths });
  // SLURM may have forgotten the job that a dependency names.
  const directives = withoutStartConditions("slurm", requested.directives);
  const job = { ...requested, directives, logDirectory: null };
  const driver = slurm.forSite?.(job) ?? slurm;
  const script = driver.script(job, { tag: "acme-test", workerCommand: "true" });
  try {
    const output = await commands.run(
      withTestOnly(driver.submit(script, 1, job)),
      siteLimits.testAnswerMs,
    );
    return { partition: /\bJob \d+ to start at .* in partition (\S+)/.exec(output)?.[1] };
  } catch (failure) {
    if (failure instanceof CommandError) return { failure };
    throw failure;
  }
}

/** Adds `--test-only`. A refused test is retried with the same changes as a real submission, but prints no warning. */
const withTestOnly = (command: Command): Command => ({
  ...command,
  argv: [...command.argv, "--test-only"],
  answersOnStderr: true,
  onRefusal: (stderr) => {
    const { instead } = command.onRefusal?.(stderr) ?? {};
    return { instead: instead && withTestOnly(instead) };
  },
});
