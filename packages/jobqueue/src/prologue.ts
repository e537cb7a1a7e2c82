// A job's prologue is the user's shell lines that run before the worker, such as `module load`. If one fails, the
// job continues, since many such failures are harmless, but the user should be warned. `watchedPrologue` adds shell
// code that records failures, and `prologueFailures` turns the records into messages. They go to a separate file,
// because PBS and LSF deliver a job's output only after it has ended.
import { dirname, join } from "node:path";
import { clustersFolder } from "@acme/credentials";
import { shellQuote } from "@acme/runtime/text";

/** Returns the path of the failures file. Each line has a line index, an exit code, and `trap` if bash caught it. */
export const prologueFailuresPath = (cluster: string): string =>
  join(clustersFolder(), "..", "logs", cluster, "prologue-failures");

/** Wraps a prologue in shell code that records its failures in the file `failuresPath`. */
export function watchedPrologue(prologue: readonly string[], failuresPath: string): string[] {
  if (prologue.length === 0) return [];
  const appendCommand = `mkdir -p ${shellQuote(dirname(failuresPath))} && echo "$*" >>${shellQuote(failuresPath)}`;
  // Ignore failures inside functions and sourced files.
  const frame = `"\${BASH_SOURCE-}\${FUNCNAME-}"`;
  const onError = `acme_code=$?; [ ${frame} != "$acme_place" ] || acme_note $((LINENO - acme_top - 1)) $acme_code trap`;
  return [
    `acme_note() { [ "$2" = 0 ] || { ${appendCommand}; } || true; }`,
    `[ -z "\${BASH_VERSION-}" ] || { acme_top=$LINENO acme_place=${frame}; trap '${onError}' ERR; }`,
    ...checkedLines(prologue),
    `[ -z "\${BASH_VERSION-}" ] || trap - ERR`,
  ];
}

/** Adds a check after each line if that is safe, since the ERR trap misses `a && b` and is set only in bash. */
function checkedLines(prologue: readonly string[]): string[] {
  const lines = prologue.flatMap((entry) => entry.split("\n"));
  if (!lines.every(isCompleteCommand)) return lines;
  // `2 * at` is the line's index in the returned list, which is also how the ERR trap identifies it.
  return lines.flatMap((line, at) => [line, `acme_note ${2 * at} $?`]);
}

const quotedOrComment = /\\.|'[^']*'|"(?:\\.|[^"\\])*"|(?:^|\s)#.*/g;
const continuationPattern =
  /['"`\\]|<<|(?:\||&&)\s*$|(?:^|[\s;])(?:if|case|for|while|until|function)\s|\(\)/;

/** Whether a check can follow this line: it is a whole command, and does not read the previous exit code. */
function isCompleteCommand(line: string): boolean {
  const unquoted = line.replaceAll(quotedOrComment, " ");
  const isBalanced = unquoted.split(/[({]/).length === unquoted.split(/[)}]/).length;
  return isBalanced && !continuationPattern.test(unquoted) && !/\$\{?(?:\?|PIPESTATUS)/.test(line);
}

/** Commands whose exit code 1 means "no" rather than failure. */
const testCommand = /^\s*(?:!|[ef]?grep|test|\[\[?|let|which|type|command -v)\s|^\s*\(\(/;

/** Returns a message for each failed line. @param failureLog - the contents of the failures file */
export function prologueFailures(prologue: readonly string[], failureLog: string): string[] {
  const lines = checkedLines(prologue);
  const failures = failureLog.split("\n").flatMap((note) => {
    const [at, code, byTrap] = note.split(" ");
    const line = code === undefined ? undefined : lines[Number(at)];
    if (line === undefined) return [];
    const commands = line
      .split(/&&|[|;]|\b(?:then|do)\s/)
      .filter((one) => !/^\s*(?:fi|done)?\s*$/.test(one));
    const suspects = byTrap === undefined ? commands : commands.slice(-1);
    if (code === "1" && suspects.some((one) => testCommand.test(one))) return [];
    return [`a line of jobScriptPrologue failed with exit code ${code}: ${line.trim()}`];
  });
  return [...new Set(failures)];
}
