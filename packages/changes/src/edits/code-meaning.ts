// After the user edits a module, stored results stay valid if the edit cannot affect them. `changedCode` decides
// that by comparing only the code that "counts" in the two versions.
//
// A top-level part of a module is ignored if it only defines a name, no call has used that name, and no code that
// counts refers to it. A module is ignored if no call has loaded it and nothing refers to it. Everything else
// counts. Names are compared without regard to their scope, which can only make more code count.
//
// Example: `fit` ran and names `helper`, which Numba has compiled. Both count, with all other statements of their
// module. `plot` is left out, so it may be added, edited or deleted, until `fit` names it or a call runs it.
import type { CodeAspect, CodePart, CodeUse, ModuleName } from "@acme/protocol";
import { addTo, getOrInsert } from "@acme/runtime/values";

export interface ModuleOutline {
  readonly path: string;
  readonly name: ModuleName;
  readonly sha256: string;
  /** Undefined if it could not be parsed. */
  readonly parts: readonly CodePart[] | undefined;
}

export interface CodeFacts {
  /** What the function and its arguments take from the modules. */
  readonly entries: readonly CodePart[];
  readonly uses: readonly CodeUse[];
}

/** A module whose code that counts differs, with the names that differ. It has none if other statements do. */
type ChangedModule = readonly [path: string, names: readonly string[]];

/** Empty if the differences cannot matter. */
export function changedCode(
  before: readonly ModuleOutline[],
  now: readonly ModuleOutline[],
  { entries, uses }: CodeFacts,
): ChangedModule[] {
  const facts = { entries, uses: withAllFunctions(uses, before) };
  const [old, current] = [new Reach(before, facts).meaning(), new Reach(now, facts).meaning()];
  const paths = [...new Set([...old.keys(), ...current.keys()])].filter(
    (path) => JSON.stringify(old.get(path)) !== JSON.stringify(current.get(path)),
  );
  const versionsOf = (path: string) =>
    [before, now].map((modules) => modules.find((one) => one.path === path));
  // An edit that names more code makes that count too, but it is not to blame.
  const edited = paths.filter(
    (path) => new Set(versionsOf(path).map((one) => one?.sha256)).size > 1,
  );
  return (edited.length > 0 ? edited : paths).map((path) => {
    const [oldParts = [], newParts = []] = versionsOf(path).map((one) => one?.parts);
    const without = (counting: Meaning = [], others: readonly CodePart[]) => {
      const codes = new Set(["unused", ...others.map(({ code }) => code)]);
      return counting.flatMap(([name, code]) => (codes.has(code) ? [] : name));
    };
    const names = new Set([
      ...without(old.get(path), newParts),
      ...without(current.get(path), oldParts),
    ]);
    return [path, names.has("") || !old.has(path) || !current.has(path) ? [] : [...names]];
  });
}

/** The parts of a module that count: the name and code of each, and what else is read of it. */
type Meaning = readonly (readonly [name: string, code: string, ...read: string[]])[];

/** The fields of a part that count only where they are read. */
const details = ["types", "docs", "variables"] as const;
type Detail = (typeof details)[number];

type PartInModule = readonly [module: ModuleOutline | undefined, part: CodePart];

/**
 * Finds the parts that count in one version of the code, by following names from the entries and from what calls were
 * seen to use. The constructor repeats that until nothing is added. `meaning` then summarizes those parts. The fields
 * of a part, and the targets `""`, `"*"` and `"?"`, are explained at `CodePart` and `ModuleName`.
 */
class Reach {
  readonly #modules: readonly ModuleOutline[];
  readonly #uses: ReadonlySet<string>;
  /** The paths of the modules in which a function ran. */
  readonly #running: ReadonlySet<string>;
  readonly #definitions = new Map<string, PartInModule[]>();
  /** The parts that count, each with its module. An entry has no module. */
  readonly #counting = new Map<CodePart, ModuleOutline | undefined>();
  readonly #loaded = new Set<ModuleOutline>();
  /** The modules whose names may be enumerated, so that all their parts count. */
  readonly #listed = new Set<ModuleOutline>();
  /** The names that counting parts mention, and those that they use as values. */
  readonly #names = new Set<string>();
  readonly #passed = new Set<string>();
  /** Their `bareNames`, each after the path of its module, and their `words`. */
  readonly #bareNames = new Set<string>();
  readonly #words = new Set<string>();
  readonly #reads = new Set<CodeAspect | Detail>();
  /** For each module, regular expressions for the computed names that are looked up in it. */
  readonly #patterns = new Map<ModuleOutline, Set<string>>();
  #loadsModules = false;
  #hasStars = false;

