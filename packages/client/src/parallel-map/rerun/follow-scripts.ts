// A command's results depend on every script that it runs. `ScriptFollower` finds, transitively, the scripts that a
// script sources, imports or runs by a literal name. The rules for each language are in script-languages.ts. Helpers
// that read a script and detect its language come last.

import { closeSync, openSync, readFileSync, readSync } from "node:fs";
import { dirname, join } from "node:path";
import { scriptLimits } from "@acme/calls";
import { stampOf } from "@acme/runs";
import { namesInSync } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { MatlabPath } from "./matlab-path.js";
import { findMentions, languages } from "./script-languages.js";
import {
  candidatePaths,
  isFile,
  isFolder,
  isInstalled,
  type LanguageName,
  type Mention,
  moduleFiles,
  runtimeMarker,
} from "./script-places.js";
import { commandMentions, findInterpreter, scriptSelf } from "./shell-scripts.js";

/** The context in which a script's file names are resolved. */
interface Scope {
  /** The script's path, or undefined for a command line. */
  readonly path: string | undefined;
  readonly language: LanguageName;
  /** The folders that scripts have changed into, most recent first, followed by the working directory. */
  readonly folders: readonly string[];
  /** Where Python looks for modules. */
  readonly libraries: readonly string[];
}

/** Performs one search: call `follow`, then read `found` and `written`. */
export class ScriptFollower {
  /** The initial files and all files reachable from them. */
  readonly found = new Set<string>();
  /** Files that any of the scripts writes. */
  readonly written = new Set<string>();
  readonly #cwd: string;
  readonly #libraries: readonly string[];
  readonly #shouldFollow: (mention: Mention) => boolean;
  readonly #pendingScopes: Scope[] = [];
  readonly #matlab = new MatlabPath();

  /** @param libraries - where Python looks for modules */
  constructor(cwd: string, libraries: readonly string[], shouldFollow = (_: Mention) => true) {
    this.#cwd = cwd;
    this.#libraries = libraries;
    this.#shouldFollow = shouldFollow;
  }

  /** Follows the given script files and the words of a command. */
  follow(files: readonly string[], command: readonly string[] = []): this {
    const folders = [this.#cwd];
    const libraries = this.#libraries;
    const rootScope = { path: undefined, language: "shell", folders, libraries } as const;
    // Treat these as imported by Python, so that their folders are not added to the module path. That would
    // be wrong for a module in a package.
    for (const path of files) this.#add(path, { ...rootScope, language: "python" }, undefined);
    this.#followMentions(commandMentions(command), rootScope);
    // Search breadth first, so that the file limit drops the most distant scripts.
    do {
      for (let scope = this.#pendingScopes.shift(); scope; scope = this.#pendingScopes.shift()) {
        this.#read(readScriptText(scope.path as string), scope);
      }
      // Resolve MATLAB calls last, since any script may have extended MATLAB's global search path.
      for (const path of this.#matlab.calledFiles()) {
        if (this.#isBelowLimit && !isInstalled(path, this.#cwd))
          this.#add(path, rootScope, "matlab");
      }
    } while (this.#pendingScopes.length > 0);
    return this;
  }

  /** @param fallback - the language to assume if neither the extension nor a shebang identifies it */
  #add(path: string, parentScope: Scope, fallback: LanguageName | undefined): void {
    if (this.found.has(path)) return;
    this.found.add(path);
    const language = detectLanguage(path) ?? fallback;
    if (language === undefined) return;
    const isMain = language === "python" && parentScope.language !== "python";
    const libraries = isMain ? [dirname(path), ...parentScope.libraries] : parentScope.libraries;
    this.#pendingScopes.push({ path, language, folders: parentScope.folders, libraries });
  }

  #read(text: string, scope: Scope): void {
    this.#followMentions(findMentions(text, scope.language), scope);
  }

  #followMentions(mentions: readonly Mention[], initialScope: Scope): void {
    let scope = initialScope;
    for (const mention of mentions.filter(this.#shouldFollow)) {
      if (mention.action === "evaluates") {
        this.#read(mention.text, { ...scope, language: mention.language });
      } else if (mention.action === "imports") this.#import(mention, scope);
      else if (mention.action === "calls") {
        this.#matlab.addCalls(mention.names, [...scope.folders, this.#scriptFolder(scope)]);
      } else if (mention.action === "enters") {
        const enteredFolders = this.#candidatePaths(mention.name, scope)
          .filter(isFolder)
          .slice(0, 1);
        if (mention.withSubfolders)
          for (const folder of enteredFolders) this.#matlab.addTree(folder);
        const [folders, libraries] = [scope.folders, scope.libraries].map((others) => [
          ...new Set([...enteredFolders, ...others]),
        ]) as [string[], string[]];
        scope = { ...scope, folders, libraries };
      } else if (mention.action === "writes") {
        // Ignore computed names: `$OUT/fit.R` is more likely a copy than the script itself.
        const paths = mention.name.includes(runtimeMarker)
          ? []
          : this.#candidatePaths(mention.name, scope);
        for (const path of paths.filter(isFile).slice(0, 1)) this.written.add(path);
      } else this.#load(mention, scope);
    }
  }

  #import({ name, dots }: Mention & { action: "imports" }, scope: Scope): void {
    const folder = this.#scriptFolder(scope);
    const searchFolders = dots === 0 ? scope.libraries : [join(folder, "../".repeat(dots - 1))];
    for (const path of moduleFiles(name, searchFolders)) {
      if (this.#isBelowLimit) this.#add(path, { ...scope, language: "python" }, "python");
    }
  }

  #load(mention: Mention & { action: "loads" | "runs" | "writes" }, scope: Scope): void {
    const language = mention.language ?? scope.language;
    const endings = ["", ...(languages[language].endings ?? [])];
    const path = this.#candidatePaths(mention.name, scope)
      .flatMap((one) => endings.map((extension) => one + extension))
      .find(isFile);
    if (path === undefined || !this.#isBelowLimit || isInstalled(path, this.#cwd)) return;
    // Skip compiled programs, which the script may build itself, and JSON files, which are data.
    const isCode = mention.action === "runs" ? isScriptText(path) : !path.endsWith(".json");
    if (isCode) this.#add(path, scope, mention.action === "runs" ? undefined : language);
  }

  get #isBelowLimit(): boolean {
    return this.found.size < scriptLimits.followedFiles;
  }

