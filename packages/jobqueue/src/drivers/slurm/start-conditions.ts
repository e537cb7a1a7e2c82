// `withoutStartConditions` removes the directives that delay a job until a time of day or the end of another job.
// Users mean them for the start of their work: in a job that is submitted later, `--begin=18:00` would mean
// tomorrow, and the batch system may have forgotten the job that a dependency names.
import type { BatchSystem } from "../driver.js";

const valuePattern = `(?:"[^"]*"|'[^']*'|\\S+)`;
/** An option whose value follows after `=` or blanks. */
const optionPattern = (names: string) =>
  new RegExp(`(?<=^|\\s)(?:${names})(?:=|\\s+)${valuePattern}`, "g");
/** An option of one letter, whose value may also follow directly. */
const shortOptionPattern = (letters: string) =>
  new RegExp(`(?<=^|\\s)-[${letters}]\\s*${valuePattern}`, "g");

/** PBS has dependencies in a list of attributes, as in `-W depend=afterok:1,afterany:2,umask=022`. */
const attributeList = new RegExp(`(?<=^|\\s)(-[Wl])\\s*(${valuePattern})`, "g");
const dependAttribute = /(?:^|,)(?:depend=|x=depend:)[^,]*(?:,[^,=]*(?=,|$))*/gi;

function withoutPbsConditions(line: string): string {
  return line
    .replace(shortOptionPattern("a"), "")
    .replace(attributeList, (match, name: string, list: string) => {
      const [, quote = "", attributes = ""] = /^(["']?)(.*)\1$/.exec(list) ?? [];
      const rest = attributes.replace(dependAttribute, "").replace(/^,/, "");
      if (rest === attributes) return match;
      return rest === "" ? "" : `${name} ${quote}${rest}${quote}`;
    });
}

/** Keeps `singleton`, which is not a start condition: it stops jobs with the same name from running at once. */
const onlySingleton = (dependency: string): string =>
  /\bsingleton\b/.test(dependency) ? "--dependency=singleton" : "";

const removers: Readonly<Partial<Record<BatchSystem, (line: string) => string>>> = {
  // sbatch accepts abbreviations of long options.
  slurm: (line) =>
    line
      .replace(optionPattern("--be(?:g|gi|gin)?"), "")
      .replace(shortOptionPattern("b"), "")
      .replace(optionPattern("--dep[a-z]*"), onlySingleton)
      .replace(shortOptionPattern("d"), onlySingleton),
  pbs: withoutPbsConditions,
  moab: withoutPbsConditions,
  sge: (line) => line.replace(optionPattern("-a|-hold_jid|-hold_jid_ad"), ""),
  lsf: (line) => line.replace(optionPattern("-b|-w"), ""),
  oar: (line) => line.replace(optionPattern("-a|--anterior|-r|--reservation"), ""),
  htcondor: (line) => (/^\s*deferral_time\s*=/i.test(line) ? "" : line),
};

/** Returns the directives to use once the first job has started. */
export function withoutStartConditions(
  system: BatchSystem,
  directives: readonly string[],
): string[] {
  const remove = removers[system] ?? ((line) => line);
  return directives.flatMap((line) => {
    const rest = remove(line);
    if (rest === line) return line;
    // Drop the line if nothing is left but a prefix such as `#SBATCH`, which users may include.
    return /^(?:#\S+)?\s*$/.test(rest) ? [] : rest.trim();
  });
}
