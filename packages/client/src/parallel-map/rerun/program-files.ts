// The files that belong to the code of a command: what its fixed words name, and the scripts that those run.
// Programs are not observed, so this goes by their text.

import { closeSync, openSync, readSync } from "node:fs";
import { basename, dirname, resolve } from "node:path";
import { stampOf } from "@acme/runs";
import type { CommandSpec } from "../../command/program-result.js";
import type { Template } from "../../command/template.js";
import { pathsIn } from "../calls/call-paths.js";
import type { CodeFiles } from "./code-files.js";
import { moduleFiles, pythonPath, withImports } from "./python-imports.js";

export function programFiles(spec: CommandSpec): CodeFiles {
  const files = commandFiles(spec);
  const data = files.filter((path) => !isScript(path));
  return { scripts: files.filter(isScript), sourced: [], data, modules: [] };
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

/** No call writes a script or a program: if one changes while calls run, somebody has edited it. */
function isScript(path: string): boolean {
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
