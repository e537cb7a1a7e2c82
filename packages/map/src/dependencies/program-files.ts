// Finds the code files of a command: those that its constant arguments name, and those that its scripts mention.

import { join, resolve } from "node:path";
import { type CommandSpec, pathsIn, type ScriptFiles, type Template } from "@acme/calls";
import {
  findMentions,
  isFile,
  isFolder,
  isInstalled,
  isProgram,
  isScript,
  readScript,
  runtimeMarker,
  type ScriptText,
} from "@acme/changes";

/** Returns a command's `CodeFiles`; see code-files.ts. */
export function programFiles(spec: CommandSpec) {
  const { folder, named, namedFolders, logPath, line, variables } = commandFiles(spec);
  const direct = named.filter((path) => isScript(path) || isProgram(path));
  const texts = direct.filter(isScript).map((path) => readScript(path));
  const found = findMentions([line, ...texts], [folder], variables);
  const batch: Partial<ScriptFiles> = spec.script?.files ?? {};
  const { scripts: ofBatch = [], named: namedInBatch = [], helpers = [], mentioned = [] } = batch;
  const scripts = [...new Set([...direct, ...ofBatch.filter(isFile)])];
  const data = [...new Set([...named, ...namedInBatch.filter(isFile)])];
  const without = (paths: readonly string[], others: readonly string[]) => {
    const known = new Set(others);
    return [...new Set(paths)].filter((path) => !known.has(path));
  };
  return {
    globs: batch.globs,
    scripts,
    helpers: without(
      [...found.helpers.map(({ path }) => path), ...helpers.filter(isFile)],
      scripts,
    ),
    mentioned: without([...found.files, ...mentioned], [...scripts, ...data, logPath]),
    rewritten: scripts.filter((path) => found.written.has(path)),
    data: without(data, scripts),
    folders: [...new Set([...namedFolders, ...namedInBatch.filter(isFolder)])],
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
function commandFiles({ program, args, env, cwd, defaultCwd, log, script }: CommandSpec) {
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
  // A batch script has been searched with its arguments.
  const text = hasPerCallCwd || script ? "" : [maskPlaceholders(program), ...words].join(" ");
  const line: ScriptText = { path: join(folder, runtimeMarker), text, language: "shell" };
  const own = env.map(([name, value]) => [name, maskPlaceholders(value)] as const);
  const inherited = Object.entries(process.env) as [string, string][];
  return {
    ...{ folder, logPath, line },
    namedFolders: [...new Set(namedFolders)],
    named: [...new Set(files)],
    variables: new Map([...inherited, ["PWD", folder], ...own]),
  };
}
