// Finds the code files of a command: the files named by its constant arguments, and the scripts that those
// run. They must be known before any call runs, so this relies on reading the scripts.

import { basename, delimiter, dirname, resolve } from "node:path";
import { type CommandSpec, pathsIn, type Template } from "@acme/calls";
import { isScriptOrProgram, ScriptFollower } from "./follow-scripts.js";
import { isFile, isFolder, isInstalled, moduleFiles, runtimeMarker } from "./script-places.js";

/** Returns a command's `CodeFiles`; see code-files.ts. */
export function programFiles(spec: CommandSpec) {
  const { folder, named, namedFolders, libraries, commandWords } = commandFiles(spec);
  const scripts = named.filter(isScriptOrProgram);
  // Find the scripts that the command names directly, and their Python imports. These are code even if
  // the program writes them.
  const importFollower = new ScriptFollower(
    folder,
    libraries,
    ({ action }) => action === "imports",
  );
  const directScripts = importFollower.follow(scripts.filter((path) => path.endsWith(".py"))).found;
  for (const path of scripts) directScripts.add(path);
  const { found, written } = new ScriptFollower(folder, libraries).follow(scripts, commandWords);
  // An indirectly referenced script that the program writes is an output, not code.
  const sourced = [...found].filter((path) => !directScripts.has(path) && !written.has(path));
  const code = [...directScripts, ...sourced];
  const {
    scripts: batchScripts = [],
    named: batchNamedPaths = [],
    globs,
    mentioned,
  } = spec.script?.files ?? {};
  code.push(...batchScripts.filter((path) => isFile(path) && !code.includes(path)));
  return {
    globs,
    mentioned,
    scripts: code,
    rewritten: code.filter((path) => written.has(path)),
    data: [...new Set([...named, ...batchNamedPaths.filter(isFile)])].filter(
      (path) => !code.includes(path),
    ),
    folders: [...new Set([...namedFolders, ...batchNamedPaths.filter(isFolder)])],
    modules: [],
  };
}

const isConstant = (template: Template): boolean =>
  template.every((part) => typeof part === "string");

/**
 * Replaces placeholders with the marker for text known only at run time. A word that contains the marker is
 * not taken as a file name, but the other words of an `sh -c` script still are.
 */
const maskPlaceholders = (template: Template): string =>
  template.map((part) => (typeof part === "string" ? part : runtimeMarker)).join("");

/** Resolves the files and folders that the command line itself names, without reading any script. */
function commandFiles({ program, args, env, cwd, defaultCwd, log }: CommandSpec) {
  // If each call has its own working directory, relative paths name per-call files, not code.
  const folder = resolve(defaultCwd, cwd !== null && isConstant(cwd) ? cwd.join("") : "");
  const hasPerCallCwd = cwd !== null && !isConstant(cwd);
  const words = [...args, ...env.map(([, value]) => value)].map(maskPlaceholders);
  const resolvePaths = (all: readonly string[]) =>
    pathsIn(maskPlaceholders(program), all)
      .filter((path) => !hasPerCallCwd || path[0] === "/")
      .map((path) => resolve(folder, path));
  const logPath = resolve(folder, maskPlaceholders(log ?? []));
  const files = resolvePaths(words).filter((path) => isFile(path) && path !== logPath);
  // Use only constant arguments. Folders with placeholders are watched per call, and environment variables
  // usually name library or scratch folders.
  const namedFolders = resolvePaths(args.filter(isConstant).map(maskPlaceholders)).filter(
    (path) => isFolder(path) && !isInstalled(`${path}/`, folder),
  );
  const pythonPathTemplate = env.find(([name]) => name === "PYTHONPATH")?.[1];
  const pythonPath =
    pythonPathTemplate === undefined
      ? (process.env.PYTHONPATH ?? "")
      : maskPlaceholders(pythonPathTemplate);
  const folders = ["", ...pythonPath.split(delimiter)].map((one) => resolve(folder, one));
  const name = basename(maskPlaceholders(program));
  const isModule = name.startsWith("python") && words.includes("-m");
  const module = isModule ? moduleFiles(`${words[words.indexOf("-m") + 1]}.__main__`, folders) : [];
  return {
    folder,
    namedFolders: [...new Set(namedFolders)],
    named: [...new Set([...files, ...module])],
    libraries: [...files.filter((path) => path.endsWith(".py")).map(dirname), ...folders],
    commandWords: hasPerCallCwd ? [] : [name, ...args.map(maskPlaceholders)],
  };
}
