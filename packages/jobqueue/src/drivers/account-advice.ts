// Adds the option that names an account to a refusal that may be due to its absence. Batch systems and
// sites say so in their own terms, and SLURM often names only a limit of the user's default account.
import type { BatchDriver, BatchSystem, Command } from "./driver.js";

/** Sites that require an account give users a default one that may submit no job. */
const defaultAccountLimit = /\bAssoc(?:Max|Grp)SubmitJobs?Limit/;
/** Not `accounting`, which is in each of SLURM's refusals for a limit. */
const ofAccount = /\b(?:accounts?|project|accounting.group)\b/i;

/** These systems charge jobs to projects, and have no accounts. */
const projectOptions: Readonly<Partial<Record<BatchSystem, string>>> = {
  lsf: 'the job option "-P PROJECT"',
  oar: 'the job option "--project PROJECT"',
};

const accountDirective = /(?:^|\s)(?:-A|-P|--acc|--project|accounting_group)/;

/** Undefined if the complaint has nothing to do with accounts. */
function accountAdvice(complaint: string, system: BatchSystem): string | undefined {
  const option = `name one with ${projectOptions[system] ?? "--account (the option account in a program)"}`;
  if (defaultAccountLimit.test(complaint)) {
    return `No account was given. If you have no other jobs, your default account may submit none: ${option}`;
  }
  return ofAccount.test(complaint)
    ? `No account was given. If this site needs one, ${option}`
    : undefined;
}

export function withAccountAdvice(driver: BatchDriver): BatchDriver {
  return {
    ...driver,
    submit(script, count, job) {
      const command = driver.submit(script, count, job);
      const hasAccount =
        (job.account ?? job.project) !== null ||
        job.directives.some((line) => accountDirective.test(line));
      return hasAccount ? command : advising(command, driver.system);
    },
  };
}

const advising = <C extends Command>(command: C, system: BatchSystem): C => ({
  ...command,
  onRefusal(complaint: string) {
    const after = command.onRefusal?.(complaint) ?? {};
    if (after.instead !== undefined) return { ...after, instead: advising(after.instead, system) };
    return { advice: accountAdvice(complaint, system) ?? after.advice };
  },
});
