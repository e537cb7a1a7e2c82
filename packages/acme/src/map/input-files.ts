// File access for the inputs of `acme map`: expands `--files` patterns and reads files that list values.
// map-inputs.ts parses their content.

import { existsSync, lstatSync, readdirSync, readlinkSync, statSync } from "node:fs";
import { isAbsolute, join } from "node:path";
import { tinyglobby } from "@acme/calls";
import { homeFolder, readTextFile } from "@acme/config";
import { isAcmeError } from "@acme/protocol";
import { orElse } from "@acme/runtime/values";
import { MapUsageError } from "../errors.js";
import { commandLimits } from "../limits.js";

/**
 * Returns the files and folders that match the patterns, sorted and without duplicates. An existing path is
 * taken literally even if it contains wildcards, because the shell may have expanded it already.
 *
 * @throws MapUsageError for a pattern that matches nothing, or a link without a target
 */
export function matchFiles(patterns: readonly string[]): string[] {
  const names = patterns.flatMap((pattern) => {
    if (existsSync(pattern) || isBrokenLink(pattern)) return pattern;
    const matches = glob(pattern.replace(/^~(?=\/)/, homeFolder()));
    if (matches.length > 0) return matches;
    throw new MapUsageError(`--files ${pattern} matches no file in ${process.cwd()}`);
  });
  const sorted = [...new Set(names)].sort();
  const [link, ...others] = sorted.filter(isBrokenLink);
  if (link === undefined) return sorted;
  const more = others.length === 0 ? "" : `; so are ${others.length} more`;
  throw new MapUsageError(
    `--files: ${link} is a link without a target (${readlinkSync(link)})${more}. Fetch or restore the ` +
      "file, as with `datalad get`, or give a pattern that leaves it out",
  );
}

const isBrokenLink = (path: string): boolean =>
  !existsSync(path) && orElse(() => lstatSync(path).isSymbolicLink(), false);

/** tinyglobby would skip a link without a target, which a shell lists. */
function entriesWithBrokenLinks(folder: string) {
  return readdirSync(folder, { withFileTypes: true }).map((entry) =>
    entry.isSymbolicLink() && !existsSync(join(folder, entry.name))
      ? Object.assign(entry, { isFile: () => true, isSymbolicLink: () => false })
      : entry,
  );
}

export const matchesFile = (pattern: string): boolean =>
  existsSync(pattern) || glob(pattern).length > 0;

function glob(pattern: string): string[] {
  const onlyDirectories = pattern.endsWith("/");
  const globOptions = { absolute: isAbsolute(pattern), onlyFiles: false, expandDirectories: false };
  const fs = { readdirSync: entriesWithBrokenLinks };
  const names = tinyglobby().globSync(pattern, { ...globOptions, onlyDirectories, fs });
  // Spell the paths as a shell would, so that quoting a pattern does not change the inputs.
  const prefix = pattern.startsWith("./") ? "./" : "";
  return names.map((name) => prefix + (onlyDirectories ? name : name.replace(/\/$/, "")));
}

/** The text of `@file`, `file` or `@-`, which is standard input. @throws MapUsageError */
export function readInputFile(fileArg: string, warn: (message: string) => void): string {
  const path = fileArg.replace(/^@/, "");
  try {
    if (path !== "-" && statSync(path).size > commandLimits.listBytes) throw tooLargeError(path);
    const { text, doubt } = readTextFile(path === "-" ? 0 : path);
    if (doubt !== undefined) warn(doubt);
    return text;
  } catch (error) {
    throw toReadError(error, path);
  }
}

const tooLargeError = (path: string): MapUsageError =>
  new MapUsageError(
    `${path} is larger than the ${commandLimits.listBytes / 2 ** 20} MiB that a file of inputs may ` +
      "have: split it, or give calls the names of files to read with --files",
  );

/** Wraps a read error in a usage error. An acme error keeps its message, which already has advice. */
export function toReadError(error: unknown, path: string, advice = ""): Error {
  const { message } = error as Error;
  const text = isAcmeError(error) ? message : `${path} cannot be read: ${message}${advice}`;
  return new MapUsageError(text, { cause: error });
}
