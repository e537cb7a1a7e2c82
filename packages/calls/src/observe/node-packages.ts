// Tells whose code a file is: the user's, that of a package which the user's code needs, or acme's own.
//
// A package that acme or tsx depends on is acme's own until the user's code, or a package of the user's,
// asks for it. It then becomes the user's with its dependencies, which Node will not load a second time.

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";
import { acmePackageOf, compilers, installedPattern } from "@acme/changes/records";
import { getOrInsert, orElse } from "@acme/runtime/values";
import { hasReceivedCode } from "@acme/serialize";

/** `borrowed` is a third-party package that only acme is known to use. */
export type Owner = "user" | "package" | "borrowed" | "acme";

interface Package {
  readonly name: string;
  readonly folder: string;
  /** The first of its files that was seen. */
  readonly file: string;
  isUsers: boolean;
  /** Whether its dependencies have been added to those of acme. */
  hasDeclared: boolean;
}

const ownFile = fileURLToPath(import.meta.url);

/** The packages that one executor has loaded. Pass each loaded file to `addFile`, and ask `ownerOf`. */
export class Packages {
  readonly #onUse: (file: string, name: string) => void;
  readonly #byFolder = new Map<string, Package>();
  readonly #byFile = new Map<string, Package | undefined>();
  /** The names that acme's side and the user's side depend on. */
  readonly #acmeNames = new Set(compilers);
  readonly #usersNames = new Set<string>();

  /** @param onUse - called once for each package that turns out to be the user's */
  constructor(onUse: (file: string, name: string) => void) {
    this.#onUse = onUse;
    const serialize = () => createRequire(ownFile).resolve("@acme/serialize/package.json");
    for (const file of [ownFile, orElse(serialize, ownFile)]) this.addFile(file, undefined);
  }

  ownerOf(file: string): Owner {
    const found = this.#packageOf(file);
    if (found === undefined) return "user";
    if (found.name.startsWith("@acme/") || compilers.includes(found.name)) return "acme";
    return found.isUsers || !this.#acmeNames.has(found.name) ? "package" : "borrowed";
  }

  /** @param parent - the module that has asked for the file, if it is known */
  addFile(file: string, parent: string | undefined): void {
    const found = this.#packageOf(file);
    if (found === undefined || found.isUsers) return;
    const asker = parent === undefined ? undefined : this.ownerOf(parent);
    // The parent may have been loaded before the hooks were installed.
    if (asker === "acme" || asker === "borrowed")
      this.#addAcmeDependencies(this.#packageOf(parent as string));
    const isAsked = asker === "user" || asker === "package" || this.#usersNames.has(found.name);
    // acme imports tsx as the user's module would.
    const isAlwaysOwn = found.name === "tsx" || found.name.startsWith("@acme/");
    if (!isAlwaysOwn && (isAsked || !this.#acmeNames.has(found.name))) this.#markAsUsers(found);
    else this.#addAcmeDependencies(found);
  }

  /** Notes that the user's side depends on a package of this name. */
  addUsersName(name: string): void {
    if (this.#usersNames.has(name)) return;
    this.#usersNames.add(name);
    for (const found of this.#byFolder.values()) {
      if (found.name === name && found.hasDeclared) this.addFile(found.file, undefined);
    }
  }

  #markAsUsers(found: Package): void {
    found.isUsers = true;
    this.#onUse(found.file, found.name);
    const { dependencies, optionalDependencies } = manifestIn(found.folder);
    const names = Object.keys({ ...dependencies, ...optionalDependencies });
    for (const name of names) this.addUsersName(name);
  }

  #addAcmeDependencies(own: Package | undefined): void {
    if (own === undefined || own.hasDeclared) return;
    own.hasDeclared = true;
    const { dependencies, optionalDependencies, peerDependencies } = manifestIn(own.folder);
    const names = Object.keys({ ...dependencies, ...optionalDependencies, ...peerDependencies });
    for (const name of names) this.#acmeNames.add(name);
  }

  #packageOf(file: string): Package | undefined {
    if (this.#byFile.has(file)) return this.#byFile.get(file);
    const [folder = acmePackageOf(file), name = "@acme/"] = installedPattern.exec(file) ?? [];
    const create = () => ({ name, folder: folder ?? "", file, isUsers: false, hasDeclared: false });
    const found = folder === undefined ? undefined : getOrInsert(this.#byFolder, folder, create);
    this.#byFile.set(file, found);
    return found;
  }
}

const manifestIn = (folder: string): Record<string, object | undefined> =>
  orElse(() => Object(JSON.parse(readFileSync(`${folder}/package.json`, "utf8"))), {});

const isUsersModule = (specifier: string): boolean =>
  specifier.startsWith("file:")
    ? acmePackageOf(fileURLToPath(specifier)) === undefined
    : !/^(?:node:|@acme\/)/.test(specifier);

/** Whether this executor has loaded any function or module that is not acme's. */
export const hasUsersCode = (): boolean => hasReceivedCode(isUsersModule);
