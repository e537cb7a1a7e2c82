// Notices lines of a job's prologue that fail. The job goes on, since many such lines are harmless; it
// notes them in a file, because PBS and LSF deliver the job's own output only when it has ended.
import { dirname, join } from "node:path";
import { clustersFolder } from "@acme/credentials";
import { shellQuote } from "@acme/runtime/text";

/** Where the jobs of a cluster note failures: position, exit code, and `trap` if bash saw it. */
export const prologueNotes = (cluster: string): string =>
  join(clustersFolder(), "..", "logs", cluster, "prologue-failures");

/** The same lines, with what notes their failures in the file `notes`. */
export function watchedPrologue(prologue: readonly string[], notes: string): string[] {
  if (prologue.length === 0) return [];
  const write = `mkdir -p ${shellQuote(dirname(notes))} && echo "$*" >>${shellQuote(notes)}`;
  // What fails inside of functions and sourced files is their own business.
  const place = `"\${BASH_SOURCE-}\${FUNCNAME-}"`;
  const onError = `acme_code=$?; [ ${place} != "$acme_place" ] || acme_note $((LINENO - acme_top - 1)) $acme_code trap`;
  return [
    `acme_note() { [ "$2" = 0 ] || { ${write}; } || true; }`,
    `[ -z "\${BASH_VERSION-}" ] || { acme_top=$LINENO acme_place=${place}; trap '${onError}' ERR; }`,
    ...checkedLines(prologue),
    `[ -z "\${BASH_VERSION-}" ] || trap - ERR`,
  ];
}

/** The trap misses `a && b`, and other shells have none: where it is safe, a check follows each line. */
function checkedLines(prologue: readonly string[]): string[] {
  const lines = prologue.flatMap((entry) => entry.split("\n"));
  if (!lines.every(standsAlone)) return lines;
  return lines.flatMap((line, at) => [line, `acme_note ${2 * at} $?`]);
}

const quotedOrComment = /\\.|'[^']*'|"(?:\\.|[^"\\])*"|(?:^|\s)#.*/g;
const continues = /['"`\\]|<<|(?:\||&&)\s*$|(?:^|[\s;])(?:if|case|for|while|until|function)\s|\(\)/;

function standsAlone(line: string): boolean {
  const bare = line.replaceAll(quotedOrComment, " ");
  const isBalanced = bare.split(/[({]/).length === bare.split(/[)}]/).length;
  return isBalanced && !continues.test(bare) && !/\$\{?(?:\?|PIPESTATUS)/.test(line);
}

/** For these, exit code 1 is the answer "no". */
const question = /^\s*(?:!|[ef]?grep|test|\[\[?|let|which|type|command -v)\s|^\s*\(\(/;

/** One sentence for each line that has failed. @param notes - text of the file */
export function prologueFailures(prologue: readonly string[], notes: string): string[] {
  const lines = checkedLines(prologue);
  const failures = notes.split("\n").flatMap((note) => {
    const [at, code, byTrap] = note.split(" ");
    const line = code === undefined ? undefined : lines[Number(at)];
    if (line === undefined) return [];
    const commands = line
      .split(/&&|[|;]|\b(?:then|do)\s/)
      .filter((one) => !/^\s*(?:fi|done)?\s*$/.test(one));
    const suspects = byTrap === undefined ? commands : commands.slice(-1);
    if (code === "1" && suspects.some((one) => question.test(one))) return [];
    return [`a line of jobScriptPrologue failed with exit code ${code}: ${line.trim()}`];
  });
  return [...new Set(failures)];
}
