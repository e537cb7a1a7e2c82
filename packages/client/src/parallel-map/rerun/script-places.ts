// How the text of a script names another file, and which file that is. The same for all languages.
// Nothing is run, so whatever is computed is taken for the folder of the script.
import { homedir } from "node:os";
import { basename, dirname, isAbsolute, join, resolve } from "node:path";
import { stampOf, statOf } from "@acme/runs";

/** Stands for a part of a name that is only known when the script runs. No path has a zero. */
export const computed = "\0";

export type LanguageName =
  "shell" | "r" | "python" | "julia" | "matlab" | "perl" | "ruby" | "node" | "stata";

/** Something that a script does with a name. */
export type Mention =
  /** `runs` is for a file that may be a compiled program; the language is for one whose name does not tell. */
  | {
      readonly does: "loads" | "runs" | "writes";
      readonly name: string;
      readonly language?: LanguageName | undefined;
    }
  /** It changes to that folder, or looks for libraries there. */
  | { readonly does: "enters"; readonly name: string; readonly withSubfolders?: boolean }
  /** MATLAB finds a function or script by its bare name, so each name may be that of a file. */
  | { readonly does: "calls"; readonly names: readonly string[] }
  /** A Python module; `dots` are those of a relative import. */
  | { readonly does: "imports"; readonly name: string; readonly dots: number }
  /** Text in another language, as that of `system()` or `Rscript -e`. */
  | { readonly does: "evaluates"; readonly text: string; readonly language: LanguageName };

export interface Places {
  /** That of the script. */
  readonly folder: string;
  /** Where other relative names are looked for, in this order. */
  readonly folders: readonly string[];
}

/** The absolute paths that a name may stand for, the likeliest first. */
export function pathsOf(name: string, { folder, folders }: Places): string[] {
  const isBeside = name.startsWith(`${computed}/`);
  const rest = isBeside ? name.slice(2) : name.replace(/^~(?=\/)/, homedir());
  if (rest === "" || rest.includes(computed)) return [];
  if (isAbsolute(rest) && !isBeside) return [resolve(rest)];
  return (isBeside ? [folder, ...folders] : [...folders, folder]).map((one) => join(one, rest));
}

export const isFolder = (path: string): boolean => statOf(path)?.isDirectory() === true;

export const isFile = (path: string): boolean => stampOf(path) !== undefined;

/** The files that importing the Python module `a.b` runs, in the first of the folders that has any. */
export function moduleFiles(name: string, folders: readonly string[]): string[] {
  const parts = name.split(".").filter((part) => part !== "");
  for (const folder of folders) {
    const paths = parts.map((_, at) => join(folder, ...parts.slice(0, at + 1)));
    const found = paths.flatMap((path) => [join(path, "__init__.py"), `${path}.py`]).filter(isFile);
    if (found.length > 0) return found;
  }
  return [];
}

const ofPackages =
  /\/(?:node_modules|(?:site|dist)-packages|renv|profile\.d)\/|\/bin\/(?:de)?activate$/;
const ofSystem = /^\/(?:etc|usr|opt|s?bin|lib(?:64)?|dev|proc|sys)\//;

/**
 * Whether a file belongs to the machine or to an environment, as `~/.bashrc` and `venv/bin/activate` do.
 *
 * @param cwd - of the project, which may lie in a folder of the system
 */
export function isInstalled(path: string, cwd: string): boolean {
  if (ofPackages.test(path)) return true;
  if (dirname(path) === homedir() && basename(path).startsWith(".")) return true;
  return ofSystem.test(path) && !path.startsWith(`${cwd}/`);
}
