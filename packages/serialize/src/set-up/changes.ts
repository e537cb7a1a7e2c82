// Decides whether a statement of the user's program changes a module, library or global that the mapped function can
// reach. Workers must repeat such a change (see find-set-up.ts). Start at `EffectSearch.visit`. It follows calls into
// the user's own functions, and judges a library call by its name and by what its code assigns. It also collects
// actions that must not be repeated, such as writing a file.
import { EventEmitter } from "node:events";
import { isBuiltin } from "node:module";
import { importRecord, moduleCall } from "../functions/imports.js";
import { isFunction } from "../inspect/syntax.js";
import { serializeLimits } from "../limits.js";
import { resolveSpecifier } from "../modules/specifiers.js";
import type { ImportRecord } from "../values/document.js";
import { isLazyWrite, takesParameter } from "./lazy-values.js";
import {
  isCollection,
  isObject,
  isOwnFile,
  type LiveCode,
  type LiveFunction,
  liveFunction,
  member,
  packageOf,
  unbound,
  urlOf,
  valuesAlong,
  variableOf,
} from "./live-code.js";
import { isLoggerMember, isLogSetting } from "./log-settings.js";
import type { Reach } from "./reach.js";
import {
  argumentsOf,
  type Chain,
  chainOf,
  isDiscarded,
  keyOf,
  mutators,
  onlyWrites,
  runsAtOnce,
  type Use,
  usesIn,
} from "./uses.js";

/** One change that workers must repeat, and the code that made it. */
export interface Change {
  readonly code: LiveCode;
  readonly use: Use;
  /**
   * - `property`, `content`: the chain leads to an assigned property, or to changed data;
   * - `variable`: a module's own variable was assigned;
   * - `call`: only running the code again gives the same change.
   */
  readonly kind: "property" | "content" | "variable" | "call";
  readonly chain: Chain;
  readonly value?: unknown;
}

/** Matches a name that starts with one of these words, as `set` and `setLocale` do and `settle` does not. */
const startingWith = (words: string): RegExp =>
  new RegExp(`^(?:${words.split(/\s+/).join("|")})(?![a-z])`);

/** Names of library functions that configure the library, if their result is unused. */
const setUpName =
  startingWith(`(un|de)?register (re)?set use extend add init config define enable disable install
  load update change apply override import mixin plugin createUnit alias setup initiali[sz]e configure defaults?
  \\w*[lL]ocale$ seed\\w*`);
/** These change a library even if their result is used. */
const initializingName = /^(?:init|initiali[sz]e|configure|setup|register\w*)$|DefaultLocale$/;
/** The only awaited calls that count as set-up. Others, such as `await queue.add(job)`, act outside the process. */
const awaitedSetUpName =
  /^(?:init\w*|configure|setup|use|(?:register|load)\w*|(?:change|set)[A-Z]\w*)$/;
/** Methods of the user that change what a call has returned, as in `Config.get().setGain(2)`. */
const setterName = startingWith("set register configure enable disable use");
const mergingName = /^(?:merge|assign|defaults)/;
/** These act only if their result is unused, as in `db.exec(sql)`. */
const commandName = /^(?:exec|execute|run|query|fetch)$/;
/** Names of functions that act outside the process, and so must not run again on workers. */
export const actionName =
  startingWith(`write appendFile output save rm remove(Sync)?$ unlink emptyDir rename
  copy(File|Sync|$) cp move truncate exec(Sync|File) spawn fork post put send upload insert drop exit compute$ detach
  submit`);

/** Whether a change concerns only logging, as in `lib.setLogLevel(x)` or `lib.configure({ verbose })`. */
export function isOfLogging({ chain, use }: Change): boolean {
  const [first, ...others] = argumentsOf(use.node);
  const isOptions = first?.type === "ObjectExpression" && others.length === 0;
  const keys = isOptions && first.properties.length === namesIn(use).length ? namesIn(use) : [];
  return (
    isLogSetting(chain.path.at(-1) ?? chain.root) || (keys.length > 0 && keys.every(isLogSetting))
  );
}

const isLogger = (value: unknown): boolean =>
  ["info", "warn", "error"].every((key) => typeof member(value, key) === "function");

/** Returns the import that the variable of a use comes from, if any. */
export function importOf(code: LiveCode, use: Use): ImportRecord | undefined {
  const { binding, level } = variableOf(code, use);
  return level === "parameter" ? undefined : binding && importRecord(use.root, binding, code.url);
}

