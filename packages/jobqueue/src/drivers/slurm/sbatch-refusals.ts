// Some SLURM sites forbid job arrays or certain memory options, and reveal that only by rejecting a submission.
// `stricterRules` infers the rule from the error message, and `applyMemoryRule` rewrites a script to comply, so
// that slurm.ts can submit again. Each site writes its own messages, so they can be matched only by keywords.
import { isTooMany } from "../../shell/transient.js";
import { directedMib, lastMemoryOption, lastValue, withoutMemory } from "./sbatch-options.js";

export interface SiteRules {
  readonly acceptsArrays: boolean;
  /** How memory may be requested. */
  readonly memory: "as-given" | "per-cpu" | "never";
}

export const noRules: SiteRules = { acceptsArrays: true, memory: "as-given" };

const memoryPattern = /(?<![a-z])mem(?:ory)?(?![a-z])/i;
/** Matches complaints about the amount of memory. Such a job must fail rather than run with too little. */
const amountPattern =
  /not be satisfied|exceed|too (?:much|large|high|big)|(?:more|less) than|at (?:most|least)|above|maximum|\bmax\b/i;
const prohibitionPatterns = [
  /(?:not|n't|never) (?:be )?(?:allow|support|permit|accept|submit|request|specif|use|set|available)/i,
  /unsupported|forbid|prohibit|disallow|disabled|remove|reject|refuse|no memory/i,
];
/** SLURM's standard text for an error code, which a site's submit filter may return for any reason. */
const errorCodeText = /Memory required by task is not available/;

/**
 * Returns the rules with the restriction that an error message reveals, or undefined if it reveals none.
 *
 * @param submitted - the lines of the rejected script, and the number of jobs
 */
export function stricterRules(
  rules: SiteRules,
  stderr: string,
  submitted: { readonly lines: readonly string[]; readonly count: number },
): SiteRules | undefined {
  // Try a smaller array before giving up on arrays.
  const mayShrink = submitted.count > 1 && isTooMany(stderr);
  if (rules.acceptsArrays && /array/i.test(stderr) && !mayShrink) {
    return { ...rules, acceptsArrays: false };
  }
  const option = lastMemoryOption(directiveLines(submitted.lines));
  const siteMessage = stderr.replace(errorCodeText, "");
  if (option === undefined || !memoryPattern.test(siteMessage) || isTooMany(siteMessage))
    return undefined;
  const isAboutAmount = amountPattern.test(siteMessage);
  const mayConvert = rules.memory === "as-given" && option.name === "--mem";
  if (mayConvert && (!isAboutAmount || /mem.per.cpu/i.test(siteMessage)))
    return { ...rules, memory: "per-cpu" };
  const forbids = prohibitionPatterns.some((words) => words.test(siteMessage));
  return forbids && !isAboutAmount ? { ...rules, memory: "never" } : undefined;
}

/** SLURM's own errors, which rewriting the request cannot fix. */
const slurmErrorPatterns = [
  /invalid (?:account|partition|qos|generic|feature|job array|.*time)|time limit/i,
  /node configuration|not be satisfied|violates accounting|unrecognized option|configuration source/i,
];

/** Returns general advice if a rejection was not recognized, and otherwise undefined. */
export function generalAdvice(stderr: string): string | undefined {
  if (slurmErrorPatterns.some((words) => words.test(stderr)) || isTooMany(stderr)) return undefined;
  return (
    "If this site forbids --mem, give the job option --mem-per-cpu=SIZE. If it forbids all memory options or " +
    'job arrays, set jobqueue.slurm.job-directives-skip to ["--mem"] or ["--array"] in the configuration ' +
    "(variable ACME_JOBQUEUE__SLURM__JOB_DIRECTIVES_SKIP)"
  );
}

const isDirective = (line: string): boolean => line.startsWith("#SBATCH ");
const directiveLines = (lines: readonly string[]): string[] => lines.filter(isDirective);

/**
 * Rewrites a script's memory request to follow a site's rule.
 *
 * @param allocatedCpus - the CPUs of a whole-node job. SLURM multiplies `--mem-per-cpu` by the allocated
 *   CPUs, not the requested ones.
 */
export function applyMemoryRule(
  memory: SiteRules["memory"],
  lines: readonly string[],
  allocatedCpus: number | undefined,
): readonly string[] {
  if (memory === "as-given") return lines;
  const directives = directiveLines(lines);
  const cpus = Number(lastValue(directives, ["--cpus-per-task", "-c"]) ?? 1);
  const mib = directedMib(directives, cpus) ?? 0;
  // For a whole node, round down, or the request would exceed the node's memory.
  const mibPerCpu = allocatedCpus ? Math.floor(mib / allocatedCpus) : Math.ceil(mib / cpus);
  const replacement = memory === "per-cpu" ? [`#SBATCH --mem-per-cpu=${mibPerCpu}M`] : [];
  return lines.flatMap((line) =>
    isDirective(line) && lastMemoryOption([line])
      ? [...withoutMemory([line]), ...replacement]
      : line,
  );
}
