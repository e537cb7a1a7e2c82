// The files that belong to the code of a map without being in its packed function: what a command's
// words name, Python modules, and JSON that a module has loaded.
import { closeSync, openSync, readSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, dirname, relative, resolve, sep } from "node:path";
import { moduleFilesOf } from "@acme/serialize";
import { commandSpec } from "../../command/command.js";
import type { CommandSpec } from "../../command/program-result.js";
import type { Template } from "../../command/template.js";
import type { AnyFunction } from "../../graph/task-batch.js";
import { packagePlace } from "../../python/package-place.js";
import type { PythonTarget } from "../../python/python-facts.js";
import { moduleFileOf, pythonFacts, sourceFile } from "../../python/python-function.js";
import { stampOf } from "../calls/file-stamp.js";
import { importedBy, moduleFiles, pythonPath, withImports } from "./python-imports.js";

/** Absolute paths of files that exist. @param frames - the packed function */
export function codeFiles(fn: AnyFunction, frames: readonly Uint8Array[], cwd: string): string[] {
  const spec = commandSpec(fn);
  if (spec !== undefined) return commandFiles(spec);
  const target = pythonFacts(fn)?.target;
  return target === undefined ? loadedJson(frames) : pythonFiles(target, cwd);
}

const isFixed = (template: Template): boolean => template.every((part) => typeof part === "string");

function commandFiles({ program, args, env, cwd, defaultCwd, log }: CommandSpec): string[] {
  // With a folder of its own for each call, these are files of the calls.
  const folder = resolve(defaultCwd, cwd !== null && isFixed(cwd) ? cwd.join("") : "");
  const isOwnFolder = cwd !== null && !isFixed(cwd);
  // No path has a zero, so a word with a place names no file here; the other words of `sh -c` do.
  const fixed = (template: Template) =>
    template.map((part) => (typeof part === "string" ? part : "\0")).join("");
  const words = [...args, ...env.map(([, value]) => value)].map(fixed);
  const named = pathsIn(fixed(program), words).filter((path) => !isOwnFolder || path[0] === "/");
  const files = named
    .map((path) => resolve(folder, path))
    .filter((path) => stampOf(path) && path !== resolve(folder, fixed(log ?? [])));
  const variable = env.find(([name]) => name === "PYTHONPATH")?.[1];
  const folders = pythonPath(folder, variable && fixed(variable));
  const isPython = basename(fixed(program)).startsWith("python") && words.includes("-m");
  const module = isPython ? moduleFiles(`${words[words.indexOf("-m") + 1]}.__main__`, folders) : [];
  const scripts = files.filter((path) => path.endsWith(".py"));
  const imported = withImports([...scripts, ...module], [...scripts.map(dirname), ...folders]);
  return [...new Set([...files, ...imported])];
}

/**
 * What may be a path in a command line: each word, the value of `--option=value`, and the words inside
 * a script such as that of `sh -c`, but for the files that it redirects output to.
 */
export function pathsIn(program: string, words: readonly string[]): string[] {
  const inside = words.flatMap((word) => {
    if (!/[\s=(]/.test(word)) return [word];
    const value = word.slice(word.indexOf("=") + 1);
    return [word, value, ...word.replaceAll(/>+\s*\S+/g, " ").split(/[\s=;&|<(),"'`]+/)];
  });
  // A program without a slash is looked up in PATH.
  return (program.includes("/") ? [program, ...inside] : inside).filter((path) => path !== "");
}

function pythonFiles(target: PythonTarget, cwd: string): string[] {
  const folders = pythonPath(cwd);
  if (target.type === "module") {
    const path = moduleFileOf.get(target)?.path;
    // An editable install is found by the interpreter alone.
    const all = path === undefined ? folders : [...folders, rootOf(path, target.module)];
    return withImports([...(path ? [path] : []), ...moduleFiles(target.module, all)], all);
  }
  // The text itself is in the packed function.
  const { text, filename } = target.source;
  const path = sourceFile(target) ?? resolve(cwd, filename);
  const folder = dirname(path);
  const { root, isMember } = packagePlace(path, text, cwd) ?? {};
  if (root === undefined || !isMember) {
    const all = [folder, ...folders, ...(root === undefined ? [] : [root])];
    return withImports(importedBy(text, folder, all), all);
  }
  const all = [root, ...folders, folder];
  const packages = moduleFiles(relative(root, folder).replaceAll(sep, "."), [root]);
  // Its package may import it, but an edit of the file changes only the packed function.
  const files = withImports([...packages, ...importedBy(text, folder, all)], all);
  return files.filter((file) => file !== path);
}

/** The folder from which a module's file is imported under that name. */
function rootOf(path: string, module: string): string {
  const depth = module.split(".").length + (basename(path) === "__init__.py" ? 1 : 0);
  return resolve(path, "../".repeat(depth));
}

/** `require` with a computed name, or under another name, leaves no trace in a module's text. */
function loadedJson(frames: readonly Uint8Array[]): string[] {
  const modules = new Set(moduleFilesOf(frames));
  const loaded = Object.values(createRequire(import.meta.url).cache);
  return loaded.flatMap((module) => {
    const { filename = "", parent } = module ?? {};
    const isOwn = modules.has(parent?.filename ?? "") && !filename.includes("/node_modules/");
    return isOwn && filename.endsWith(".json") && !modules.has(filename) ? filename : [];
  });
}

/** No call writes a script or a program: if one changes while calls run, somebody has edited it. */
export function isScript(path: string): boolean {
  if (/\.(?:r|rmd|py|sh|bash|m|jl|pl|rb|[cm]?[jt]s|awk|do|sas|stan|lua|tcl)$/i.test(path))
    return true;
  try {
    const [file, start] = [openSync(path, "r"), Buffer.alloc(4)];
    readSync(file, start);
    closeSync(file);
    return start.toString().startsWith("#!") || start.toString() === "\x7fELF";
  } catch {
    return false;
  }
}
