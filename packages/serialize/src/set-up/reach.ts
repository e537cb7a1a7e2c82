// `Reach` collects all that a mapped function can use in the running program: functions, variables, properties and
// libraries. It follows the user's own code, but does not look into libraries. Workers need to repeat only those
// changes of the program that affect something in this set (see find-set-up.ts).
import { types } from "node:util";
import { addTo, getOrInsert } from "@acme/runtime/values";
import { perWorkerFactory } from "../functions/function-options.js";
import { importRecord } from "../functions/imports.js";
import { privateValues } from "../inspect/private-fields.js";
import { isFunction } from "../inspect/syntax.js";
import { serializeLimits } from "../limits.js";
import { resolveSpecifier } from "../modules/specifiers.js";
import { neededModules, specifiersIn } from "../modules/versions.js";
import {
  isObject,
  isOwnFile,
  type LiveFunction,
  liveFunction,
  packageOf,
  unbound,
  urlOf,
  type Variable,
  valuesAlong,
  variableOf,
} from "./live-code.js";
import { onlyWrites, type Use } from "./uses.js";

export interface ReachedUse extends Use {
  readonly code: LiveFunction;
  readonly variable: Variable;
  readonly values: readonly unknown[];
}

/** The constructor does the whole search. Afterwards, read the fields or ask `has` and `hasModule`. */
export class Reach {
  /** Every function that was reached, with its parsed code if it is the user's. */
  readonly functions = new Map<object, LiveFunction | undefined>();
  /** The uses of variables, by their ids. */
  readonly uses = new Map<string, ReachedUse[]>();
  /** All names that the code mentions. */
  readonly words = new Set<string>();
  readonly packages = new Set<string>();
  /** The user's modules whose code the function uses, with their imports. */
  readonly files = new Set<string>();
  /**
   * The part of `files` that workers import along with the function. It lacks a plugin that has only put a function
   * into a registry.
   */
  readonly importedFiles = new Set<string>();
  /** Objects that workers get from an import, and not as a copy. */
  readonly imported = new Set<object>();
  hasSharedMemory = false;
  /** The keys that are used, or null if any may be. */
  readonly #keys = new Map<object, Set<string> | null>();
  /** Objects whose methods are a library's. They count as a whole, and are not searched. */
  readonly #libraryObjects = new Set<unknown>();
  readonly #queue: { value: unknown; self?: unknown; isImported: boolean }[] = [];
  readonly #programUrls: ReadonlySet<string>;

