// Finds the package that a Python file belongs to, from its text and the folders around it. No
// interpreter is needed; `modules.py` imports the file accordingly.
import { existsSync } from "node:fs";
import { dirname, join, sep } from "node:path";
import { getFunctionReference, type PythonFunctionInfo, sourceFile } from "@acme/futures";
import type { PackagePlace } from "@acme/python";

/** Describes a function and its file's package, in the format that `prepare` in `modules.py` expects. */
export function functionWithPackage(info: PythonFunctionInfo, cwd: string) {
  const { target } = info;
  const path = sourceFile(target);
  if (target.type === "source" && target.source.pickled !== undefined) {
    // Omit the details, which are only used in error messages and may be large.
    const { details: _, extended: __, ...pickled } = target.source.pickled;
    return { ...target.source, pickled };
  }
  if (target.type === "module" || path === undefined) return getFunctionReference(info);
  return { ...target.source, path, package: findPackage(path, target.source.text, cwd) };
}

const tripleQuotePattern = /("""|''')[\s\S]*?\1/g;
const relativeImport = /(?:^|[;:])[ \t]*from[ \t]*(\.+)[\p{ID_Continue}. \t]*\bimport\b/gmu;

/** How many folders the relative imports of a text need: 1 for `from .a`, 2 for `from ..a`. */
function relativeDepth(text: string): number {
  const code = text.replaceAll(tripleQuotePattern, "").replaceAll(/\\\r?\n|#.*/g, " ");
  return Math.max(0, ...[...code.matchAll(relativeImport)].map(([, dots = ""]) => dots.length));
}

const hasInit = (folder: string): boolean => existsSync(join(folder, "__init__.py"));

/**
 * Finds the package of a file. A file without relative imports is loaded as a script, so that the package's
 * `__init__.py` does not run and sibling modules are imported by their plain names.
 *
 * @param path - the absolute path of the file
 * @returns undefined for a file outside of any package
 */
function findPackage(path: string, text: string, cwd: string): PackagePlace | undefined {
  const depth = relativeDepth(text);
  let topFolder = dirname(path);
  if (depth === 0 && !hasInit(topFolder)) return undefined;
  for (let level = 1; level < depth; level++) topFolder = dirname(topFolder);
  while (topFolder !== dirname(topFolder) && hasInit(dirname(topFolder)))
    topFolder = dirname(topFolder);
  // A namespace package has no `__init__.py` to mark its top. Use the working folder as the root, as
  // `python -m` would.
  const isNamespace = !hasInit(topFolder) && topFolder.startsWith(cwd + sep);
  return { root: isNamespace ? cwd : dirname(topFolder), isMember: depth > 0 };
}
