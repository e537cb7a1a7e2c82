// Suggests the account option when a submission may have been rejected for lack of an account. Each batch
// system and site words this differently, and SLURM often mentions only a limit of the user's default
// account.
import type { BatchDriver, BatchSystem, Command } from "./driver.js";

/** Sites that require an account often give users a default account that cannot submit jobs. */
const defaultAccountLimit = /\bAssoc(?:Max|Grp)SubmitJobs?Limit/;
/** Does not match plain `accounting`, which appears in all of SLURM's messages about limits. */
const accountPattern = /\b(?:accounts?|project|accounting.group)\b/i;

/** These systems charge jobs to projects, and have no accounts. */
const projectOptions: Readonly<Partial<Record<BatchSystem, string>>> = {
  lsf: 'the job option "-P PROJECT"',
  oar: 'the job option "--project PROJECT"',
};

const accountDirective = /(?:^|\s)(?:-A|-P|--acc|--project|accounting_group)/;

/** Returns advice for an error message about accounts, and undefined for any other message. */
function accountAdvice(stderr: string, system: BatchSystem): string | undefined {
  const option = `name one with ${projectOptions[system] ?? "--account (the option account in a program)"}`;
  if (defaultAccountLimit.test(stderr)) {
    return `No account was given. If you have no other jobs, your default account may submit none: ${option}`;
  }
  return accountPattern.test(stderr)
    ? `No account was given. If this site needs one, ${option}`
    : undefined;
}

/** Wraps a driver, so that a rejected submission that names no account or project gets that advice. */
export function withAccountAdvice(driver: BatchDriver): BatchDriver {
  return {
    ...driver,
    submit(script, count, job) {
      const command = driver.submit(script, count, job);
      const hasAccount =
        (job.account ?? job.project) !== null ||
        job.directives.some((line) => accountDirective.test(line));
      return hasAccount ? command : withAdvice(command, driver.system);
    },
  };
}

const withAdvice = <C extends Command>(command: C, system: BatchSystem): C => ({
  ...command,
  onRefusal(stderr: string) {
    const refusalResult = command.onRefusal?.(stderr) ?? {};
    if (refusalResult.instead !== undefined)
      return { ...refusalResult, instead: withAdvice(refusalResult.instead, system) };
    return { advice: accountAdvice(stderr, system) ?? refusalResult.advice };
  },
});
