// Finds the files of the functions that MATLAB or Octave code calls by name: in the working directory, beside
// the scripts, and in the folders that `addpath` names. Each folder is listed once, since most names in a
// script are variables or built-in functions.
import { dirname, join } from "node:path";
import { filesInFolder } from "@acme/runs";
import { namesInSync } from "@acme/runtime/files";
import { getOrInsert, orElse } from "@acme/runtime/values";

/** Collects names and folders while scripts are read. `calledFiles` then matches them. */
export class MatlabPath {
  readonly #folders = new Set<string>();
  readonly #names = new Set<string>();
  readonly #listings = new Map<string, ReadonlySet<string>>();

  /** @param names - `pkg.fn` may be a function of a package, or the field of a variable */
  addCalls(names: readonly string[], folders: readonly string[]): void {
    for (const name of names) this.#names.add(name);
    for (const folder of folders) this.#folders.add(folder).add(join(folder, "private"));
  }

  /** Adds a folder and its subfolders to the path, as `genpath` does. */
  addTree(folder: string): void {
    const scripts = filesInFolder(folder)?.filter((name) => name.endsWith(".m")) ?? [];
    for (const name of scripts) this.#folders.add(dirname(join(folder, name)));
  }

  /**
   * Returns the files of the called functions. All files with a matching name count, since the path order
   * decides which one runs.
   */
  calledFiles(): string[] {
    const calls = [...this.#names].map((name) => name.split("."));
    return [...this.#folders].flatMap((folder) =>
      calls.flatMap((parts) => this.#findFunctionFiles(parts, folder)),
    );
  }

  #findFunctionFiles([name, ...rest]: readonly string[], folder: string): string[] {
    const listing = this.#list(folder);
    if (listing.has(`${name}.m`)) return [join(folder, `${name}.m`)];
    if (listing.has(`@${name}`)) {
      const classFolder = join(folder, `@${name}`);
      const methods = [...this.#list(classFolder)].filter((file) => file.endsWith(".m"));
      return methods.map((file) => join(classFolder, file));
    }
    const isPackage = rest.length > 0 && listing.has(`+${name}`);
    return isPackage ? this.#findFunctionFiles(rest, join(folder, `+${name}`)) : [];
  }

  #list(folder: string): ReadonlySet<string> {
    return getOrInsert(
      this.#listings,
      folder,
      () => new Set(orElse(() => namesInSync(folder), [])),
    );
  }
}
