// Separates what others may know about the start of a run from what may hold a password: the values of environment
// variables, and shell commands. It has no I/O.

const hidden = "…";

/** Flags whose values are shell commands. */
const commandFlag = /^--(?:prologue|then)$/;

/** Flags whose values assign variables. sbatch also takes `--exp` for `--export`. */
const variablesFlag = /^--(?:env|exp(?:o|or|ort)?)$/;

const directiveFlag = /^--(?:job|coordinator)-option$/;

/** A directive that assigns variables, in SLURM, PBS and SGE, LSF or HTCondor, up to its first value. */
const variablesDirective = /((?:^|\s)(?:--exp[a-z]*[=\s]|-v|-env\b|environment\s*=)[^=]*=).*/is;

const publicDirective = (text: string): string => text.replace(variablesDirective, `$1${hidden}`);

/** Returns undefined if the flag's value is public. */
function publicValue(flag: string, value: string): string | undefined {
  if (commandFlag.test(flag)) return hidden;
  if (variablesFlag.test(flag)) return value.replace(/=.*/s, `=${hidden}`);
  return directiveFlag.test(flag) ? publicDirective(value) : undefined;
}

/** Hides assignments as in `sh -c 'KEY=secret run'`. A word that is only `NAME=value` is a named input, and stays. */
const withoutAssignments = (word: string): string =>
  word.replace(
    /((?<=[\s'"=])[A-Z_][A-Z\d_]+=|^[A-Z_][A-Z\d_]+=(?=.*\s))(?:'[^']*'|"[^"]*"|\S)+/gs,
    (all, name) => (/\s/.test(word) ? `${name}${hidden}` : all),
  );

/** Returns a command line with `…` in place of each private value. */
export const publicCommand = (words: readonly string[]): string[] =>
  words.map((word, at) => {
    const before = words[at - 1] ?? "";
    const [, flag = "", value = ""] = /^(--[a-z-]+)=(.*)/s.exec(word) ?? [];
    const inline = publicValue(flag, value);
    if (inline !== undefined && !commandFlag.test(before)) return `${flag}=${inline}`;
    const isInput = /^(?:-i|--input)$/.test(before) || flag === "--input";
    return publicValue(before, word) ?? (isInput ? word : withoutAssignments(word));
  });

/** Returns where the first private value starts in a command line whose words have been joined, or -1. */
export function firstPrivateAt(command: string): number {
  const shown = publicCommand(command.split(" ")).join(" ");
  return shown === command ? -1 : command.split("").findIndex((char, at) => char !== shown[at]);
}

/** Whether only the user who gave a map this option may read its value. */
export function isPrivateOption(name: string, value: unknown): boolean {
  if (name === "prologue") return value !== undefined;
  return name === "jobOptions" && [value].flat().some((one) => variablesDirective.test(`${one}`));
}