  /** @param programUrls - the scripts that are running the program, whose variables are copied */
  constructor(roots: readonly unknown[], programUrls: ReadonlySet<string>) {
    this.#programUrls = programUrls;
    for (const value of roots) this.#queue.push({ value, isImported: false });
    for (const { value, self, isImported } of this.#queue) {
      if (!isObject(value) || this.#keys.get(value) === null) continue;
      this.#keys.set(value, null);
      if (isImported) this.imported.add(value);
      if (types.isProxy(value) || value === globalThis || value === process) continue;
      if (typeof value === "function") this.#visitFunction(value, self, isImported);
      else this.#visitMembers(value, isImported);
    }
    const { sources, packages } = neededModules({ urls: [...this.files], packages: [] });
    for (const [url] of sources) this.files.add(url);
    for (const [url] of neededModules({ urls: [...this.importedFiles], packages: [] }).sources)
      this.importedFiles.add(url);
    for (const id of packages) this.packages.add(id.replace(/(?<=.)@.*/, ""));
  }

  /** Whether the code may use a property of an object, or any property if there is no key. */
  has(holder: unknown, key?: string): boolean {
    if (this.#libraryObjects.has(holder)) return true;
    const keys = isObject(holder) ? this.#keys.get(holder) : undefined;
    return keys === null || (keys !== undefined && (key === undefined || keys.has(key)));
  }

  hasModule(specifier: string): boolean {
    return this.files.has(specifier) || this.packages.has(packageOf(specifier) ?? "");
  }

  /** @param isInImport - whether code that is itself imported has led to it */
  #addModule(specifier: string, isInImport: boolean): void {
    const name = packageOf(specifier);
    if (isOwnFile(specifier) && !isInImport) this.importedFiles.add(specifier);
    if (isOwnFile(specifier)) this.files.add(specifier);
    else if (name !== undefined) this.packages.add(name);
  }

  #visitMembers(holder: object, isImported: boolean): void {
    const memory = ArrayBuffer.isView(holder) ? holder.buffer : holder;
    this.hasSharedMemory ||= types.isSharedArrayBuffer(memory);
    if (ArrayBuffer.isView(holder)) return;
    const kind: unknown = Object.getPrototypeOf(holder)?.constructor;
    if (typeof kind === "function") this.#queue.push({ value: kind, isImported });
    // A library's object leads to thousands of its functions.
    if (typeof kind === "function" && packageOf(urlOf(kind)) !== undefined) return;
    // A private field may hold a singleton, which the program has changed.
    if (isImported && hasPrivateFields(typeof holder === "function" ? holder : kind))
      for (const value of privateValues(holder))
        this.#queue.push({ value, self: holder, isImported });
    let count = 0;
    for (const value of membersOf(holder)) {
      if (++count > serializeLimits.searchedMembers) return;
      if (this.#queue.length > serializeLimits.searchedValues) return;
      if (isObject(value)) this.#queue.push({ value, self: holder, isImported });
    }
  }

  #visitFunction(target: object, holder: unknown, isInImport: boolean): void {
    const { fn, self } = unbound(perWorkerFactory(target) ?? target, holder);
    if (fn !== target) this.#queue.push({ value: self, isImported: isInImport });
    const url = urlOf(fn);
    if (url !== "" && !this.#programUrls.has(url)) this.#addModule(url, isInImport);
    const code = isOwnFile(url) ? liveFunction(fn, new Map([["this", self]])) : undefined;
    this.functions.set(fn, code);
    if (code === undefined) return;
    // A module that starts the map may also export its function.
    const isExported = this.#programUrls.has(url) && code.isExported();
    const isImported = isInImport || isExported;
    if (isExported) this.#addModule(url, false);
    this.#visitMembers(fn, isImported);
    this.#queue.push({ value: Object.getPrototypeOf(fn), isImported });
    for (const word of code.text.match(/[\w$]+/g) ?? []) this.words.add(word);
    for (const name of specifiersIn(code.text)) this.#addModule(resolveSpecifier(name, url), false);
    for (const use of code.uses) this.#visitUse(code, use, isImported);
  }

  #visitUse(code: LiveFunction, use: Use, isCodeImported: boolean): void {
    const variable = variableOf(code, use);
    const { level, binding } = variable;
    if (level === "local") return;
    const values = level === "parameter" ? [] : valuesAlong(code, use);
    addTo(this.uses, variable.id, { ...use, code, variable, values });
    if (level === "parameter" || /^(?:console|process)$/.test(variable.id)) return;
    const record = binding && importRecord(use.root, binding, code.url);
    if (record !== undefined) this.#addModule(record.specifier, isCodeImported);
    if (onlyWrites(use)) return;
    const isInModule = !this.#programUrls.has(code.url) || isCodeImported;
    const isImported =
      record !== undefined ||
      (level === "module" && isInModule) ||
      (level === "this" && isCodeImported);
    use.path.forEach((key, at) => {
      const holder = values[at];
      if (!isObject(holder)) return;
      getOrInsert(this.#keys, holder, () => new Set<string>())?.add(key);
      if (isImported) this.imported.add(holder);
    });
    const [self, value] = [values.at(-2), values.at(-1)];
    this.#queue.push({ value, self, isImported });
    if (level === "global" || !isObject(self)) return;
    // A method or getter may use all of its object.
    if (typeof value === "function" && packageOf(urlOf(value)) !== undefined) {
      this.#libraryObjects.add(self);
      if (isImported) this.imported.add(self);
    } else if (
      typeof value === "function" ? !isPlainFunction(value) : hasGetter(self, use.path.at(-1))
    )
      this.#queue.push({ value: self, isImported });
  }
}

const hasPrivateFields = (kind: unknown): boolean =>
  typeof kind === "function" && /^class\b.*\.#/s.test(Function.prototype.toString.call(kind));

/** Whether a function is the user's, and does without `this`. */
function isPlainFunction(fn: object): boolean {
  const code = isOwnFile(urlOf(fn)) ? liveFunction(fn, new Map()) : undefined;
  return code !== undefined && (!isFunction(code.node) || !/\bthis\b/.test(code.text));
}

/** The getters of a compiled module's exports do not count. */
function hasGetter(holder: unknown, key: string | undefined): boolean {
  if (!isObject(holder) || key === undefined || "__esModule" in holder) return false;
  return (
    !types.isModuleNamespaceObject(holder) &&
    !Object.getOwnPropertyDescriptor(holder, key)?.writable
  );
}

function* membersOf(holder: object): Generator<unknown> {
  if (Array.isArray(holder) || types.isMap(holder) || types.isSet(holder)) yield* holder.values();
  else if (types.isModuleNamespaceObject(holder) || "__esModule" in holder)
    yield* Object.values(holder);
  else {
    for (const key of Object.keys(holder)) {
      const { value, get } = Object.getOwnPropertyDescriptor(holder, key) ?? {};
      yield value ?? get;
    }
  }
}