  #scriptFolder({ path }: Scope): string {
    return path === undefined ? this.#cwd : dirname(path);
  }

  #candidatePaths(name: string, scope: Scope): string[] {
    if (name === scriptSelf) return scope.path === undefined ? [] : [scope.path];
    const folder = this.#scriptFolder(scope);
    if (languages[scope.language].isRelativeToScript)
      return candidatePaths(name, { folder, folders: [folder] });
    const roots = scope.language === "r" ? projectRoots(this.#cwd) : [];
    return candidatePaths(name, { folder, folders: [...scope.folders, ...roots] });
  }
}

/** Finds the root that R's `here()` uses: the nearest folder with a project marker. */
function projectRoots(cwd: string): string[] {
  const markerPattern = /^(?:\.here|\.git|DESCRIPTION|.*\.Rproj)$/;
  for (let folder = cwd; folder !== dirname(folder); folder = dirname(folder)) {
    if (orElse(() => namesInSync(folder), []).some((name) => markerPattern.test(name)))
      return [folder];
  }
  return [];
}

/**
 * Returns a file's text, or an empty string if it is too large or unreadable. Read errors surface when the
 * script runs.
 */
export function readScriptText(path: string): string {
  const isSmall = (stampOf(path)?.bytes ?? 0) <= scriptLimits.readBytes;
  return isSmall ? orElse(() => readFileSync(path, "utf8"), "") : "";
}

function readFirstLine(path: string): string {
  const buffer = Buffer.alloc(scriptLimits.firstLineBytes);
  const read = () => {
    const file = openSync(path, "r");
    try {
      return readSync(file, buffer);
    } finally {
      closeSync(file);
    }
  };
  return buffer.toString("latin1", 0, orElse(read, 0)).split("\n", 1).join();
}

export function detectLanguage(path: string): LanguageName | undefined {
  const names = Object.keys(languages) as LanguageName[];
  const byName = names.find((name) => languages[name].extension.test(path));
  if (byName !== undefined) return byName;
  const line = readFirstLine(path);
  return line.startsWith("#!") ? line.split(/\s+/).map(findInterpreter).find(Boolean)?.[1] : byName;
}

const scriptExtension = /\.(?:r|rmd|py|sh|bash|m|jl|pl|rb|[cm]?[jt]s|awk|do|sas|stan|lua|tcl)$/i;

const isScriptText = (path: string): boolean =>
  scriptExtension.test(path) || readFirstLine(path).startsWith("#!");

export const isScriptOrProgram = (path: string): boolean =>
  isScriptText(path) || readFirstLine(path).startsWith("\x7fELF");
