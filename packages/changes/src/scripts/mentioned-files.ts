// A call that is not fully observed may use any file that its scripts name. `findMentions` finds the existing files
// that a word of a script names, and so on through those that are scripts. It does not matter what a script does with
// the word, so this covers arrays, here-documents, inline programs and any language. A word that names a folder makes
// it a place for the other words, which covers `cd`, search paths and `file.path("R", "fit.R")`.
import { homedir } from "node:os";
import { dirname, join, normalize, resolve } from "node:path";
import { namesInSync } from "@acme/runtime/files";
import { getOrInsert, orElse } from "@acme/runtime/values";
import { isLog } from "../exemptions/file-names.js";
import { scriptSearchLimits } from "../limits.js";
import { filesInFolder, statOf } from "../today/file-stamp.js";
import { isFolder, isInstalled, runtimeMarker } from "./script-places.js";
import { isScript, readScript, type ScriptText } from "./script-texts.js";
import { readWords, type ScriptWords, type Variables } from "./script-words.js";

interface Mentions {
  /** The files of the user's that are named, except logs and those that a script visibly writes. */
  readonly files: readonly string[];
  /** The scripts among them that may run, since more than a message or a copy names them. */
  readonly helpers: readonly ScriptText[];
  readonly written: ReadonlySet<string>;
}

/** @param folders - the working directory, followed by other folders in which the scripts may run */
export function findMentions(
  scripts: readonly ScriptText[],
  folders: readonly string[],
  variables: Variables,
): Mentions {
  const search = new MentionSearch(folders);
  for (const script of scripts) search.addScript(script, variables);
  search.follow("active");
  const helpers = [...search.scripts.values()].slice(scripts.length);
  search.follow("all");
  const { found, written } = search;
  return {
    files: [...found].filter((path) => !written.has(path) && !isLog(path)).sort(),
    helpers: helpers.filter(({ path }) => !written.has(path)),
    written,
  };
}

/** Used once. Every name is tried in every folder, since a script's search path also holds for those it loads. */
class MentionSearch {
  readonly found = new Set<string>();
  readonly written = new Set<string>();
  readonly scripts = new Map<string, ScriptText>();
  readonly #workingFolders: readonly string[];
  readonly #words: ScriptWords[] = [];
  /**
   * The relative paths by their first part, each with the variables that its first mention would pass to a script of
   * that name. Most words are not files, and on NFS every failed `stat` asks the server.
   */
  readonly #names = new Map<string, Map<string, Variables>>();
  readonly #folders: Set<string>;
  readonly #listings = new Map<string, readonly string[] | undefined>();
  readonly #tried = new Set<string>();

  constructor(folders: readonly string[]) {
    this.#workingFolders = folders;
    this.#folders = new Set(folders);
  }

  addScript(script: ScriptText, variables: Variables): void {
    this.scripts.set(script.path, script);
    this.#folders.add(dirname(script.path));
    this.#words.push(readWords(script, variables));
  }

  /** Searches breadth first, so that the limit drops the most distant scripts. */
  follow(which: "active" | "all"): void {
    for (let done = 0; done < this.#words.length; ) {
      for (const words of this.#words.slice(done)) {
        done += 1;
        this.#addWords(words, words[which]);
      }
      for (const folder of this.#folders) this.#searchIn(folder);
    }
  }

  #addWords(words: ScriptWords, names: readonly string[]): void {
    const { script, variables, outputs, entered, sourced, trees } = words;
    const [cwd = ""] = this.#workingFolders;
    const current = [...this.#workingFolders, ...entered.map((name) => resolve(cwd, name))];
    const placesOf = (name: string, folders = [...current, dirname(script.path)]) =>
      folders.map((one) => resolve(one, name.replace(/^~(?=\/)/, homedir())));
    for (const path of outputs.flatMap((name) => placesOf(name, current))) this.written.add(path);
    for (const path of sourced.flatMap((name) => placesOf(name))) this.#try(path, variables, true);
    for (const folder of trees.flatMap((name) => placesOf(name))) this.#addTree(folder);
    if (/\bhere\(/.test(script.text)) this.#folders.add(projectRoot(cwd));
    for (const name of new Set(names)) {
      if (name.includes(runtimeMarker) || name.startsWith("//")) continue;
      // What starts with a slash may follow a computed folder, as in `$(dirname "$0")/fit.sh`.
      const path = normalize(name.replace(/^\/+/, "")).replace(/\/$/, "");
      if (path === ".") continue;
      const leavesFolder = /^(?:\.\.(?:\/|$)|~\/)/.test(path);
      if (!leavesFolder) {
        const paths = getOrInsert(this.#names, path.replace(/\/.*/s, ""), () => new Map());
        getOrInsert(paths, path, () => variables);
      }
      const direct = leavesFolder ? placesOf(path) : name.startsWith("/") ? [resolve(name)] : [];
      for (const one of direct) this.#try(one, variables);
    }
  }

  #searchIn(folder: string): void {
    const list = () => orElse(() => namesInSync(folder), undefined);
    // The files of a folder that cannot be listed may still be readable.
    for (const entry of getOrInsert(this.#listings, folder, list) ?? [...this.#names.keys()]) {
      for (const [path, variables] of this.#names.get(entry) ?? []) {
        this.#try(join(folder, path), variables);
        // MATLAB finds the methods of a class in its folder.
        if (!entry.startsWith("@")) continue;
        for (const method of filesInFolder(join(folder, entry)) ?? [])
          if (method.endsWith(".m")) this.#try(join(folder, entry, method), variables);
      }
    }
  }

  #try(path: string, variables: Variables, isSourced = false): void {
    if (this.#tried.has(path) && !isSourced) return;
    this.#tried.add(path);
    const stats = statOf(path);
    const isDirectory = stats?.isDirectory() === true;
    if (isInstalled(isDirectory ? `${path}/` : path, this.#workingFolders[0] ?? "")) return;
    if (isDirectory && this.#folders.size < scriptSearchLimits.followedFolders)
      this.#folders.add(path);
    if (!stats?.isFile()) return;
    this.found.add(path);
    if (this.scripts.has(path) || this.scripts.size > scriptSearchLimits.followedFiles) return;
    if (isSourced || isScript(path))
      this.addScript(readScript(path, isSourced ? "shell" : undefined), variables);
  }

  /** Adds the subfolders that hold MATLAB's functions, as its `genpath` does. */
  #addTree(folder: string): void {
    for (const name of (isFolder(folder) && filesInFolder(folder)) || [])
      if (name.endsWith(".m")) this.#folders.add(dirname(join(folder, name)));
  }
}

/** The folder that R's `here()` stands for. */
function projectRoot(cwd: string): string {
  const marker = /^(?:\.here|\.git|DESCRIPTION|.*\.Rproj)$/;
  for (let folder = cwd; folder !== dirname(folder); folder = dirname(folder))
    if (orElse(() => namesInSync(folder), []).some((name) => marker.test(name))) return folder;
  return cwd;
}
