// `readBatchScript` finds the files that a batch script refers to, so that a rerun notices when they change. It reads
// the script's text and that of the scripts it sources. An array index usually points into a list file or a glob, so
// these decide what each index means.

import { homedir } from "node:os";
import { basename, dirname, resolve } from "node:path";
import { readTemplate, type ScriptFiles, templateText, tinyglobby } from "@acme/calls";
import {
  findMentions,
  isFile,
  isFolder,
  isInstalled,
  knownFolders,
  readCommands,
  readScript,
  readScriptText,
  runtimeMarker,
  type ScriptText,
  type ShellCommand,
  writtenBy,
} from "@acme/changes";

/** Stands for the array index in a word. */
const indexMark = "\u0002";
const wildcard = /[*?]|\[.+\]/;

interface ScriptLocation {
  readonly path: string;
  /** The folder in which the script runs. */
  readonly folder: string;
  /** The file name pattern of `--input`. */
  readonly input?: string | undefined;
}

/**
 * @internal
 * @param variables - the script's environment, and its arguments under their numbers
 * @returns also the text of the script, followed by those of all scripts that it uses
 */
export function readBatchScript(
  { path, folder, input }: ScriptLocation,
  variables: Readonly<Record<string, string>>,
): { readonly files: ScriptFiles; readonly texts: readonly ScriptText[] } {
  const script = readScript(path, "shell");
  const { text, language } = script;
  const collector = new ScriptPathCollector(folder, variables);
  if (language === "shell") collector.readShell(path);
  else
    for (const [, , literal = ""] of text.matchAll(/(["'])([^"'\n]+)\1/g))
      collector.inputs.add(literal);
  if (input !== undefined) {
    // Other patterns, such as the padded index `%3a`, are watched as globs.
    collector.inputs.add(
      resolve(folder, input.replaceAll("%a", indexMark).replaceAll(/%\d*./g, "*")),
    );
  }
  const outputs = new Set([path, ...collector.resolvePaths(collector.outputs)]);
  const inputs = collector.resolvePaths(collector.inputs).filter((one) => !outputs.has(one));
  const existingPaths = inputs.filter((one) => isFile(one) || isFolder(one));
  const patterns = inputs.filter((one) => !existingPaths.includes(one));
  const mentions = findMentions([script], [...collector.folders], collector.variables);
  const helpers = mentions.helpers.map((one) => one.path).filter((one) => !outputs.has(one));
  const scripts = helpers.filter(
    (one) => existingPaths.includes(one) || collector.sourced.has(one),
  );
  const classifiedPaths = new Set([...scripts, ...existingPaths, ...outputs]);
  const files = {
    scripts,
    helpers: helpers.filter((one) => !scripts.includes(one)),
    named: existingPaths.filter((one) => !scripts.includes(one)),
    mentioned: mentions.files.filter((one) => !classifiedPaths.has(one)),
    globs: patterns.filter((one) => !one.includes(indexMark)).flatMap(splitGlob),
    indexed: patterns.filter(isIndexed).map(toIndexTemplate),
    written: [...outputs].map((one) =>
      tinyglobby().escapePath(one).replaceAll(indexMark, "+([0-9])"),
    ),
  };
  return { files, texts: [script, ...mentions.helpers] };
}

/** Collects the words of a shell script that may be paths, with the known variables expanded. */
class ScriptPathCollector {
  readonly inputs = new Set<string>();
  readonly outputs = new Set<string>();
  readonly sourced = new Set<string>();
  /** The working directory, and every folder that the script changes to. */
  readonly folders: Set<string>;
  readonly #cwd: string;
  /** For each command that changes the folder, whether it is a `cd` that always runs. */
  readonly #folderChanges: boolean[] = [];
  /** The words that the script uses before it changes the folder. */
  #earlyWords: ReadonlySet<string> = new Set();
  readonly variables: Map<string, string>;

  constructor(folder: string, variables: Readonly<Record<string, string>>) {
    this.#cwd = folder;
    this.folders = new Set([folder]);
    this.variables = new Map(
      Object.entries({ ...variables, PWD: folder, SLURM_ARRAY_TASK_ID: indexMark }),
    );
  }

  readShell(path: string): void {
    const { variables } = this;
    const assignedNames = new Set<string>();
    readCommands(readScriptText(path), {
      variables,
      onCommand: (command) => this.#readCommand(command),
      onAssignment: (name) => assignedNames.add(name),
    });
    // A program may get its list through a variable.
    const values = [...assignedNames].flatMap((name) => variables.get(name) ?? []);
    for (const file of this.resolvePaths(values).filter(isFile)) this.inputs.add(file);
  }

  #readCommand(command: ShellCommand): void {
    const { words, isUnconditional } = command;
    if (/^(?:cd|pushd|popd)$/.test(words[0] ?? "")) {
      if (this.#folderChanges.length === 0)
        this.#earlyWords = new Set([...this.inputs, ...this.outputs, ...words]);
      this.#folderChanges.push(words[0] === "cd" && isUnconditional);
    }
    this.#readWords(words);
    for (const name of writtenBy(command)) this.outputs.add(name);
  }

  #readWords(words: readonly string[]): void {
    const [program = "", ...args] = words;
    const name = basename(program);
    if (name === "cd" || name === "pushd") {
      for (const folder of this.resolvePaths(args).filter(isFolder)) this.folders.add(folder);
    } else if (name === "source" || name === ".") {
      for (const path of this.resolvePaths(args.slice(0, 1)).filter(isFile)) this.#source(path);
    } else if (name === "ls" && args.every((word) => word.startsWith("-"))) {
      this.inputs.add(`${[...this.folders].at(-1)}/*`);
    } else if (name === "find") {
      const pattern =
        args[args.findIndex((word) => /^-i?name$/.test(word)) + 1 || args.length] ?? "*";
      const isFlat = args[args.indexOf("-maxdepth") + 1] === "1";
      this.inputs.add(`${args[0]}/${isFlat ? "" : "**/"}${pattern}`);
    } else if (name === "echo" || name === "printf") {
      for (const word of args) if (/^(?=\S*\w)\S*\*\S*$/.test(word)) this.inputs.add(word);
    } else if (!knownFolders.scriptMentions.commands.test(name)) {
      for (const word of words) this.inputs.add(word).add(word.slice(word.indexOf("=") + 1));
    }
  }

  /** Returns the folders to which a word may be relative. Only a single, unconditional `cd` is certain. */
  #baseFolders(word: string): string[] {
    const isCertain = this.#folderChanges.length === 1 && this.#folderChanges[0];
    const isAfterChange = isCertain && !this.#earlyWords.has(word);
    return [...this.folders].slice(isAfterChange && wildcard.test(word) ? -1 : 0);
  }

  #source(path: string): void {
    if (this.sourced.has(path)) return;
    this.sourced.add(path);
    this.readShell(path);
  }

  /** Returns every path that the words may stand for, except those of the system and of installed packages. */
  resolvePaths(words: Iterable<string>): string[] {
    const paths = [...words]
      .filter((word) => word !== "" && !word.includes(runtimeMarker) && !word.includes("://"))
      .map((word) => word.replace(/^~(?=\/|$)/, homedir()))
      .flatMap((word) =>
        this.#baseFolders(word).map((folder) => resolve(folder, word) + trailingSlash(word)),
      );
    return [...new Set(paths)].filter((path) => !isInstalled(path, this.#cwd));
  }
}

/** A glob that ends in a slash matches only folders. */
const trailingSlash = (word: string): string =>
  wildcard.test(word) && word.endsWith("/") ? "/" : "";

function splitGlob(path: string): ScriptFiles["globs"] {
  const parts = path.split("/");
  const globStart = parts.findIndex(
    (part, at) => /[*?[{]/.test(part) && !isFolder(parts.slice(0, at + 1).join("/")),
  );
  const folder = parts.slice(0, globStart).join("/");
  const pattern = parts.slice(globStart).join("/");
  // Regular expressions and programs for `awk` have stars too.
  const isGlob = globStart > 1 && wildcard.test(pattern) && !/[\s\\()|^]|^\.\*/.test(pattern);
  return isGlob && isFolder(folder) ? [{ folder, pattern }] : [];
}

function isIndexed(path: string): boolean {
  const at = path.indexOf(indexMark);
  return at >= 0 && !wildcard.test(path) && isFolder(dirname(path.slice(0, at + 1)));
}

const toIndexTemplate = (path: string) =>
  readTemplate(templateText([path]).replaceAll(indexMark, "{index}"));
