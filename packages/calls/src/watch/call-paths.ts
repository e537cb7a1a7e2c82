// Finds the paths that a call may depend on, among the strings in its arguments and command line. The
// client and the worker share this code, because they must find the same paths.

import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { rerunLimits } from "@acme/changes/records";
import { isPlainObject } from "@acme/runtime/values";
import { CommandInputError } from "../command/command-errors.js";
import type { CallPathContext } from "../command/declared-files.js";
import type { CommandSpec } from "../command/program-result.js";
import { fillText, fillWords } from "../command/template.js";

/**
 * Returns the working directory, possible paths and log file of a program call. Returns undefined if an
 * input is missing; the call reports that error when it runs.
 */
export function commandLine(spec: CommandSpec, { inputs, facts: builtins }: CallPathContext) {
  const { program, args, env, cwd, stdin, log, defaultCwd } = spec;
  try {
    const folder = resolve(defaultCwd, fillText(cwd ?? [], inputs, builtins));
    // Constant arguments are tracked as part of the code, unless each call has its own working directory.
    const variesPerCall = (template: typeof program) =>
      [...template, ...(cwd ?? [])].some((part) => typeof part !== "string");
    // The index of a batch script is not a path, even if a folder has that name.
    const variables = spec.script ? [] : env.map(([, value]) => value);
    const templates = [...args, ...variables, stdin ?? []].filter(variesPerCall);
    const values = templates.flatMap((template) => {
      const words = fillWords(template, inputs, builtins);
      // An argument that is a single placeholder is never parsed as an inline script.
      return template.length === 1 && typeof template[0] !== "string" ? words : pathsIn("", words);
    });
    for (const path of spec.script?.files.indexed ?? []) values.push(fillText(path, inputs));
    if (variesPerCall(program)) values.push(...pathsIn(fillText(program, inputs, builtins), []));
    return {
      folder,
      values,
      log: log ? resolve(folder, fillText(log, inputs, builtins)) : undefined,
    };
  } catch (error) {
    if (error instanceof CommandInputError) return undefined;
    throw error;
  }
}

/**
 * Returns the possible paths in a command line: each argument, the value of `--option=value`, and the words
 * of an inline script such as that of `sh -c`, except for the targets of output redirection.
 */
export function pathsIn(program: string, words: readonly string[]): string[] {
  const candidates = words.flatMap((word) => {
    if (!/[\s=(]/.test(word)) return [word];
    const value = word.slice(word.indexOf("=") + 1);
    return [word, value, ...word.replaceAll(/>+\s*\S+/g, " ").split(/[\s=;&|<(),"'`]+/)];
  });
  // A program without a slash is looked up in PATH.
  return (program.includes("/") ? [program, ...candidates] : candidates).filter(
    (path) => path !== "",
  );
}

/**
 * Returns the files named by the strings in a value, including nested ones. After many consecutive entries
 * that name no file, the rest of a list is skipped as plain data, such as a vocabulary.
 *
 * @param isFile - receives absolute paths
 */
export function filesNamedBy(
  value: unknown,
  folder: string,
  isFile: (path: string) => boolean,
): string[] {
  const files: string[] = [];
  const search = (item: unknown, depth: number): void => {
    const text = item instanceof URL && item.protocol === "file:" ? fileURLToPath(item) : item;
    if (typeof text === "string") {
      const path = text !== "" && text.length <= rerunLimits.pathChars ? resolve(folder, text) : "";
      if (path !== "" && !/^\/(?:proc|sys)\//.test(path) && isFile(path)) files.push(path);
    } else if (depth < rerunLimits.argumentDepth && (Array.isArray(item) || isPlainObject(item))) {
      let missCount = 0;
      for (const entry of Array.isArray(item) ? item : Object.values(item)) {
        const countBefore = files.length;
        search(entry, depth + 1);
        missCount = files.length > countBefore ? 0 : missCount + 1;
        if (missCount === rerunLimits.entriesWithoutFile) return;
      }
    }
  };
  search(value, 0);
  return files;
}