/** Follows `const { defaults } = library` back to the import. */
function withoutAlias(code: LiveCode, use: Use): Use {
  const { binding, level } = variableOf(code, use);
  const node = binding?.kind === "const" && level !== "local" ? binding.node : undefined;
  if (node?.type !== "VariableDeclarator" || importOf(code, use)) return use;
  const source = chainOf(node.init);
  const property =
    node.id.type === "ObjectPattern" &&
    node.id.properties.find(
      (one) => one.type === "Property" && chainOf(one.value)?.root === use.root,
    );
  const key = property && property.type === "Property" && chainOf(property.key)?.root;
  if (!source || source.cut || source.root === use.root) return use;
  if (node.id.type !== "Identifier" && !key) return use;
  const path = [...source.path, ...(key ? [key] : []), ...use.path];
  return withoutAlias(code, { ...use, root: source.root, path });
}

/** The search for the effects of one use of a variable. Call `visit`, then read `changes` and `actions`. */
export class EffectSearch {
  readonly changes: Change[] = [];
  /** The functions and methods that must not run again, such as `writeFileSync`. */
  readonly actions: string[] = [];
  readonly #reach: Reach;
  readonly #isRunning: (code: LiveFunction) => boolean;
  readonly #visited = new Set<object>();
  /** True inside a "tried" function: one that the map uses, and that the program has already called itself. */
  #isInTried = false;

  /** @param isRunning - whether a function is on the call stack, in which case its statements are searched anyway */
  constructor(reach: Reach, isRunning: (code: LiveFunction) => boolean) {
    this.#reach = reach;
    this.#isRunning = isRunning;
  }

  visit(code: LiveCode, originalUse: Use): void {
    if (originalUse.kind === "read") return;
    const isAssigned =
      originalUse.kind === "write" && originalUse.path.length === 0 && !originalUse.cut;
    const use = isAssigned ? originalUse : withoutAlias(code, originalUse);
    const { level, id } = variableOf(code, use);
    const name = use.node.type === "CallExpression" && (keyOf(use.node.callee) ?? use.root);
    if (id === "console" || (id === "process" && name !== "exit")) return;
    if (name && actionName.test(name) && !/^std(?:out|err)$/.test(use.path[0] ?? ""))
      this.actions.push(name);
    const specifier = importOf(code, use)?.specifier ?? "";
    if (name && commandName.test(name) && isDiscarded(use)) this.actions.push(name);
    if (level === "local" || specifier.startsWith("@acme/")) return;
    if (use.root === "require" && use.cut) this.#visitRequired(code, use, name || "");
    else if (use.kind === "write") this.#visitWrite(code, use);
    else if (level !== "global" && !isBuiltin(specifier)) this.#visitCall(code, use, name || "");
  }

  /** As in `require("dayjs").extend(plugin)`. */
  #visitRequired(code: LiveCode, use: Use, name: string): void {
    const call = usesIn(use.node).find(
      ({ kind, root, cut }) => kind === "call" && root === "require" && !cut,
    );
    const specifier = call && moduleCall(call.node)?.specifier;
    const isChange = use.kind === "write" || (isDiscarded(use) && setUpName.test(name));
    if (isChange && specifier && this.#reach.hasModule(resolveSpecifier(specifier, code.url)))
      this.changes.push({ code, use, kind: "call", chain: use });
  }

