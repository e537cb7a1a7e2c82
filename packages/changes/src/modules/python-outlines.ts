// `outlinePython` has the map's interpreter reduce modules to their parts, configs and flows, without running them.

import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import type { CodePart, ModuleConfig, ModuleFlows } from "@acme/protocol";
import { pythonArguments } from "@acme/python";
import { orElse } from "@acme/runtime/values";
import { interpreterLimits } from "../limits.js";

/** What change detection knows of a map's Python function. */
export interface PythonMap {
  readonly cwd: string;
  /** Undefined if Dask's workers run the calls. */
  readonly executable: string | undefined;
  /** The variables and attributes that it takes from modules, if they are known. */
  readonly names: readonly string[] | undefined;
  /** For a function in a module: that module's path without its extension, and the function's dotted name. */
  readonly defined?: { readonly module: string; readonly name: string } | undefined;
  /** For a function that a Python program has pickled. */
  readonly pickled?: {
    /** The folders of the program's search path. */
    readonly path: readonly string[];
    /** Whether this is the stored function, and no program has pickled it anew. */
    readonly isResumed: boolean;
    /** The parameters that calls get. Undefined for lazy inputs. */
    parameters():
      | { readonly positional: readonly string[]; readonly named: readonly string[] }
      | undefined;
  };
}

export interface PythonOutline {
  readonly parts: readonly CodePart[];
  readonly configs: readonly ModuleConfig[];
  readonly flows: ModuleFlows;
}

interface PythonOutlines {
  /** Stands for what the function takes from the modules. */
  readonly root: CodePart;
  /** Null for a module that cannot be compiled. */
  readonly outlines: readonly (PythonOutline | null)[];
}

/**
 * Returns undefined if Python cannot be asked.
 *
 * @param files - the versions of each config file that the modules may parse; by default, the file as it is now
 */
export function outlinePython(
  map: PythonMap | undefined,
  modules: readonly (readonly [path: string, text: Buffer])[],
  files: readonly (readonly [path: string, versions: readonly Buffer[]])[] | undefined,
): PythonOutlines | undefined {
  if (map?.names === undefined || map.executable === undefined) return undefined;
  const { names, executable, cwd } = map;
  if (modules.length === 0) return { root: { code: "" }, outlines: [] };
  const input = JSON.stringify({
    names,
    modules: modules.map(([path, text]) => [path, text.toString("base64")]),
    files: files
      ? Object.fromEntries(
          files.map(([path, versions]) => [path, versions.map((one) => one.toString("base64"))]),
        )
      : null,
  });
  return orElse(() => {
    const output = execFileSync(executable, pythonArguments("outline"), {
      input,
      cwd: existsSync(cwd) ? cwd : undefined,
      stdio: ["pipe", "pipe", "ignore"],
      timeout: interpreterLimits.answerMs,
      maxBuffer: interpreterLimits.outlineBytes,
    });
    // A wrapper script may print lines of its own.
    return JSON.parse(/^\{"outlines".*/m.exec(String(output))?.[0] ?? "") as PythonOutlines;
  }, undefined);
}
