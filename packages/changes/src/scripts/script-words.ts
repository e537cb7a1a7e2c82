// `readWords` splits a script into the words that may name files and folders, for `mentioned-files.ts`.
import { basename } from "node:path";
import { runtimeMarker } from "./script-places.js";
import {
  bareNamesOf,
  hasScriptExtension,
  readScriptText,
  type ScriptText,
} from "./script-texts.js";
import { readCommands, type ShellCommand, writtenBy } from "./shell-commands.js";

export type Variables = ReadonlyMap<string, string>;

export interface ScriptWords {
  readonly script: ScriptText;
  readonly all: readonly string[];
  /** Without those that are only in a message, a docstring, or a command that copies or submits a file. */
  readonly active: readonly string[];
  /** The files that it visibly writes, the folders that it changes to, and the files that it gives to a shell. */
  readonly outputs: readonly string[];
  readonly entered: readonly string[];
  readonly sourced: readonly string[];
  /** The folders that count with their subfolders. */
  readonly trees: readonly string[];
  /** The environment after its assignments. */
  readonly variables: Variables;
}

/** A name may contain spaces and punctuation, or be enclosed by them, so the text is split in several ways. */
const wordPatterns = [
  /(?<=")[^"\n]+(?=")/g,
  /(?<=')[^'\n]+(?=')/g,
  /[^\s"'`;&|()<>]+/g,
  /[\p{L}\p{N}_./~][\p{L}\p{M}\p{N}_./~+-]*/gu,
];

const splitWords = (text: string): string[] =>
  wordPatterns.flatMap((pattern) => text.match(pattern) ?? []);

const identifiersIn = (text: string): string[] => text.match(/\b[A-Za-z_]\w*/g) ?? [];

const idleCommand =
  /(?<=^|[;&|{]|\b(?:then|else|do) )[ \t]*(?:echo|printf|cat|cp|rsync|sbatch|acme)\s[^;&|\n]*/gm;
const message = /\b(?:print\w*|message|cat|disp|help|description)[ (=]+f?(["']).*?\1/g;

function withoutIdleParts({ text, language }: ScriptText): string {
  if (language === "shell") return text.replace(idleCommand, " ");
  const isDocstring = (at: number) => /^:?$/.test(text.slice(0, at).trimEnd().slice(-1));
  return text
    .replace(/"""[\s\S]*?"""/g, (string, at) => (isDocstring(at) ? " " : string))
    .replace(message, " ");
}

const writtenName =
  /(?<=\bf?open\(["'])[^"'\n]+(?=["'],\s*(?:mode=)?["'][wax])|(?<=\bwriteLines\([^()\n]*,[\w =]*["'])[^"'\n]+/g;

export function readWords(script: ScriptText, inherited: Variables): ScriptWords {
  const { path, text, language } = script;
  const variables = new Map([...inherited, ["0", path], ["BASH_SOURCE", path]]);
  const commands: ShellCommand[] = [];
  // The parser knows the comments better, also beside strings of several lines.
  if (language === "shell")
    readCommands(readScriptText(path) || text, {
      variables,
      onCommand: (one) => commands.push(one),
    });
  const argumentsOf = (program: RegExp) =>
    commands.flatMap(({ words: [name = "", ...args] }) =>
      program.test(basename(name)) ? [args] : [],
    );
  const isKnown = (name: string | undefined): name is string =>
    !!name && !name.includes(runtimeMarker);
  const firstOf = (program: RegExp) =>
    argumentsOf(program)
      .map(([first]) => first)
      .filter(isKnown);
  const wordsOf = (code: string, parsed: readonly ShellCommand[]) => [
    // The commands have each variable's value at their line, but lack here-documents and assignments.
    ...parsed.flatMap(({ words }) => words.flatMap((word) => [word, ...splitWords(word)])),
    ...namesIn({ ...script, text: code }, variables),
  ];
  const isActive = ({ words }: ShellCommand) => `${words[0]} `.search(idleCommand) < 0;
  return {
    ...{ script, variables },
    all: wordsOf(text, commands),
    active: wordsOf(withoutIdleParts(script), commands.filter(isActive)),
    outputs: [
      ...commands.flatMap(writtenBy),
      ...argumentsOf(/^(?:rm|touch)$/)
        .flat()
        .filter((name) => !hasScriptExtension(name)),
      ...(text.match(writtenName) ?? []),
    ].filter(isKnown),
    entered: firstOf(/^(?:cd|pushd)$/),
    sourced: commands.flatMap(sourcedBy),
    trees: Array.from(
      text.matchAll(/\bgenpath\s*\((.*?)\)/g),
      ([, inner = ""]) => inner.match(/(?<=(["']))[^"',]+(?=\1)/g)?.join("/") ?? ".",
    ),
  };
}

/** A computed folder, as in `$(dirname "$0")/setup`, is taken for the script's own. */
function sourcedBy({ words: [program = "", file = ""] }: ShellCommand): string[] {
  const isShell = /^(?:source|\.|(?:.*\/)?(?:ba|da|z|k)?sh)$/.test(program);
  const name = file.replace(`${runtimeMarker}/`, "");
  return isShell && !name.includes(runtimeMarker) ? [name] : [];
}

function namesIn({ text, language }: ScriptText, variables: Variables): string[] {
  const expanded = text.replaceAll(
    /\$(?:(\w+(?:::\w+)?)|\{(\w+)\})/g,
    (_, plain, braced) => variables.get(plain ?? braced) ?? " ",
  );
  // A script in any language may get a file's name from a variable. Shells set `_` to the last program.
  const values = [...identifiersIn(text), "PYTHONPATH", "MATLABPATH", "OCTAVE_PATH"]
    .filter((name) => name !== "_" && name !== "PATH")
    .flatMap((name) => variables.get(name)?.split(":") ?? []);
  const [parts, endings = []] = bareNamesOf(language) ?? [];
  const bare = (parts && expanded.match(parts)?.join("\n")) ?? "";
  const stems = [...new Set([...splitWords(bare), ...identifiersIn(bare)])];
  const runsMatlab = language === "matlab" || (language === "shell" && /matlab|octave/.test(text));
  return [
    ...[text, expanded].flatMap(splitWords),
    ...values,
    ...stems.flatMap((stem) => [stem, ...endings.map((ending) => stem + ending)]),
    ...(runsMatlab ? matlabNames(expanded) : []),
  ];
}

/** MATLAB calls a file by its bare name, so any word may be a function, a package or a class. */
const matlabNames = (text: string): string[] => [
  "private",
  ...splitWords(text).map((word) => `${word}.m`),
  ...identifiersIn(text).flatMap((name) => [`${name}.m`, `+${name}`, `@${name}`]),
];
