// What a program has installed, and its own modules, as the files of an archive: every link of a package
// manager leads to its target there too, also where that lies elsewhere on this machine. Must not know how it is
// written.

import { existsSync, readdirSync, realpathSync, statSync } from "node:fs";
import { basename, dirname, join, posix, relative, sep } from "node:path";
import { PackError } from "../errors.js";
import { sparkLimits } from "../limits.js";

/** A file of this machine, or a link to another place in the archive. */
export type PackedEntry =
  | { readonly path: string; readonly file: string }
  | { readonly path: string; readonly linkTo: string };

const modules = "node_modules";
const between = `${sep}${modules}${sep}`;
/** What comes from outside of the program's own folder of packages. */
const elsewhere = `${modules}/.elsewhere`;

/**
 * Only people, compilers, debuggers and tools read these. By file, since packages do have modules in
 * folders called `doc` or `test`.
 */
const leftOut = new RegExp(
  `^(?:${[
    String.raw`\.git|\.cache|\.vite|\.package-lock\.json|.*\.tsbuildinfo`,
    String.raw`.*\.d\.[cm]?ts|.*\.[cm]?[jt]s\.map|.*\.test\.[cm]?[jt]sx?`,
    String.raw`(?:readme|changelog|changes|history|contributing|security)\.md`,
  ].join("|")})$`,
  "i",
);

/** Modules as node knows them; data stays where it is. */
const isModule = /\.(?:[cm]?[jt]s|[jt]sx|json|wasm)$/;

/**
 * The program's own modules, under the paths that they have here, by which workers look for them.
 *
 * @throws PackError if the folder is no program's
 */
export function programModules(folder: string): PackedEntry[] {
  const found: PackedEntry[] = [];
  const folders = [folder];
  // Folders join while it is read.
  for (const each of folders) {
    for (const entry of readdirSync(each, { withFileTypes: true })) {
      if (entry.name === modules || entry.name.startsWith(".") || leftOut.test(entry.name))
        continue;
      const file = join(each, entry.name);
      if (entry.isDirectory()) folders.push(file);
      else if (entry.isFile() && isModule.test(entry.name) && isSmall(file)) {
        found.push({ path: `program${file.split(sep).join("/")}`, file });
      }
    }
    if (found.length <= sparkLimits.programModules) continue;
    throw new PackError(
      `${folder} has more than ${sparkLimits.programModules} modules: name the program's own folder ` +
        "with --from FOLDER",
    );
  }
  return found;
}

const isSmall = (file: string): boolean => statSync(file).size <= sparkLimits.programModuleBytes;

/** The nearest `node_modules` from a folder upwards that has a package; null: there is none. */
export function modulesWith(name: string, folder: string): string | null {
  const found = join(folder, modules);
  if (existsSync(join(found, name))) return found;
  const above = dirname(folder);
  return above === folder ? null : modulesWith(name, above);
}

/**
 * @param folder - called `node_modules`, which it is in the archive as well
 * @param visible - packages that are to be found at its top, wherever they are on this machine: names and folders
 */
export function* packedModules(
  folder: string,
  visible: ReadonlyMap<string, string>,
): Generator<PackedEntry> {
  const places = new Places(realpathSync(folder));
  for (const [name, target] of visible) {
    if (existsSync(join(folder, name))) continue;
    const path = `${modules}/${name}`;
    yield { path, linkTo: posix.relative(posix.dirname(path), places.of(target)) };
  }
  // Links add to it while it is read.
  for (const [root, place] of places.roots) yield* entriesOf(root, place, places);
}

function* entriesOf(folder: string, place: string, places: Places): Generator<PackedEntry> {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    if (leftOut.test(entry.name)) continue;
    const file = join(folder, entry.name);
    const path = `${place}/${entry.name}`;
    if (entry.isSymbolicLink()) {
      if (!existsSync(file)) continue;
      const target = places.of(realpathSync(file));
      yield { path, linkTo: posix.relative(place, target) };
    } else if (entry.isFile()) yield { path, file };
    else if (entry.isDirectory()) {
      const other = places.roots.get(file);
      if (other === undefined) yield* entriesOf(file, path, places);
      else yield { path, linkTo: posix.relative(place, other) };
    }
  }
}

/** Where the folders of this machine are in the archive. */
class Places {
  readonly roots: Map<string, string>;
  /** What holds roots from elsewhere; roots that are side by side are so in the archive. */
  private readonly parents: string[] = [];

  constructor(folder: string) {
    this.roots = new Map([[folder, modules]]);
  }

  /** Of a file or folder; what holds it becomes part of the archive if it is not. */
  of(target: string): string {
    const roots = [...this.roots].filter(([root]) => `${target}${sep}`.startsWith(`${root}${sep}`));
    const nearest = roots.sort(([one], [other]) => other.length - one.length)[0];
    if (nearest !== undefined) {
      const [root, place] = nearest;
      return posix.join(place, relative(root, target).split(sep).join("/"));
    }
    const root = rootOf(target);
    const parent = dirname(root);
    if (!this.parents.includes(parent)) this.parents.push(parent);
    this.roots.set(root, `${elsewhere}/${this.parents.indexOf(parent)}/${basename(root)}`);
    return this.of(target);
  }
}

/**
 * Packages find each other by the `node_modules` that holds them, so all of that comes along. One that is
 * developed elsewhere stands alone.
 */
function rootOf(target: string): string {
  const at = target.lastIndexOf(between);
  if (at >= 0) return target.slice(0, at + between.length - 1);
  const start = statSync(target).isDirectory() ? target : dirname(target);
  for (let folder = start; dirname(folder) !== folder; folder = dirname(folder)) {
    if (existsSync(join(folder, "package.json"))) return folder;
  }
  return start;
}
