// A user can declare the files that each call reads (`needs`) and writes (`makes`): paths, folders and globs with
// placeholders. `readDeclared` parses these options, `fillPatterns` fills them in for one call, and
// `watchDeclaredFiles` checks the files before and after it. The check runs on the call's own host, because another
// host's NFS cache may hide a new file for a minute.

import { mkdirSync } from "node:fs";
import { createRequire } from "node:module";
import { hostname } from "node:os";
import { dirname, join, resolve } from "node:path";
import { AcmeError, ArgumentError } from "@acme/protocol";
import { entriesIn, existsNow, statNow } from "@acme/runtime/files";
import { type BuiltinValues, fillWords, readTemplate, type Template } from "./template.js";

/** Input and output files of each call: paths, folders or globs with placeholders, as `"data/{subject}.nii"`. */
export interface DeclaredFilesOptions {
  /** Files that each call reads. A missing one stops the map from starting; a changed one makes the call outdated. */
  readonly needs?: string | readonly string[] | undefined;
  /** Files that each call must write, or it fails. A deleted one makes the call outdated. */
  readonly makes?: string | readonly string[] | undefined;
}

/** The declared files as parsed templates. This is plain data, so that it can be sent to workers. */
export interface DeclaredFiles {
  readonly needs: readonly Template[];
  readonly makes: readonly Template[];
}

/** One declaration, filled in for a call. */
export interface FilePattern {
  /** An absolute path. */
  readonly path: string;
  /** Set if the declaration has wildcards. Wildcard characters that come from inputs are escaped. */
  readonly glob?: string;
}

/** Thrown when a file declared with `needs` is missing, or one declared with `makes` was not written. */
export class DeclaredFileError extends AcmeError {
  readonly code = "DECLARED_FILE";
  /** The option that declared the file. */
  readonly declaration: "needs" | "makes";
  /** Path of the file. */
  readonly path: string;

  constructor(declaration: "needs" | "makes", path: string, message: string) {
    super(message);
    this.declaration = declaration;
    this.path = path;
  }
}

/**
 * Parses `needs` and `makes`. Returns undefined if no files are declared.
 *
 * @throws ArgumentError
 */
export function readDeclared(options: DeclaredFilesOptions): DeclaredFiles | undefined {
  const [needs = [], makes = []] = (["needs", "makes"] as const).map((name) => {
    const paths = [options[name] ?? []].flat();
    if (paths.every((path) => typeof path === "string" && path !== ""))
      return paths.map(readTemplate);
    throw new ArgumentError(`${name} is a path or a list of paths, as in "data/{subject}.nii"`);
  });
  return needs.length + makes.length === 0 ? undefined : { needs, makes };
}

/** The properties of a call that determine the paths of its files. */
export interface CallPathContext {
  readonly inputs: readonly unknown[];
  readonly facts: BuiltinValues;
  /** The base folder for relative paths. */
  readonly folder: string;
}

/** The part of tinyglobby that we use. Its own types need those of picomatch, which users do not have. */
interface GlobLibrary {
  escapePath(path: string): string;
  globSync(
    pattern: string,
    options?: Partial<
      Record<"absolute" | "onlyFiles" | "onlyDirectories" | "expandDirectories" | "dot", boolean>
    > & { readonly fs?: object },
  ): string[];
}

/** @internal Loads tinyglobby on first use, because most programs have no globs. */
export const tinyglobby = (): GlobLibrary =>
  createRequire(import.meta.url)("tinyglobby") as typeof import("tinyglobby");

