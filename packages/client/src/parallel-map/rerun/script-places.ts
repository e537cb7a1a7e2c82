// The types and path helpers shared by the code that searches scripts for the files they use (see
// `follow-scripts.ts`). A `Mention` is one reference in a script, and `candidatePaths` resolves its name to paths.
// Scripts are not executed, so a computed prefix is assumed to be the script's folder.

import { homedir } from "node:os";
import { basename, dirname, isAbsolute, join, resolve } from "node:path";
import { stampOf, statOf } from "@acme/runs";
import { knownFolders } from "@acme/runtime/exemptions";

/** Marks a part of a name that is known only at run time. A real path cannot contain NUL. */
export const runtimeMarker = "\0";

export type LanguageName =
  "shell" | "r" | "python" | "julia" | "matlab" | "perl" | "ruby" | "node" | "stata";

/** A reference from a script to a file, a folder or other code. */
export type Mention =
  /**
   * A file. With `runs` it may be a compiled program. `language` is used if the file's own language cannot
   * be detected.
   */
  | {
      readonly action: "loads" | "runs" | "writes";
      readonly name: string;
      readonly language?: LanguageName | undefined;
    }
  /** The script changes into this folder or adds it to a search path. */
  | { readonly action: "enters"; readonly name: string; readonly withSubfolders?: boolean }
  /** Identifiers in MATLAB code, each of which may name a function or script file. */
  | { readonly action: "calls"; readonly names: readonly string[] }
  /** A Python module. `dots` is the number of leading dots of a relative import. */
  | { readonly action: "imports"; readonly name: string; readonly dots: number }
  /** Inline code, such as the argument of `system()` or `Rscript -e`. */
  | { readonly action: "evaluates"; readonly text: string; readonly language: LanguageName };

export interface SearchFolders {
  /** The script's own folder. */
  readonly folder: string;
  /** The folders in which relative names are searched, in order. */
  readonly folders: readonly string[];
}

/** The absolute paths that a name may stand for, the likeliest first. */
export function candidatePaths(name: string, { folder, folders }: SearchFolders): string[] {
  const isRelativeToScript = name.startsWith(`${runtimeMarker}/`);
  const rest = isRelativeToScript ? name.slice(2) : name.replace(/^~(?=\/)/, homedir());
  if (rest === "" || rest.includes(runtimeMarker)) return [];
  if (isAbsolute(rest) && !isRelativeToScript) return [resolve(rest)];
  return (isRelativeToScript ? [folder, ...folders] : [...folders, folder]).map((one) =>
    join(one, rest),
  );
}

export const isFolder = (path: string): boolean => statOf(path)?.isDirectory() === true;

export const isFile = (path: string): boolean => stampOf(path) !== undefined;

/**
 * Returns the files that Python runs to import a module such as `a.b`. Uses the first of `folders` that
 * contains any of them.
 */
export function moduleFiles(name: string, folders: readonly string[]): string[] {
  const parts = name.split(".").filter((part) => part !== "");
  for (const folder of folders) {
    const paths = parts.map((_, at) => join(folder, ...parts.slice(0, at + 1)));
    const found = paths.flatMap((path) => [join(path, "__init__.py"), `${path}.py`]).filter(isFile);
    if (found.length > 0) return found;
  }
  return [];
}

/**
 * Whether a file belongs to the system or an environment, as `~/.bashrc` and `venv/bin/activate` do.
 *
 * @param cwd - the project folder, which may itself be inside a system folder
 */
export function isInstalled(path: string, cwd: string): boolean {
  const { packages, system } = knownFolders.scriptMentions;
  if (packages.test(path)) return true;
  if (dirname(path) === homedir() && basename(path).startsWith(".")) return true;
  return system.test(path) && !path.startsWith(`${cwd}/`);
}