  #visitWrite(code: LiveCode, use: Use): void {
    const { level, id } = variableOf(code, use);
    const values = valuesAlong(code, use);
    const [holder, value, key] = [values.at(-2), values.at(-1), use.path.at(-1)];
    const add = (kind: Change["kind"]) => this.changes.push({ code, use, kind, chain: use, value });
    if (use.cut === "call") {
      if (this.#isInReachedModule(code, use)) add("call");
    } else if (use.cut === "key") {
      if (this.#isReached(code, use, value)) add(isData(value) ? "content" : "call");
    } else if (key === undefined) {
      if ((this.#reach.uses.get(id) ?? []).every(onlyWrites)) return;
      if (level === "global") add("property");
      else if (this.#reach.files.has(code.url)) add("variable");
    } else if (this.#isReached(code, use, holder, key)) {
      const isSetter =
        key in Object(holder) && !Object.getOwnPropertyDescriptor(holder, key)?.writable;
      add(isSetter ? "call" : "property");
    }
  }

  /** Whether the function sees a change of this object, which workers would not have by themselves. */
  #isReached(code: LiveCode, use: Use, holder: unknown, key?: string): boolean {
    if (!isObject(holder) || (isLogger(holder) && isLoggerMember(key ?? ""))) return false;
    const reach = this.#reach;
    const { level, binding } = variableOf(code, use);
    // An object that the program has made is copied as it is now.
    const init = binding?.node.type === "VariableDeclarator" ? binding.node.init : undefined;
    if (/^(?:Object|Array|New)Exp/.test(init?.type ?? "") && !reach.files.has(code.url))
      return false;
    if (level === "global") {
      const mentioned = [key, ...(key ? [] : namesIn(use))];
      const isImplicit = (name = "") => /^(?:toJSON|toString|read)$/.test(name);
      const isUsed = mentioned.some((name) => reach.words.has(name ?? "") || isImplicit(name));
      if (isUsed || reach.has(holder, key)) return !/^(?:module|exports|require)$/.test(use.root);
    }
    if (reach.imported.has(holder) && reach.has(holder, key)) return true;
    const specifier = importOf(code, use)?.specifier ?? "";
    if (!isOwnFile(specifier) && !isBuiltin(specifier) && reach.hasModule(specifier)) return true;
    // A prototype, or the settings of a library that one of the user's modules exports.
    return valuesAlong(code, use)
      .slice(0, key === undefined ? undefined : -1)
      .some((one) => typeof one === "function" && reach.imported.has(one));
  }

  #isInReachedModule(code: LiveCode, use: Use): boolean {
    const specifier = importOf(code, use)?.specifier;
    return specifier !== undefined && !isBuiltin(specifier) && this.#reach.hasModule(specifier);
  }

  #visitCall(code: LiveCode, use: Use, name: string): void {
    const values = valuesAlong(code, use);
    const [holder, callee] = [values.at(-2), values.at(-1)];
    const [data, path] = use.cut ? [callee, use.path] : [holder, use.path.slice(0, -1)];
    if (mutators.test(name) && (use.cut ? isData(data) : isCollection(data))) {
      const chain = { root: use.root, path };
      if (this.#isReached(code, use, data))
        this.changes.push({ code, use, kind: "content", chain, value: data });
      return;
    }
    // Writing a line changes a logger too, so only its name can show a setter.
    const isLogging = isLogger(holder) && (isLoggerMember(name) || !setUpName.test(name));
    if (typeof callee !== "function" || isLogging) return;
    const { fn, self } = unbound(callee, holder);
    const isOwn = isOwnFile(urlOf(fn));
    const isChanging = mutators.test(name) || setterName.test(name);
    const isSetUp = isOwn
      ? use.cut && isChanging && isDiscarded(use) && this.#isInReachedModule(code, use)
      : this.#setsUpLibrary(code, use, { fn, self, name });
    if (isSetUp) this.changes.push({ code, use, kind: "call", chain: use });
    else if (!isOwn && isAwaited(use) && isDiscarded(use)) this.actions.push(name);
    if (isOwn && !use.cut) this.#visitFunction(fn, self, argumentValues(code, use));
  }

  #visitFunction(fn: object, self: unknown, args: readonly unknown[]): void {
    // Workers run a tried function themselves, so only effects that depend on its arguments need repeating.
    const isMethod = this.#reach.has(self) && !this.#reach.words.has(member(fn, "name") as string);
    const isTried = this.#isInTried || (this.#reach.functions.has(fn) && !isMethod);
    if (isTried && args.length === 0) return;
    if (this.#visited.has(fn) || this.#visited.size > serializeLimits.searchedFunctions) return;
    this.#visited.add(fn);
    const known = new Map([["this", self]]);
    const code = liveFunction(fn, known);
    if (code === undefined || !isFunction(code.node) || this.#isRunning(code)) return;
    code.node.params.forEach((one, at) => {
      if (one.type === "Identifier") known.set(one.name, args[at]);
    });
    const uses = code.uses.filter((use) => runsAtOnce(use, 1));
    if (isTried) this.#visitTried(code, uses);
    else for (const use of uses) this.visit(code, use);
  }

  /** Finds lazy initializations in a function that the program has tried out. Its arguments decided their values. */
  #visitTried(code: LiveFunction, uses: readonly Use[]): void {
    const wasInTried = this.#isInTried;
    this.#isInTried = true;
    for (const use of uses) {
      if (use.kind === "read" || !takesParameter(use)) continue;
      if (/^(?:local|parameter)$/.test(variableOf(code, use).level)) continue;
      const values = valuesAlong(code, use);
      if (isLazyWrite(use, code.uses)) this.#visitWrite(code, use);
      else if (use.kind === "call" && !use.cut && typeof values.at(-1) === "function") {
        const { fn, self } = unbound(values.at(-1) as object, values.at(-2));
        if (isOwnFile(urlOf(fn))) this.#visitFunction(fn, self, argumentValues(code, use));
      }
    }
    this.#isInTried = wasInTried;
  }

  /** Guesses whether a call configures a library that the mapped function uses. */
  #setsUpLibrary(
    code: LiveCode,
    use: Use,
    { fn, self, name }: { fn: object; self: unknown; name: string },
  ): boolean {
    const reach = this.#reach;
    const [first] = argumentValues(code, use);
    const isInitializing = initializingName.test(name) && argumentsOf(use.node).length > 0;
    // What a connection or stream does happens outside the process.
    if (!(isDiscarded(use) || isInitializing) || self instanceof EventEmitter) return false;
    if (urlOf(fn) === "" || (actionName.test(name) && !onlyStores(fn, self))) return false;
    if (isAwaited(use) && !awaitedSetUpName.test(use.path.at(-1) ?? name)) return false;
    // As in `addFormats(ajv)` or `merge(config, options)`.
    const isTarget = isObject(first) && typeof first !== "function" && reach.imported.has(first);
    if (isTarget && (!isData(first) || setUpName.test(name) || mergingName.test(name))) return true;
    // As in `_.set(object, key, value)`, which changes the program's object.
    const changesFirst =
      /^(?:set|extend|update|defaults)$/.test(name) && argumentsOf(use.node).length > 1;
    if (changesFirst && isData(first)) return false;
    const isImport = importOf(code, use) !== undefined;
    const isReached =
      (isObject(self) && reach.imported.has(self)) ||
      (isImport && reach.packages.has(packageOf(urlOf(fn)) ?? "")) ||
      this.#isInReachedModule(code, use);
    if (!isReached) return false;
    // In a chain of calls, the first one decides, since the others may work on a new object.
    if (setUpName.test(use.path.at(-1) ?? importOf(code, use)?.path.at(-1) ?? name)) return true;
    if (use.path.length === 0 && setUpName.test(name)) return true;
    return !use.cut && !reach.functions.has(fn) && assignsState(fn, self, 0);
  }
}

const isAwaited = ({ ancestors }: Use): boolean => ancestors.at(-1)?.type === "AwaitExpression";

const argumentValues = (code: LiveCode, use: Use): unknown[] =>
  argumentsOf(use.node).map((node) => {
    const chain = chainOf(node);
    return chain && !chain.cut ? valuesAlong(code, use, chain).at(-1) : undefined;
  });

/** The keys that `Object.assign` or `Object.defineProperty` is given. */
function namesIn({ node }: Use): string[] {
  return argumentsOf(node).flatMap((one, at) => {
    if (one.type === "Literal") return String(one.value);
    if (one.type !== "ObjectExpression" || at > 1) return [];
    return one.properties.flatMap(
      (part) => (part.type === "Property" && chainOf(part.key)?.root) || [],
    );
  });
}

/** Whether a value can be refilled from a copy. */
function isData(value: unknown): boolean {
  if (!isObject(value) || value === globalThis || Object.hasOwn(value, "constructor")) return false;
  if (Symbol.toStringTag in value && !isCollection(value)) return false;
  return isCollection(value) || [Object.prototype, null].includes(Object.getPrototypeOf(value));
}

/** Whether a function calls nothing, so that it cannot act outside the process, as `outputFormat(x)` need not. */
const onlyStores = (fn: object, self: unknown): boolean =>
  liveFunction(fn, new Map([["this", self]]))?.uses.every(({ kind }) => kind !== "call") === true;

/** Whether a library's function, or one that it calls, assigns something that outlasts it. */
function assignsState(fn: object, self: unknown, depth: number): boolean {
  const code = liveFunction(fn, new Map([["this", self]]));
  return (code?.uses ?? []).some((use) => {
    if (!code || use.kind === "read" || !runsAtOnce(use, 1)) return false;
    if (/^(?:local|parameter|global)$/.test(variableOf(code, use).level)) return false;
    const values = valuesAlong(code, use);
    const [holder, callee] = [values.at(-2), values.at(-1)];
    if (use.kind === "write" || isCollection(holder))
      return use.kind === "write" || mutators.test(use.path.at(-1) ?? "");
    const mayFollow = depth < serializeLimits.librarySetUpDepth && typeof callee === "function";
    return mayFollow && assignsState(callee, holder, depth + 1);
  });
}
