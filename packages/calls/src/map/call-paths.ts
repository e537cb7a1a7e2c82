// The paths that a call may depend on: texts among its arguments, and words of its command line. The client
// and the worker must find the same ones. Whether they exist or have changed is for others to find out.

import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { rerunLimits } from "@acme/runs/write";
import { isPlainObject } from "@acme/runtime/values";
import { CommandInputError } from "../command/command-errors.js";
import type { CallPlace } from "../command/declared-files.js";
import type { CommandSpec } from "../command/program-result.js";
import { fillText, fillWords } from "../command/template.js";

/** Undefined if the call lacks an input: it will fail by itself, with its own message. */
export function commandLine(spec: CommandSpec, { inputs, facts }: CallPlace) {
  const { program, args, env, cwd, stdin, log, defaultCwd } = spec;
  try {
    const folder = resolve(defaultCwd, fillText(cwd ?? [], inputs, facts));
    // The fixed words are part of the code, unless each call looks for them in a folder of its own.
    const isOwn = (template: typeof program) =>
      [...template, ...(cwd ?? [])].some((part) => typeof part !== "string");
    const templates = [...args, ...env.map(([, value]) => value), stdin ?? []].filter(isOwn);
    const values = templates.flatMap((template) => {
      const words = fillWords(template, inputs, facts);
      // A word that is one input is no script, whatever it contains.
      return template.length === 1 && typeof template[0] !== "string" ? words : pathsIn("", words);
    });
    if (isOwn(program)) values.push(...pathsIn(fillText(program, inputs, facts), []));
    return { folder, values, log: log ? resolve(folder, fillText(log, inputs, facts)) : undefined };
  } catch (error) {
    if (error instanceof CommandInputError) return undefined;
    throw error;
  }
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

/**
 * The files that the texts of a value name, also those in its lists and fields. After a long run of entries
 * without a file, a list is taken for data, such as a vocabulary, and left.
 *
 * @param isFile - gets absolute paths
 */
export function filesNamedBy(
  value: unknown,
  folder: string,
  isFile: (path: string) => boolean,
): string[] {
  const found: string[] = [];
  const search = (one: unknown, depth: number): void => {
    const text = one instanceof URL && one.protocol === "file:" ? fileURLToPath(one) : one;
    if (typeof text === "string") {
      const path = text !== "" && text.length <= rerunLimits.pathChars ? resolve(folder, text) : "";
      if (path !== "" && !/^\/(?:proc|sys)\//.test(path) && isFile(path)) found.push(path);
    } else if (depth < rerunLimits.argumentDepth && (Array.isArray(one) || isPlainObject(one))) {
      let misses = 0;
      for (const entry of Array.isArray(one) ? one : Object.values(one)) {
        const before = found.length;
        search(entry, depth + 1);
        misses = found.length > before ? 0 : misses + 1;
        if (misses === rerunLimits.entriesWithoutFile) return;
      }
    }
  };
  search(value, 0);
  return found;
}
