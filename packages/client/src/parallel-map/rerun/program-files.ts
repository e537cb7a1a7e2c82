// The files that belong to the code of a command: what its fixed words name, and the scripts that those run.
// Programs are not observed, so this goes by their text.

import { basename, delimiter, dirname, resolve } from "node:path";
import { type CommandSpec, pathsIn, type Template } from "@acme/calls";
import { isScriptOrProgram, ScriptFollower } from "./follow-scripts.js";
import { computed, isFile, isFolder, isInstalled, moduleFiles } from "./script-places.js";

export function programFiles(spec: CommandSpec) {
  const { folder, named, namedFolders, libraries, shellTexts } = commandFiles(spec);
  const scripts = named.filter(isScriptOrProgram);
  // Runs have always been refused after an edit of these; of the others a plain resume only warns.
  const imports = new ScriptFollower(folder, libraries, ({ does }) => does === "imports");
  const direct = imports.follow(scripts.filter((path) => path.endsWith(".py"))).found;
  for (const path of scripts) direct.add(path);
  const { found, written } = new ScriptFollower(folder, libraries).follow(scripts, shellTexts);
  // A further script that the program writes is one of its outputs.
  const sourced = [...found].filter((path) => !direct.has(path) && !written.has(path));
  const code = [...direct, ...sourced];
  return {
    scripts: code,
    sourced,
    rewritten: code.filter((path) => written.has(path)),
    data: named.filter((path) => !code.includes(path)),
    folders: namedFolders,
    modules: [],
  };
}

const isFixed = (template: Template): boolean => template.every((part) => typeof part === "string");

/** A word with a place names no file here; the other words of `sh -c` do. */
const fixed = (template: Template): string =>
  template.map((part) => (typeof part === "string" ? part : computed)).join("");

function commandFiles({ program, args, env, cwd, defaultCwd, log }: CommandSpec) {
  // With a folder of its own for each call, these are files of the calls.
  const folder = resolve(defaultCwd, cwd !== null && isFixed(cwd) ? cwd.join("") : "");
  const isOwnFolder = cwd !== null && !isFixed(cwd);
  const words = [...args, ...env.map(([, value]) => value)].map(fixed);
  const pathsOf = (all: readonly string[]) =>
    pathsIn(fixed(program), all)
      .filter((path) => !isOwnFolder || path[0] === "/")
      .map((path) => resolve(folder, path));
  const logPath = resolve(folder, fixed(log ?? []));
  const files = pathsOf(words).filter((path) => isFile(path) && path !== logPath);
  // Each call looks at the folders in its other words. Variables name those of libraries and scratch files.
  const namedFolders = pathsOf(args.filter(isFixed).map(fixed)).filter(
    (path) => isFolder(path) && !isInstalled(`${path}/`, folder),
  );
  const variable = env.find(([name]) => name === "PYTHONPATH")?.[1];
  const pythonPath = variable === undefined ? (process.env.PYTHONPATH ?? "") : fixed(variable);
  const folders = ["", ...pythonPath.split(delimiter)].map((one) => resolve(folder, one));
  const name = basename(fixed(program));
  const isModule = name.startsWith("python") && words.includes("-m");
  const module = isModule ? moduleFiles(`${words[words.indexOf("-m") + 1]}.__main__`, folders) : [];
  const line = [name, ...args.map(fixed)].map((word) => `'${word.replaceAll("'", `'"'"'`)}'`);
  return {
    folder,
    namedFolders: [...new Set(namedFolders)],
    named: [...new Set([...files, ...module])],
    libraries: [...files.filter((path) => path.endsWith(".py")).map(dirname), ...folders],
    shellTexts: isOwnFolder ? [] : [line.join(" ")],
  };
}
