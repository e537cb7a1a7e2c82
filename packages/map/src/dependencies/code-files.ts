// `codeFiles` finds the files that belong to the code of a map without being in its serialized function: scripts,
// Python modules, and data such as a configuration file. A rerun checks them for edits. How they are found depends on
// the kind of function.

import { createRequire } from "node:module";
import type { ScriptFiles } from "@acme/calls";
import { isFile, type Source } from "@acme/changes";
import type { AnyFunction } from "@acme/futures";
import { getPythonInfo } from "@acme/futures";
import type { FileRecord } from "@acme/runs";
import { moduleFilesOf } from "@acme/serialize";
import { commandSpec } from "../command/command.js";
import { isStorableModule } from "../stored/stored-code.js";
import { programFiles } from "./program-files.js";
import { pythonCodeFiles } from "./python-files.js";

/** Absolute paths of files that exist. */
export interface CodeFiles {
  /** Scripts, programs and modules. They are part of the `code_hash`. */
  readonly scripts: readonly string[];
  /**
   * The scripts that those of a command may run. They count for a call that loads them or is not fully observed, and
   * are searched for variables.
   */
  readonly helpers?: readonly string[];
  /** The scripts that the program itself writes. Calls must not wait when these change. */
  readonly rewritten?: readonly string[];
  /** Other files that the code mentions. Calls may write to them, for example to a log. */
  readonly data: readonly string[];
  /** Folders named in the constant part of a command. Their files count as inputs of every call, not as code. */
  readonly folders: readonly string[];
  /** The globs in a batch script. Their matches are input of all calls, like the files of a folder. */
  readonly globs?: ScriptFiles["globs"] | undefined;
  /** The other files that a command's scripts name, with the helpers. */
  readonly mentioned?: ScriptFiles["mentioned"];
  /** The files whose texts are stored, so that calls run what was submitted. */
  readonly modules: readonly string[];
  /** The config files that Python modules only parse. */
  readonly parsed?: readonly string[] | undefined;
  /** The text of a Python function's own file, which is part of the function. */
  readonly mainSource?: Source | undefined;
  /** A JavaScript function, followed by its arguments. */
  readonly packed?: readonly Frames[];
}

export const noCodeFiles: CodeFiles = {
  scripts: [],
  data: [],
  folders: [],
  modules: [],
};

type Frames = readonly Uint8Array[];

/**
 * @param frames - the packed function; without it, the modules of a JavaScript function are not found
 * @param inputs - the packed arguments, among which there may be functions and classes
 */
export function codeFiles(fn: AnyFunction, frames?: Frames, inputs?: Frames): CodeFiles {
  if (commandSpec(fn) !== undefined) return commandCodeFiles(fn);
  const target = getPythonInfo(fn)?.target;
  if (target !== undefined) return { ...noCodeFiles, ...pythonCodeFiles(target) };
  if (frames === undefined) return noCodeFiles;
  const packed = inputs ? [frames, inputs] : [frames];
  const modules = packed.flatMap(moduleFilesOf);
  return {
    ...noCodeFiles,
    data: loadedJsonFiles(frames),
    modules: modules.filter(isStorableModule),
    packed,
  };
}

/** The files that a function's `code_hash` covers. Those of its arguments count once a call has loaded them. */
export function hashedFiles({ scripts, mainSource, packed: [frames] = [] }: CodeFiles): string[] {
  const modules = frames ? moduleFilesOf(frames).filter(isStorableModule) : [];
  return [...scripts, ...modules, ...(mainSource ? [mainSource.path] : [])];
}

/** Returns the code files of a command, or empty lists for any other function. */
export function commandCodeFiles(fn: AnyFunction): CodeFiles {
  const spec = commandSpec(fn);
  return spec === undefined ? noCodeFiles : programFiles(spec);
}

/** Adds the scripts that the `code_hash` of stored results covers, although a new hash would not. */
export function withFormerScripts(files: CodeFiles, { formerScripts }: FileRecord): CodeFiles {
  const added = formerScripts.paths.filter((path) => !files.scripts.includes(path) && isFile(path));
  if (added.length === 0) return files;
  const others = (paths: readonly string[] = []) => paths.filter((path) => !added.includes(path));
  const { scripts, helpers, mentioned, data } = files;
  return {
    ...files,
    scripts: [...scripts, ...added],
    ...{ helpers: others(helpers), mentioned: others(mentioned), data: others(data) },
  };
}

/**
 * Finds the JSON files that the user's modules have loaded. Uses the `require` cache, since computed paths
 * and aliases of `require` cannot be found in the source.
 */
function loadedJsonFiles(frames: Frames): string[] {
  const modules = new Set(moduleFilesOf(frames));
  const cachedModules = Object.values(createRequire(import.meta.url).cache);
  return cachedModules.flatMap((module) => {
    const { filename = "", parent } = module ?? {};
    const isLoadedByUser =
      modules.has(parent?.filename ?? "") && !filename.includes("/node_modules/");
    return isLoadedByUser && filename.endsWith(".json") && !modules.has(filename) ? filename : [];
  });
}
