// Decides which variables of the submitting shell a batch script depends on, as in `RATE=0.1 sbatch job.sh`.
//
// - Every word that names an exported variable counts, unless the script sets it or it belongs to the login.
// - A variable that the code visibly reads also counts while it is unset.
// - Once a variable counts, any change of it changes the script's identity, which outdates the results.
// - A variable that starts to count in a later submission stays out of the identity until it changes.
//
// Example: a script has `$((ID + OFFSET))` and `echo DEBUG run`, and neither variable is exported. Exporting
// OFFSET then refuses a repeat. Exporting DEBUG only warns, since any word may be a variable by coincidence.
import { basename } from "node:path";
import { type BatchScript, type ScriptText, variableHash } from "@acme/client";

export type ScriptVariables = Pick<BatchScript, "inherited" | "lateVariables">;

/** These differ between logins, and say nothing about what is computed. */
const loginVariablePatterns = [
  /^(?:SLURM|SBATCH|SSH|XDG|LC|CONDA|MAMBA|LMOD|MODULES|CUDA|ACME|DBUS|TMUX|TERM|VSCODE|npm)_/,
  /^(?:BASH_|_+(?:LMOD|LMFILES|MODULES|ModuleTable|CE|CONDA)|VIRTUAL_ENV)|_(?:NUM_THREADS|modshare)$/,
  /^(?:LD_.*|LIBRARY_|PYTHON|MAN|INFO|MODULE|C|PKG_CONFIG_)?PATH$/,
  /^(?:(?:OLD)?PWD|HOME|USER|LOGNAME|HOST(?:NAME)?|TMPDIR|LANG|SHELL|SHLVL|ENV|INIT_CWD|_)$/,
  /^(?:DISPLAY|XAUTHORITY|WINDOWID|(?:COLOR)?TERM|TERMCAP|TMUX|STY|GPG_TTY|KRB5CCNAME)$/,
  /^(?:PS[1-4]|PROMPT_COMMAND|LS_COLORS|LOADEDMODULES|MODULESHOME)$/,
];

/** Terminals and npm set these, but they are also likely names for a parameter. They count if visibly read. */
const possibleLoginVariables = /^(?:COLUMNS|LINES|WINDOW|COLOR|NODE|EDITOR|PAGER|MAIL)$/;