/** @throws CommandInputError if a placeholder has no matching input */
export function fillPatterns(templates: readonly Template[], call: CallPathContext): FilePattern[] {
  const { inputs, facts, folder } = call;
  return templates.flatMap((template): FilePattern[] => {
    const paths = fillWords(template, inputs, facts).map((path) => resolve(folder, path));
    const isGlob = template.some((part) => typeof part === "string" && /[*?[{]/.test(part));
    if (!isGlob) return paths.map((path) => ({ path }));
    const { escapePath } = tinyglobby();
    const parts = template.map((part) =>
      typeof part === "string" ? part : escapePath(fillWords([part], inputs, facts).join("")),
    );
    return [{ path: paths[0] as string, glob: resolve(escapePath(folder), parts.join("")) }];
  });
}

/** Returns the sorted files that match a pattern, or undefined if neither a file nor a folder matches. */
export function filesOf({ path, glob }: FilePattern): string[] | undefined {
  if (existsNow(path)) return listFilesRecursively(path).sort();
  if (glob === undefined) return undefined;
  const globOptions = { absolute: true, onlyFiles: false, expandDirectories: false };
  const matches = tinyglobby().globSync(glob, globOptions);
  return matches.length === 0
    ? undefined
    : [...new Set(matches.flatMap(listFilesRecursively))].sort();
}

function listFilesRecursively(path: string): string[] {
  const stats = statNow(path);
  if (!stats?.isDirectory()) return stats?.isFile() ? [path] : [];
  return entriesIn(path).flatMap((entry) => {
    const childPath = join(path, entry.name);
    // Skip symbolic links to folders, which may form a cycle.
    const isLinkedFolder = entry.isSymbolicLink() && statNow(childPath)?.isDirectory();
    return isLinkedFolder ? [] : listFilesRecursively(childPath);
  });
}

/** Returns a string that changes whenever one of the pattern's files is written. */
function fingerprintFiles(pattern: FilePattern): string | undefined {
  const stats = filesOf(pattern)?.map(statNow);
  return stats?.map((one) => `${one?.ino} ${one?.size} ${one?.ctimeMs}`).join();
}

/**
 * Checks that the files in `needs` exist. Returns a function that checks `makes` after the call has
 * succeeded.
 *
 * @throws DeclaredFileError, CommandInputError
 */
export function watchDeclaredFiles(
  { needs, makes }: DeclaredFiles,
  call: CallPathContext,
): () => void {
  const missing = fillPatterns(needs, call).find((pattern) => filesOf(pattern) === undefined);
  if (missing !== undefined) {
    const text = `the call needs ${missing.path}, which does not exist on ${hostname()}`;
    throw new DeclaredFileError("needs", missing.path, text);
  }
  const outputs = fillPatterns(makes, call);
  for (const output of outputs) createParent(output);
  const statesBefore = outputs.map(fingerprintFiles);
  return () => checkOutputsWritten(outputs, statesBefore);
}

/**
 * Checks that a call has written its declared output files. An existing but unchanged file is rejected,
 * because it may be the partial output of an interrupted attempt.
 *
 * @param statesBefore - the state of each output before the call, if known
 * @throws DeclaredFileError
 */
export function checkOutputsWritten(
  outputs: readonly FilePattern[],
  statesBefore: readonly (string | undefined)[] = [],
): void {
  for (const [at, pattern] of outputs.entries()) {
    const currentState = fingerprintFiles(pattern);
    if (currentState !== undefined && (currentState === "" || currentState !== statesBefore[at]))
      continue;
    const reason =
      currentState === undefined
        ? `which does not exist on ${hostname()}: check the call's log, or correct the path`
        : "which predates the call and may be incomplete: move it away, or let the call overwrite it";
    const text = `the call ended without writing ${pattern.path}, ${reason}`;
    throw new DeclaredFileError("makes", pattern.path, text);
  }
}

/** Creates the folder of a declared output, up to the first wildcard. */
function createParent({ path, glob }: FilePattern): void {
  try {
    mkdirSync(dirname(glob === undefined ? path : path.replace(/[*?[{].*/s, "_")), {
      recursive: true,
    });
  } catch {
    // The call may create the folder itself. If it does not, the missing output is reported.
  }
}
