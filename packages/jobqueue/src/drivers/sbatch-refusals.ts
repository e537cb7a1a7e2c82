// What a site forbids, as far as its refusal of a submission tells, and the same request in a form that it
// may take. Sites write these messages themselves, so only their words can be relied on.
import { isTooMany } from "../shell/transient.js";
import { directedMib, lastMemoryOption, lastValue, withoutMemory } from "./sbatch-options.js";

export interface SiteRules {
  readonly takesArrays: boolean;
  /** How memory may be requested. */
  readonly memory: "as-given" | "per-cpu" | "never";
}

export const noRules: SiteRules = { takesArrays: true, memory: "as-given" };

const ofMemory = /(?<![a-z])mem(?:ory)?(?![a-z])/i;
/** A job that is too large must fail, and not run with less than it needs. */
const ofAmount =
  /not be satisfied|exceed|too (?:much|large|high|big)|(?:more|less) than|at (?:most|least)|above|maximum|\bmax\b/i;
const forbidding = [
  /(?:not|n't|never) (?:be )?(?:allow|support|permit|accept|submit|request|specif|use|set|available)/i,
  /unsupported|forbid|prohibit|disallow|disabled|remove|reject|refuse|no memory/i,
];
/** SLURM's own words for an error code, which a site's filter may choose for any reason. */
const errorCode = /Memory required by task is not available/;

/**
 * @param submitted - the lines of the refused script, and the number of its jobs
 * @returns undefined if the complaint tells of no further rule
 */
export function stricterRules(
  rules: SiteRules,
  complaint: string,
  submitted: { readonly lines: readonly string[]; readonly count: number },
): SiteRules | undefined {
  // A smaller array may do, and is tried first.
  const mayShrink = submitted.count > 1 && isTooMany(complaint);
  if (rules.takesArrays && /array/i.test(complaint) && !mayShrink) {
    return { ...rules, takesArrays: false };
  }
  const option = lastMemoryOption(directivesIn(submitted.lines));
  const ofSite = complaint.replace(errorCode, "");
  if (option === undefined || !ofMemory.test(ofSite) || isTooMany(ofSite)) return undefined;
  const isAmount = ofAmount.test(ofSite);
  const mayConvert = rules.memory === "as-given" && option.name === "--mem";
  if (mayConvert && (!isAmount || /mem.per.cpu/i.test(ofSite)))
    return { ...rules, memory: "per-cpu" };
  const forbids = forbidding.some((words) => words.test(ofSite));
  return forbids && !isAmount ? { ...rules, memory: "never" } : undefined;
}

/** SLURM's own reasons, which no other form of the request would change. */
const ofSlurm = [
  /invalid (?:account|partition|qos|generic|feature|job array|.*time)|time limit/i,
  /node configuration|not be satisfied|violates accounting|unrecognized option|configuration source/i,
];

/** For a refusal that was not understood. */
export function adviceOn(complaint: string): string | undefined {
  if (ofSlurm.some((words) => words.test(complaint)) || isTooMany(complaint)) return undefined;
  return (
    "If this site forbids --mem, give the job option --mem-per-cpu=SIZE. If it forbids all memory options or " +
    'job arrays, set jobqueue.slurm.job-directives-skip to ["--mem"] or ["--array"] in the configuration ' +
    "(variable ACME_JOBQUEUE__SLURM__JOB_DIRECTIVES_SKIP)"
  );
}

const isDirective = (line: string): boolean => line.startsWith("#SBATCH ");
const directivesIn = (lines: readonly string[]): string[] => lines.filter(isDirective);

/** @param allocatedCpus - of a whole node: SLURM multiplies by these, not by the CPUs that were requested */
export function withMemoryAs(
  memory: SiteRules["memory"],
  lines: readonly string[],
  allocatedCpus: number | undefined,
): readonly string[] {
  if (memory === "as-given") return lines;
  const directives = directivesIn(lines);
  const cpus = Number(lastValue(directives, ["--cpus-per-task", "-c"]) ?? 1);
  const mib = directedMib(directives, cpus) ?? 0;
  // Rounded up, a full node's request would be more than it has.
  const each = allocatedCpus ? Math.floor(mib / allocatedCpus) : Math.ceil(mib / cpus);
  const instead = memory === "per-cpu" ? [`#SBATCH --mem-per-cpu=${each}M`] : [];
  return lines.flatMap((line) =>
    isDirective(line) && lastMemoryOption([line]) ? [...withoutMemory([line]), ...instead] : line,
  );
}
