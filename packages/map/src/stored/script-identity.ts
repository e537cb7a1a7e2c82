// Decides whether a resubmitted batch script still computes the same results. `identifyScript` hashes its text
// without the `#SBATCH` lines, its `--input` and the variables that affect results. If two submissions differ,
// `scriptChanges` describes the differences for the user.
import { hash } from "node:crypto";
import { type BatchScript, type CommandSpec, templateText } from "@acme/calls";

type DescribedScript = Pick<BatchScript, "bytes" | "input" | "variables" | "countedVariables">;

const isFromSlurm = (name: string): boolean => /^SLURM_(?:SUBMIT_|ARRAY_|JOB_NAME$)/.test(name);

/**
 * Returns the variables that are part of a script's identity. If the run has no such list, these
 * are the variables from `--export`, which are all but SLURM's.
 */
const countedIn = ({ countedVariables, variables }: DescribedScript): readonly string[] =>
  countedVariables ?? Object.keys(variables.always).filter((name) => !isFromSlurm(name));

function withoutDirectives(text: string): string {
  const lines = text.split("\n");
  const firstCommand = lines.findIndex((line) => /^\s*[^\s#]/.test(line));
  // People disable a directive by adding a second `#` or a space.
  const isDirective = (line: string, at: number) =>
    (firstCommand < 0 || at < firstCommand) && /^[#\s]+SBATCH/.test(line);
  return lines.filter((line, at) => !isDirective(line, at)).join("\n");
}

function identityOf({ bytes, input, variables }: DescribedScript, names: readonly string[]) {
  const values = [...new Set(names)].sort().map((name) => [name, variables.always[name]]);
  return hash("sha256", JSON.stringify([withoutDirectives(bytes), input, values]));
}

/**
 * @internal Returns the hash that identifies a script. Releases compute it differently, so the script of an older run
 * is hashed again by today's rules (`adopted`). A script with that hash keeps the run's old identity.
 *
 * @param earlier - the script of the run that this submission repeats
 */
export function identifyScript(
  script: DescribedScript,
  earlier: BatchScript | undefined,
): Pick<BatchScript, "identity" | "adopted"> {
  const counted = countedIn(script);
  const adopted =
    earlier === undefined || earlier.countedVariables !== undefined
      ? earlier?.adopted
      : {
          hash: identityOf(earlier, [...countedIn(earlier), ...counted.filter(isFromSlurm)]),
          identity: earlier.identity,
        };
  const currentHash = identityOf(script, counted);
  return { identity: currentHash === adopted?.hash ? adopted.identity : currentHash, adopted };
}

function variableChange(name: string): string {
  if (name === "SLURM_JOB_NAME") return "the job's name changed, which the script reads";
  if (name.startsWith("SLURM_ARRAY_")) return "the range changed, which the script reads";
  return `the variable ${name} of --export changed`;
}

/** Returns phrases for the differences between two commands whose hashes differ. */
export function scriptChanges(before: CommandSpec, now: CommandSpec): string[] {
  if (before.script === undefined || now.script === undefined)
    return ["the run was made by another command"];
  const [was, is] = [before.script, now.script];
  const name = templateText(now.program);
  const ifChanged = (part: (spec: CommandSpec) => unknown, text: string) =>
    JSON.stringify(part(before)) === JSON.stringify(part(now)) ? [] : [text];
  const variables = [...countedIn(was), ...countedIn(is)].filter(
    (one) => was.variables.always[one] !== is.variables.always[one],
  );
  const changes = [
    ...ifChanged(({ program }) => program, `the script was ${templateText(before.program)}`),
    ...ifChanged(({ script }) => withoutDirectives(script?.bytes ?? ""), `${name} changed`),
    ...ifChanged(({ args }) => args, `the arguments of ${name} changed`),
    ...new Set(variables.map(variableChange)),
    ...ifChanged(({ script }) => script?.input, "--input changed"),
    ...ifChanged(({ cwd, defaultCwd }) => [cwd, defaultCwd], "the working directory changed"),
    ...ifChanged(
      ({ env }) => env,
      `${name} is ${now.env.length > 0 ? "now" : "no longer"} an array`,
    ),
  ];
  return changes.length > 0 ? changes : ["the scripts read other variables of SLURM"];
}