/** The parts of a script in which a word is visibly read as a variable. */
const readPatterns = [
  /\$\w+|\$\{[^}\n]*|\$\[.*\]/g,
  // The shell's arithmetic needs no dollar sign.
  /\(\((?:.*\)\)|[^)]*)|\blet\s.*|\b(?:declare|typeset|local)\s+-i.*|\b\w+\[\w+\]=/g,
  /\b\w+\s+-(?:eq|ne|[lg][te])\s+\w*/g,
  // Such as `Sys.getenv("X")`, `os.environ.get("X")`, `$ENV{X}`, `get(ENV, "X")` and `process.env.X`.
  /env(?:iron)?(?:\.get|\.fetch)?[.,([{]\s*["']?\w+/gi,
];

const identifiersIn = (text: string): string[] => text.match(/\b[A-Za-z_]\w*/g) ?? [];

/** A whole command, unlike the prefix in `X=1 fit`. An indented assignment may be conditional. */
const assignment =
  /^(?:export )?(\w+)=((?:"[^"]*"|'[^']*'|\([^()]*\)|[^\s"'();&|\\])*)(?=[ \t]*(?:;|$))/gm;
const blockStart = /(?:^|[;&|])\s*(?:if|case|for|while|until)\s|[{(][ \t]*$/gm;
const blockEnd = /(?:^|;)\s*(?:(?:fi|esac|done)\b|[})])/gm;

/** Returns the variables that a script always sets before any other use, with the position of the assignment. */
function findAssignments({ text, isShell }: ScriptText): Map<string, number> {
  const assigned = new Map<string, number>();
  // What follows the start of a here-document may be its content.
  const [commands = ""] = isShell ? text.split(/(?<!<)<<(?!<)/, 1) : [];
  const seen = new Set<string>();
  let [depth, from] = [0, 0];
  for (const { 1: name = "", 2: value = "", index } of commands.matchAll(assignment)) {
    const precedingText = commands.slice(from, index);
    from = index;
    depth +=
      (precedingText.match(blockStart)?.length ?? 0) - (precedingText.match(blockEnd)?.length ?? 0);
    depth = Math.max(depth, 0);
    for (const word of identifiersIn(`${precedingText} ${value}`)) seen.add(word);
    const isContinued = /(?:&&|\|\||\\)\s*$/.test(precedingText);
    if (depth === 0 && !isContinued && !seen.has(name)) assigned.set(name, index);
  }
  return assigned;
}

/** Returns the words whose value, as variables, would come from the submitting shell. */
function unassignedNames(scripts: readonly ScriptText[]): Set<string> {
  const [main, ...helpers] = scripts as [ScriptText, ...ScriptText[]];
  const mainAssignments = findAssignments(main);
  // A helper that the batch script does not name is started by one that it does.
  const starts = helpers.map(({ path }) => main.text.indexOf(basename(path)));
  const firstStart = Math.min(...starts.map((at) => (at < 0 ? main.text.length : at)));
  const helperNames = helpers.flatMap((helper, at) => {
    const assigned = findAssignments(helper);
    const start = (starts[at] ?? -1) < 0 ? firstStart : (starts[at] as number);
    return identifiersIn(helper.text).filter(
      (name) => !assigned.has(name) && (mainAssignments.get(name) ?? start) >= start,
    );
  });
  return new Set([
    ...identifiersIn(main.text).filter((name) => !mainAssignments.has(name)),
    ...helperNames,
  ]);
}

/** The run that a submission repeats. */
export interface EarlierSubmission {
  readonly script: ScriptVariables;
  /** What the user wants for results that were computed before a variable was exported, if anything. */
  readonly choice: "update" | "accept" | undefined;
}

/**
 * @param scripts - the batch script, followed by the scripts that it uses
 * @param exports - the assignments of `--export`, which override the shell's
 */
export function scriptVariables(
  scripts: readonly ScriptText[],
  exports: Readonly<Record<string, string>>,
  earlier?: EarlierSubmission,
): Required<ScriptVariables> {
  const names = unassignedNames(scripts);
  for (const name of Object.keys(exports)) names.delete(name);
  const parts = scripts.flatMap(({ text }) =>
    readPatterns.flatMap((read) => text.match(read) ?? []),
  );
  const readNames = new Set(parts.flatMap(identifiersIn));
  const trackedNames = [...names]
    .filter(
      (name) =>
        readNames.has(name) || (variableHash(name) !== "" && !possibleLoginVariables.test(name)),
    )
    .filter((name) => !loginVariablePatterns.some((pattern) => pattern.test(name)));
  const { inherited: storedHashes = {}, lateVariables } = earlier?.script ?? {};
  const retainedNames = Object.keys(storedHashes).filter((name) => names.has(name));
  const allNames = [...new Set([...trackedNames, ...retainedNames])].sort();
  const inherited = Object.fromEntries(allNames.map((name) => [name, variableHash(name)]));
  const freshVariables = { inherited, lateVariables: {} };
  if (earlier === undefined || retainedNames.some((name) => storedHashes[name] !== inherited[name]))
    return freshVariables;

  const late = new Map(Object.entries(lateVariables ?? {}).filter(([name]) => names.has(name)));
  for (const name of allNames.filter((one) => !retainedNames.includes(one))) {
    // An earlier release recorded fewer variables, and a visible read can only be new after an edit.
    late.set(name, lateVariables === undefined || readNames.has(name) ? "assumed" : "added");
  }
  if (earlier.choice === "update" && [...late.values()].includes("added")) return freshVariables;
  if (earlier.choice === "accept") for (const name of late.keys()) late.set(name, "assumed");
  return { inherited, lateVariables: Object.fromEntries(late) };
}

/** Returns the hashes that are part of the script's identity. */
export const identityVariables = ({ inherited, lateVariables = {} }: ScriptVariables) =>
  Object.fromEntries(
    Object.entries(inherited).filter(([name]) => !Object.hasOwn(lateVariables, name)),
  );

/** Returns what the user must know about variables that started to count after results were computed. */
export function variableNotes(
  current: ScriptVariables,
  previous: ScriptVariables | undefined,
): string[] {
  const late = Object.entries(current.lateVariables ?? {});
  const added = late.flatMap(([name, state]) => (state === "added" ? name : []));
  if (added.length > 0) {
    return [
      `WARNING: the script mentions ${added.join(", ")}, which earlier calls did not have in their ` +
        "environment: add --update to repeat those calls, or --accept-new-code if it makes no difference",
    ];
  }
  const unrecordedNames = late.flatMap(([name]) => (current.inherited[name] === "" ? [] : name));
  if (previous?.lateVariables !== undefined || unrecordedNames.length === 0) return [];
  return [
    `an earlier version of acme did not record ${unrecordedNames.join(", ")}: its results are assumed to be ` +
      "for the present values",
  ];
}
