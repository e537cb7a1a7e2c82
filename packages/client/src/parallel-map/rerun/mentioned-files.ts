// `mentionedFiles` finds the existing files that any word of a script names, since a batch script's results may
// depend on them. It does not matter what the script does with the word, so this also covers arrays, here-documents,
// inline programs and scripts in any language.
import { homedir } from "node:os";
import { basename, dirname, resolve } from "node:path";
import { namesInSync } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { readScriptText } from "./follow-scripts.js";
import { isFile, isFolder, isInstalled, runtimeMarker } from "./script-places.js";
import { readCommands, type ShellCommand } from "./shell-commands.js";
import { mentionsOf } from "./shell-scripts.js";

/** @internal A script without its comments. */
export interface ScriptText {
  readonly path: string;
  readonly text: string;
  readonly isShell: boolean;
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

/**
 * Returns the user's files that the scripts mention, except those that a shell script visibly writes.
 *
 * @param folders - the working directory, followed by the folders that the batch script changes to
 * @param variables - the environment, with the assignments of the batch script
 */
export function mentionedFiles(
  scripts: readonly ScriptText[],
  folders: readonly string[],
  variables: ReadonlyMap<string, string>,
): string[] {
  const [cwd = ""] = folders;
  const lookup = new FileLookup();
  const found = new Set<string>();
  const written = new Set<string>();
  for (const script of scripts) {
    const { words, outputs, entered } = readWords(script, variables);
    const enteredFolders = entered.map((name) => resolve(cwd, name)).filter(isFolder);
    const searchFolders = [...new Set([...folders, ...enteredFolders])];
    for (const path of lookup.findFiles(outputs, searchFolders)) written.add(path);
    for (const path of lookup.findFiles(words, [...searchFolders, dirname(script.path)]))
      found.add(path);
  }
  return [...found].filter((path) => !written.has(path) && !isInstalled(path, cwd)).sort();
}

function readWords(
  { path, text, isShell }: ScriptText,
  inheritedVariables: ReadonlyMap<string, string>,
) {
  const variables = new Map(inheritedVariables);
  const shellCommands: ShellCommand[] = [];
  const onCommand = (command: ShellCommand) => void shellCommands.push(command);
  if (isShell) readCommands(readScriptText(path), { variables, hasEnvironment: true, onCommand });
  const commands = shellCommands.map(({ words }) => words);
  const mentions = shellCommands.flatMap(mentionsOf);
  const namesForAction = (action: string) =>
    mentions.flatMap((one) => (one.action === action && "name" in one ? one.name : []));
  // The commands have each variable's value at their line, but lack here-documents and assignments.
  const expanded = text.replaceAll(
    /\$(?:(\w+)|\{(\w+)\})/g,
    (all, plain, braced) => variables.get(plain ?? braced) ?? all,
  );
  const words = [...commands.flat(), ...[text, expanded, ...commands.flat()].flatMap(splitWords)];
  const modifyingCommands = commands.filter(([program = ""]) =>
    /^(?:rm|touch)$/.test(basename(program)),
  );
  // A script in any language may get a file's name from a variable.
  const values = text.match(/\b[A-Za-z_]\w*/g)?.flatMap((name) => variables.get(name) ?? []) ?? [];
  return {
    words: [...words, ...values],
    outputs: [
      ...namesForAction("writes"),
      ...modifyingCommands.flatMap((command) => command.slice(1)),
    ],
    entered: namesForAction("enters"),
  };
}

/** Lists each folder once, because most words are not files, and on NFS every failed `stat` asks the server. */
class FileLookup {
  /** Undefined for a folder that cannot be listed. Its files may still be readable. */
  readonly #listings = new Map<string, ReadonlySet<string> | undefined>();

  findFiles(words: readonly string[], folders: readonly string[]): string[] {
    const paths = [...new Set(words)]
      .filter((word) => !word.includes(runtimeMarker) && !word.startsWith("//"))
      .map((word) => word.replace(/^~(?=\/)/, homedir()))
      .flatMap((word) =>
        folders.filter((one) => this.#mayExist(word, one)).map((one) => resolve(one, word)),
      );
    return [...new Set(paths)].filter(isFile);
  }

  #mayExist(word: string, folder: string): boolean {
    const [firstSegment = ""] = word.split("/", 1);
    if (/^\.{0,2}$/.test(firstSegment)) return true;
    if (!this.#listings.has(folder)) {
      this.#listings.set(
        folder,
        orElse(() => new Set(namesInSync(folder)), undefined),
      );
    }
    return this.#listings.get(folder)?.has(firstSegment) ?? true;
  }
}
