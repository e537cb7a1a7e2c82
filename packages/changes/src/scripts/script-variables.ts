// `scriptVariables` decides which variables of the submitting shell a command depends on, as in
// `RATE=0.1 sbatch job.sh`. A rerun checks those for changes.
//
// - Every word that names an exported variable counts, unless the script sets it or it belongs to the login.
// - A variable that the code visibly reads also counts while it is unset.
// - An exported shell function counts if a word names it, and so does all that its body names.

import { basename } from "node:path";
import { possibleLoginVariables } from "../exemptions/variables.js";
import { isUsersVariable } from "../today/variables.js";
import type { ScriptText } from "./script-texts.js";
import { parseShell, unconditionalCommands } from "./shell-syntax.js";

/**
 * The parts of a script in which a word is visibly read as a variable. A parser would miss those in strings, as in
 * `bash -c 'fit $((X + 1))'` or R's `system("fit $X")`.
 */
const readPatterns = [
  /\$\w+|\$\{[^}\n]*|\$\[.*\]/g,
  // The shell's arithmetic needs no dollar sign.
  /\(\((?:.*\)\)|[^)]*)|\blet\s.*|\b(?:declare|typeset|local)\s+-i.*|\b\w+\[\w+\]=/g,
  /\b\w+\s+-(?:eq|ne|[lg][te])\s+\w*/g,
  // Such as `Sys.getenv("X")`, `os.environ.get("X")`, `$ENV{X}`, `get(ENV, "X")` and `process.env.X`.
  /env(?:iron)?(?:\.get|\.fetch)?[.,([{]\s*["']?\w+/gi,
];

const identifiersIn = (text: string): string[] => text.match(/\b[A-Za-z_]\w*/g) ?? [];

/** Returns the variables that a script always sets before any other use, with the position of the assignment. */
function findAssignments({ text, language }: ScriptText): Map<string, number> {
  const assigned = new Map<string, number>();
  // The parser would slow the start of every command, though few set a variable.
  if (language !== "shell" || !/^(?:export )?\w+=/m.test(text)) return assigned;
  const seen = new Set<string>();
  let from = 0;
  for (const command of unconditionalCommands(parseShell(text))) {
    // In a command's arguments, `; X=1` may be code in another language.
    if (command.pos > 0 && text[command.pos - 1] !== "\n") continue;
    // The prefix in `X=1 fit` holds for that program only.
    const parts =
      command.name?.text === "export" ? command.args : command.name ? [] : command.prefix;
    const assignments = parts.filter((part) => part.type === "Assignment");
    const values = assignments.map(({ value }) => text.slice(value.pos, value.end));
    for (const word of identifiersIn([text.slice(from, command.pos), ...values].join(" ")))
      seen.add(word);
    from = command.pos;
    for (const { name, append, index, pos } of assignments) {
      if (!append && index === undefined && !seen.has(name)) assigned.set(name, pos);
    }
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

/** The variables in which bash exports a function. Some distributions end them in parentheses. */
const functionVariables = (name: string): string[] =>
  [`BASH_FUNC_${name}%%`, `BASH_FUNC_${name}()`].filter(
    (one) => one in process.env && isUsersVariable(one),
  );

/**
 * @internal Returns the sorted names of the variables that count.
 *
 * @param scripts - the command or batch script, followed by the scripts that it uses
 * @param ownNames - the variables that the command gives its calls itself
 */
export function scriptVariables(
  scripts: readonly ScriptText[],
  ownNames: readonly string[],
): string[] {
  const functions = new Set<string>();
  const texts = [...scripts];
  for (const { text } of texts) {
    for (const name of new Set(text.match(/[A-Za-z_][\w-]*/g)).values()) {
      for (const variable of functionVariables(name).filter((one) => !functions.has(one))) {
        functions.add(variable);
        texts.push({ path: name, text: process.env[variable] ?? "", language: "shell" });
      }
    }
  }
  const parts = texts.flatMap(({ text }) => readPatterns.flatMap((read) => text.match(read) ?? []));
  const readNames = new Set(parts.flatMap(identifiersIn));
  const counts = (name: string) =>
    readNames.has(name) || (Object.hasOwn(process.env, name) && !possibleLoginVariables.test(name));
  const names = [...unassignedNames(texts)].filter(
    (name) => !ownNames.includes(name) && counts(name),
  );
  return [...names.filter((name) => isUsersVariable(name)), ...functions].sort();
}
