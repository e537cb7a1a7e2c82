// Finds the user's own modules that Python source imports, by reading its text: no interpreter is
// needed. Installed packages are not looked for.
import { readFileSync } from "node:fs";
import { delimiter, dirname, join, resolve } from "node:path";
import { stampOf } from "@acme/runs";

/** Where `import x` looks, after the folder of a script. */
export const pythonPath = (cwd: string, variable = process.env.PYTHONPATH ?? ""): string[] =>
  ["", ...variable.split(delimiter)].map((folder) => resolve(cwd, folder));

/** The files that importing `a.b` runs, in the first of the folders that has any. */
export function moduleFiles(name: string, folders: readonly string[]): string[] {
  const parts = name.split(".").filter((part) => part !== "");
  for (const folder of folders) {
    const paths = parts.map((_, at) => join(folder, ...parts.slice(0, at + 1)));
    const files = paths.flatMap((path) => [join(path, "__init__.py"), `${path}.py`]);
    const found = files.filter((path) => stampOf(path) !== undefined);
    if (found.length > 0) return found;
  }
  return [];
}

const statements =
  /(?:^|[;:])[ \t]*(?:from[ \t]+(\.*)([\w.]*)[ \t]+)?import[ \t]*(\([^)]*\)|[ \t][^\n;#]+)/gm;

/** The files that a text imports itself. @param folder - of its file, for relative imports */
export function importedBy(text: string, folder: string, folders: readonly string[]): string[] {
  const found = text.replaceAll(/\\\r?\n|#.*/g, " ").matchAll(statements);
  return [...found].flatMap(([, dots = "", from, list = ""]) => {
    const names = list.split(",").flatMap((item) => /[\w.]+/.exec(item)?.[0] ?? []);
    if (from === undefined) return names.flatMap((name) => moduleFiles(name, folders));
    const places = dots === "" ? folders : [join(folder, "../".repeat(dots.length - 1))];
    // What is imported from a package may be a module of it.
    return ["", ...names].flatMap((name) => moduleFiles(`${from}.${name}`, places));
  });
}

/** These files, and all that they import in turn. */
export function withImports(files: readonly string[], folders: readonly string[]): string[] {
  const all = new Set(files);
  for (const path of all) {
    for (const next of importedBy(readFileSync(path, "utf8"), dirname(path), folders))
      all.add(next);
  }
  return [...all];
}
