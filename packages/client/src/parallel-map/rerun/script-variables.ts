// Decides which variables of the submitting shell a command depends on, as in `RATE=0.1 sbatch job.sh`.
//
// - Every word that names an exported variable counts, unless the script sets it or it belongs to the login.
// - A variable that the code visibly reads also counts while it is unset.
// - An exported shell function counts if a word names it, and so does all that its body names.
import { basename } from "node:path";
import { isUsersVariable, variableState } from "@acme/calls";
import type { ScriptText } from "./mentioned-files.js";

/** Logins, terminals and npm set these, but they are also likely names for a parameter. They count if visibly read. */
const possibleLoginVariables =
  /^(?:ENV|LANG|HOST|COLUMNS|LINES|WINDOW|COLOR|NODE|EDITOR|PAGER|MAIL)$/;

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
        texts.push({ path: name, text: process.env[variable] ?? "", isShell: true });
      }
    }
  }
  const parts = texts.flatMap(({ text }) => readPatterns.flatMap((read) => text.match(read) ?? []));
  const readNames = new Set(parts.flatMap(identifiersIn));
  const counts = (name: string) =>
    readNames.has(name) || (variableState(name) !== "" && !possibleLoginVariables.test(name));
  const names = [...unassignedNames(texts)].filter(
    (name) => !ownNames.includes(name) && counts(name),
  );
  return [...names.filter(isUsersVariable), ...functions].sort();
}
