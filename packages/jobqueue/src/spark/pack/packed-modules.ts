// Lists the files for the archive of `acme spark pack`: `programModules` lists the program's own modules, and
// `packedModules` its installed packages. Symlinks created by package managers keep working in the archive, even if
// their targets are outside `node_modules`.

import { existsSync, readdirSync, realpathSync, statSync } from "node:fs";
import { basename, dirname, join, posix, relative, sep } from "node:path";
import { PackError } from "../errors.js";
import { sparkLimits } from "../limits.js";

/** A file of this machine, or a link to another place in the archive. */
export type PackedEntry =
  | { readonly path: string; readonly file: string }
  | { readonly path: string; readonly linkTo: string };

const modulesFolder = "node_modules";
const modulesSegment = `${sep}${modulesFolder}${sep}`;
/** The archive folder for link targets outside the program's `node_modules`. */
const externalFolder = `${modulesFolder}/.elsewhere`;

/**
 * Files that are not needed at run time. Folders such as `doc` or `test` are not excluded by name, because
 * some packages keep real modules in them.
 */
const excludedFiles = new RegExp(
  `^(?:${[
    String.raw`\.git|\.cache|\.vite|\.package-lock\.json|.*\.tsbuildinfo`,
    String.raw`.*\.d\.[cm]?ts|.*\.[cm]?[jt]s\.map|.*\.test\.[cm]?[jt]sx?`,
    String.raw`(?:readme|changelog|changes|history|contributing|security)\.md`,
  ].join("|")})$`,
  "i",
);

/** Extensions that Node can import. Data files are not packed. */
const moduleExtension = /\.(?:[cm]?[jt]s|[jt]sx|json|wasm)$/;

/**
 * Lists the program's own modules under their absolute paths, which is how workers look them up.
 *
 * @throws PackError if there are too many, which suggests the wrong folder
 */
export function programModules(folder: string): PackedEntry[] {
  const entries: PackedEntry[] = [];
  const folders = [folder];
  // Subfolders are appended during the iteration.
  for (const currentFolder of folders) {
    for (const entry of readdirSync(currentFolder, { withFileTypes: true })) {
      if (
        entry.name === modulesFolder ||
        entry.name.startsWith(".") ||
        excludedFiles.test(entry.name)
      )
        continue;
      const file = join(currentFolder, entry.name);
      if (entry.isDirectory()) folders.push(file);
      else if (entry.isFile() && moduleExtension.test(entry.name) && isSmall(file)) {
        entries.push({ path: `program${file.split(sep).join("/")}`, file });
      }
    }
    if (entries.length <= sparkLimits.programModules) continue;
    throw new PackError(
      `${folder} has more than ${sparkLimits.programModules} modules: name the program's own folder ` +
        "with --from FOLDER",
    );
  }
  return entries;
}

const isSmall = (file: string): boolean => statSync(file).size <= sparkLimits.programModuleBytes;

/** Searches upwards from a folder for a `node_modules` that contains a package. Returns null if there is none. */
export function findModulesFolder(name: string, folder: string): string | null {
  const candidate = join(folder, modulesFolder);
  if (existsSync(join(candidate, name))) return candidate;
  const parentFolder = dirname(folder);
  return parentFolder === folder ? null : findModulesFolder(name, parentFolder);
}

/**
 * Yields the archive entries for a `node_modules` folder and the targets of its links.
 *
 * @param topLevelPackages - the names and folders of packages to link at the top level of the archive's
 *   `node_modules`
 */
export function* packedModules(
  folder: string,
  topLevelPackages: ReadonlyMap<string, string>,
): Generator<PackedEntry> {
  const archivePaths = new ArchivePaths(realpathSync(folder));
  for (const [name, target] of topLevelPackages) {
    if (existsSync(join(folder, name))) continue;
    const path = `${modulesFolder}/${name}`;
    yield { path, linkTo: posix.relative(posix.dirname(path), archivePaths.resolvePath(target)) };
  }
  // Following links adds more roots during the iteration.
  for (const [root, archivePath] of archivePaths.roots)
    yield* folderEntries(root, archivePath, archivePaths);
}

function* folderEntries(
  folder: string,
  archivePath: string,
  archivePaths: ArchivePaths,
): Generator<PackedEntry> {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    if (excludedFiles.test(entry.name)) continue;
    const file = join(folder, entry.name);
    const path = `${archivePath}/${entry.name}`;
    if (entry.isSymbolicLink()) {
      if (!existsSync(file)) continue;
      const target = archivePaths.resolvePath(realpathSync(file));
      yield { path, linkTo: posix.relative(archivePath, target) };
    } else if (entry.isFile()) yield { path, file };
    else if (entry.isDirectory()) {
      const existingPath = archivePaths.roots.get(file);
      if (existingPath === undefined) yield* folderEntries(file, path, archivePaths);
      else yield { path, linkTo: posix.relative(archivePath, existingPath) };
    }
  }
}

/** Maps local folders to their paths in the archive. */
class ArchivePaths {
  readonly roots: Map<string, string>;
  /** The parent folders of external roots, so that siblings remain siblings in the archive. */
  private readonly parents: string[] = [];

  constructor(folder: string) {
    this.roots = new Map([[folder, modulesFolder]]);
  }

  /** Returns the archive path of a file or folder, adding its root folder to the archive if necessary. */
  resolvePath(target: string): string {
    const roots = [...this.roots].filter(([root]) => `${target}${sep}`.startsWith(`${root}${sep}`));
    const nearest = roots.sort(([one], [other]) => other.length - one.length)[0];
    if (nearest !== undefined) {
      const [root, archivePath] = nearest;
      return posix.join(archivePath, relative(root, target).split(sep).join("/"));
    }
    const root = packRoot(target);
    const parent = dirname(root);
    if (!this.parents.includes(parent)) this.parents.push(parent);
    this.roots.set(root, `${externalFolder}/${this.parents.indexOf(parent)}/${basename(root)}`);
    return this.resolvePath(target);
  }
}

/**
 * Returns the folder to pack for a link target. That is its whole enclosing `node_modules`, through which
 * packages find each other, or just the package if it is a development checkout.
 */
function packRoot(target: string): string {
  const at = target.lastIndexOf(modulesSegment);
  if (at >= 0) return target.slice(0, at + modulesSegment.length - 1);
  const start = statSync(target).isDirectory() ? target : dirname(target);
  for (let folder = start; dirname(folder) !== folder; folder = dirname(folder)) {
    if (existsSync(join(folder, "package.json"))) return folder;
  }
  return start;
}