  constructor(modules: readonly ModuleOutline[], { entries, uses }: CodeFacts) {
    this.#modules = modules;
    this.#uses = new Set(uses.map((use) => use.join("\0")));
    this.#running = new Set(
      uses.flatMap(([path, use, name]) => (use === "ran" && name ? path : [])),
    );
    for (const module of modules) {
      for (const part of module.parts ?? [])
        if (part.name !== undefined) addTo(this.#definitions, part.name, [module, part]);
    }
    const used = new Set(uses.map(([path]) => path));
    for (const module of modules) if (used.has(module.path)) this.#loaded.add(module);
    for (const part of entries) this.#counting.set(part, undefined);
    for (let size = -1; size !== this.#foundCount; ) {
      size = this.#foundCount;
      for (const [part, module] of this.#counting) this.#follow(module, part);
      for (const module of modules) this.#visit(module);
    }
  }

  /** Grows with everything that is found, so the search is complete once it stays the same. */
  get #foundCount(): number {
    const sets = [this.#counting, this.#loaded, this.#listed, this.#names, this.#passed];
    sets.push(this.#words, this.#bareNames);
    return sets.reduce((sum, { size }) => sum + size, this.#reads.size + +this.#loadsModules);
  }

  #wasUsed({ path }: ModuleOutline, use: CodeUse[1], name = ""): boolean {
    return this.#uses.has(`${path}\0${use}\0${name}`);
  }

  /** Adds the parts of a module that count, given what has been found so far. */
  #visit(module: ModuleOutline): void {
    if (this.#names.has(module.name) || this.#names.has("*")) this.#loaded.add(module);
    if (!this.#loaded.has(module)) return;
    // What cannot be parsed may name anything.
    if (module.parts === undefined) this.#markListed(undefined, "*");
    if (
      this.#passed.has(module.name) ||
      this.#wasUsed(module, "listed") ||
      this.#countsAsText(module)
    )
      this.#listed.add(module);
    const isListed = this.#listed.has(module);
    // Among the names of a package are its modules.
    this.#loadsModules ||= isListed;
    for (const part of module.parts ?? []) {
      if (isListed || this.#counts(module, part)) this.#counting.set(part, module);
      for (const star of isListed ? (part.stars ?? []) : []) this.#markListed(module, star);
    }
  }

  #counts(module: ModuleOutline, { isPlain, isValue, name = "", imports }: CodePart): boolean {
    if (isValue) return this.#mayUseValue(module, name);
    const [unqualified = ""] = name.split(" ");
    if (!isPlain || this.#names.has(name) || this.#names.has(unqualified)) return true;
    if (imports === undefined)
      return (["ran", "types", "docs"] as const).some((use) => this.#wasUsed(module, use, name));
    // Importing anything but a function of the user's may fail, or load a module.
    return !this.#isFunction(imports) || this.#isModule(imports);
  }

  /** Whether code that counts may use a constant of a module, or a name from the standard library. */
  #mayUseValue(module: ModuleOutline, name: string): boolean {
    if (this.#loadsModules || this.#reads.has("variables")) return true;
    if (this.#bareNames.has(`${module.path}\0${name}`) || this.#words.has(name)) return true;
    if ((this.#hasStars && this.#names.has(name)) || this.#wasUsed(module, "ran", name))
      return true;
    // A library that loads a module of settings by itself takes all of them.
    const isImported = this.#names.has(module.name) && !this.#words.has(`'${module.name}'`);
    return !isImported && !this.#running.has(module.path);
  }

  /** Whether a name leads to a plain function of the user's, through any imports. */
  #isFunction(name: string, seen = new Set<string>()): boolean {
    if (seen.has(name)) return false;
    seen.add(name);
    return (this.#definitions.get(name) ?? []).some(([, { isPlain, isValue, imports }]) =>
      imports === undefined ? isPlain && !isValue : this.#isFunction(imports, seen),
    );
  }

  /** Adds what a counting part refers to. */
  #follow(module: ModuleOutline | undefined, part: CodePart): void {
    const { name = "", imports } = part;
    const hintNames = (module && this.#isRead(module, part, "types") && part.typeNames) || [];
    for (const one of [...(part.names ?? []), ...hintNames]) this.#names.add(one);
    for (const one of [...(part.words ?? []), ...hintNames]) this.#words.add(one);
    for (const one of part.bareNames ?? []) this.#bareNames.add(`${module?.path}\0${one}`);
    this.#hasStars ||= !!part.stars?.length;
    for (const one of part.passed ?? []) this.#passed.add(one);
    for (const aspect of part.reads ?? []) this.#reads.add(aspect);
    const isIdle = part.listsWhenRun && module && !this.#wasUsed(module, "ran", name);
    for (const target of isIdle ? [] : (part.listed ?? [])) this.#markListed(module, target);
    // A link or a `package.json` may lead to a file of another name.
    const [, exporter] = imports?.split("default ") ?? [];
    if (exporter !== undefined && !this.#isModule(exporter)) this.#names.add("default");
    const isHandedOn = this.#passed.has(name) || (module && this.#listed.has(module));
    if (imports !== undefined && isHandedOn) this.#passed.add(imports);
    if (part.printed?.some((one) => this.#isFunction(one))) this.#reads.add("text");
    this.#loadsModules ||= part.loadsModules === true;
    for (const [target, pattern] of part.lookups ?? []) {
      const targets = this.#targets(module, target);
      if (targets.length === 0) continue;
      const hasStars = targets.some(({ parts }) => parts?.some(({ stars }) => stars?.length));
      for (const one of hasStars ? this.#modules : targets)
        getOrInsert(this.#patterns, one, () => new Set()).add(pattern);
      this.#loadsModules = true;
    }
  }

  #markListed(own: ModuleOutline | undefined, target: ModuleName): void {
    for (const module of this.#targets(own, target)) {
      this.#loaded.add(module);
      this.#listed.add(module);
    }
  }

  #targets(own: ModuleOutline | undefined, target: ModuleName): readonly ModuleOutline[] {
    if (target === "" && own) return [own];
    if (target === "?") return this.#loadsModules ? this.#modules : [];
    if (target === "*" || target === "") return this.#modules;
    const originals = this.#definitions.get(target)?.map(([, { imports }]) => imports) ?? [];
    return this.#modules.filter(({ name }) => name === target || originals.includes(name));
  }

  #isModule(name: string): boolean {
    return this.#modules.some((module) => module.name === name);
  }

  /** Whether the module's whole text counts, because it may be read as text or could not be parsed. */
  #countsAsText(module: ModuleOutline): boolean {
    return module.parts === undefined || this.#reads.has("text") || this.#wasUsed(module, "text");
  }

  /** Whether code may read the hints, the docstrings or the names of the variables of a part. */
  #isRead(module: ModuleOutline, part: CodePart, aspect: Detail): boolean {
    const { name = "", isPlain, isInspected } = part;
    if (isInspected || this.#reads.has(aspect) || this.#listed.has(module)) return true;
    const wasRead = aspect !== "variables" && this.#wasUsed(module, aspect, name);
    return wasRead || (isPlain === true && this.#passed.has(name));
  }

  /** By the path of each module, what is equal for two versions if their differences cannot matter. */
  meaning(): Map<string, Meaning> {
    const isLookedFor = (module: ModuleOutline, name: string) =>
      [...(this.#patterns.get(module) ?? [])].some((one) => new RegExp(`^${one}$`).test(name));
    const describe = (module: ModuleOutline, part: CodePart): Meaning => {
      const { code, name = "" } = part;
      // A lookup that found nothing would now find a new function.
      if (!this.#counting.has(part)) return isLookedFor(module, name) ? [[name, "unused"]] : [];
      const read = details.map((one) => (this.#isRead(module, part, one) && part[one]) || "");
      return [[name, code, ...read]];
    };
    const meaningOf = (module: ModuleOutline): Meaning =>
      this.#countsAsText(module)
        ? [["", module.sha256]]
        : (module.parts ?? []).flatMap((part) => describe(module, part));
    return new Map(Array.from(this.#loaded, (module) => [module.path, meaningOf(module)]));
  }
}

/**
 * Replaces the uses that say only that any function may have run, by one for each function that there was.
 * A new function that nothing names still does not count.
 */
const withAllFunctions = (uses: readonly CodeUse[], modules: readonly ModuleOutline[]): CodeUse[] =>
  uses.flatMap((use) => {
    const [path, , name] = use;
    if (name !== "*") return [use];
    const parts = modules.find((module) => module.path === path)?.parts ?? [];
    return ["", ...parts.flatMap((part) => part.name ?? [])].map(
      (one): CodeUse => [path, "ran", one],
    );
  });
