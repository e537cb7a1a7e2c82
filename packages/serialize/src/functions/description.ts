// Defines and caches function descriptions, which say how a function is serialized. A program may send one
// function thousands of times. A description is cached only if the source proves that the captured
// variables are never reassigned. The contents of captured objects may still change, and are read on every
// send.
import { getOrInsert } from "@acme/runtime/values";
import type { BuiltinReference } from "../inspect/builtins.js";
import { functionName } from "../inspect/inspector.js";
import type { LocatedFunction } from "../inspect/located-function.js";
import {
  type AnyNode,
  boundNames,
  childrenOf,
  findBinding,
  isFunction,
} from "../inspect/syntax.js";
import { serializeLimits } from "../limits.js";
import type { FunctionWarning } from "../ship-error.js";
import type { ReferenceRecord, SourceRecord } from "../values/document.js";
import { assignedAnywhere, type CapturedValue, type Captures } from "./captures.js";
import { optionsVersion } from "./function-options.js";
import { isTooLarge } from "./recreated-constants.js";

/** How a function is serialized. */
export type Description =
  | { readonly kind: "builtin"; readonly reference: BuiltinReference }
  | {
      readonly kind: "reference";
      readonly record: ReferenceRecord;
      readonly warnings: readonly FunctionWarning[];
    }
  | { readonly kind: "bound"; target: object; self: unknown; args: readonly unknown[] }
  | { readonly kind: "perWorker"; readonly factory: object; readonly key: string | null }
  | {
      readonly kind: "source";
      readonly record: SourceRecord;
      readonly located: LocatedFunction;
      readonly captures: Captures;
      readonly warnings: readonly FunctionWarning[];
    };

const cacheEntries = new WeakMap<object, DescriptionCacheEntry>();

/** Counts a send of the function, and returns its cache entry. */
export function countSend(target: object): DescriptionCacheEntry {
  const entry = cacheEntries.get(target) ?? new DescriptionCacheEntry(target);
  if (entry.count === 0) cacheEntries.set(target, entry);
  entry.count += 1;
  return entry;
}

/**
 * The cache entry of a function. The function is still examined on the first few sends and periodically
 * afterwards, because its warnings depend on what the program has done since.
 */
export class DescriptionCacheEntry {
  count = 0;
  readonly #target: object;
  #cached: { description: Description; name: string; version: number; atMs: number } | undefined;
  #search: Promise<unknown> | undefined;

  constructor(target: object) {
    this.#target = target;
  }

  get #isSentOften(): boolean {
    return this.count > serializeLimits.fullExaminations;
  }

  /** Returns the cached description if it is still valid. */
  cachedDescription(): Description | undefined {
    if (this.#cached === undefined) return undefined;
    const { description, name, version, atMs } = this.#cached;
    if (version !== optionsVersion() || name !== functionName(this.#target)) return undefined;
    if (performance.now() - atMs > serializeLimits.examinedMs) return undefined;
    const values = description.kind === "source" ? description.captures.values : [];
    return values.some(({ value }) => isTooLarge(value)) ? undefined : description;
  }

  /** Records the result of an examination. */
  record(examined: Description): void {
    const description = this.#isSentOften ? toCacheable(examined) : undefined;
    const name = functionName(this.#target);
    this.#cached = description && {
      description,
      name,
      version: optionsVersion(),
      atMs: performance.now(),
    };
  }

  /** Returns the pending search of the module's exports, so that a synchronous loop does not start one per call. */
  pendingSearch(): Promise<unknown> | undefined {
    return this.#isSentOften ? this.#search : undefined;
  }

  /** Records a module search in progress. The function's captures are read only after it finishes. */
  recordSearch(search: Promise<unknown>): void {
    this.#search = search;
    const end = () => {
      if (this.#search === search) this.#search = undefined;
    };
    search.then(end, end);
  }
}

/** Returns a cacheable form of the description, or undefined if it could change. */
function toCacheable(description: Description): Description | undefined {
  if (description.kind !== "source") return description;
  const { captures, located } = description;
  if (captures.recreated.length > 0) return undefined;
  if (!captures.values.every((one) => isConstant(one, located))) return undefined;
  // Drop the scopes, which would keep the values of unrelated variables alive.
  return { ...description, located: { ...located, scopes: [] } };
}

/** Excludes `Script` and `Global` scopes, which other scripts can change, and `with` objects. */
const localScopePattern = /^(Module|Closure|Block)/;

/** Whether a captured variable will always hold this same value. */
function isConstant({ name, value }: CapturedValue, located: LocatedFunction): boolean {
  const { around, scopes, script } = located;
  const [program] = around;
  const kind = findBinding(around, name)?.kind;
  const declaringScope = scopes.find(({ variables }) => Object.hasOwn(variables, name));
  // An undefined value may mean that the declaration has not run yet.
  if (value === undefined || program === undefined || kind === undefined) return false;
  if (declaringScope === undefined || !localScopePattern.test(declaringScope.kind)) return false;
  if (kind === "const") return true;
  // Outside ES modules, `arguments[0] = 1` can assign a parameter.
  if (kind === "parameter" && !script.isModule) return false;
  const { callsEval, declared } = declarationsIn(program);
  const ownDeclarations = kind === "var" || kind === "function" ? 1 : 0;
  const isRedeclared = (declared.get(name) ?? 0) > ownDeclarations;
  return !callsEval && !isRedeclared && !assignedAnywhere(program).has(name);
}

/** Constructs that can change a variable without a visible assignment. */
interface Declarations {
  callsEval: boolean;
  /** How often `var` or `function` declares each name. A declaration in a loop counts twice. */
  readonly declared: Map<string, number>;
}

const declarationsCache = new WeakMap<AnyNode, Declarations>();

function declarationsIn(program: AnyNode): Declarations {
  return getOrInsert(declarationsCache, program, () => {
    const declarations = { callsEval: false, declared: new Map() };
    collectDeclarations(program, false, declarations);
    return declarations;
  });
}

function collectDeclarations(node: AnyNode, isInLoop: boolean, declarations: Declarations): void {
  const callee = node.type === "CallExpression" ? node.callee : undefined;
  if (callee?.type === "Identifier" && callee.name === "eval") declarations.callsEval = true;
  for (const name of redeclarableNames(node)) {
    declarations.declared.set(name, (declarations.declared.get(name) ?? 0) + (isInLoop ? 2 : 1));
  }
  const isChildInLoop = !isFunction(node) && (isInLoop || /^(For|While|DoWhile)/.test(node.type));
  for (const child of childrenOf(node)) collectDeclarations(child, isChildInLoop, declarations);
}

function redeclarableNames(node: AnyNode): readonly string[] {
  if (node.type === "FunctionDeclaration") return node.id ? [node.id.name] : [];
  if (node.type !== "VariableDeclaration" || node.kind !== "var") return [];
  return node.declarations.flatMap(({ id }) => boundNames(id));
}
