// Defines and caches function descriptions, which say how a function is serialized. A program may send one
// function thousands of times. A description is cached only if the source proves that the captured
// variables are never reassigned. The contents of captured objects may still change, and are read on every
// send.
import { getOrInsert } from "@acme/runtime/values";
import type { BuiltinReference } from "../inspect/builtins.js";
import { functionName } from "../inspect/inspector.js";
import type { LocatedFunction } from "../inspect/located-function.js";
import { type AnyNode, childrenOf, findBinding, isFunction, namesIn } from "../inspect/syntax.js";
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

const sendings = new WeakMap<object, Sendings>();

/** Counts a send of the function, and returns its cache entry. */
export function sendingsOf(target: object): Sendings {
  const known = sendings.get(target) ?? new Sendings(target);
  if (known.count === 0) sendings.set(target, known);
  known.count += 1;
  return known;
}

/**
 * The cache entry of a function. The function is still examined on the first few sends and periodically
 * afterwards, because its warnings depend on what the program has done since.
 */
export class Sendings {
  count = 0;
  readonly #target: object;
  #cached: { description: Description; name: string; version: number; atMs: number } | undefined;
  #search: Promise<unknown> | undefined;

  constructor(target: object) {
    this.#target = target;
  }

  get #isOften(): boolean {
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
    const description = this.#isOften ? cacheable(examined) : undefined;
    const name = functionName(this.#target);
    this.#cached = description && {
      description,
      name,
      version: optionsVersion(),
      atMs: performance.now(),
    };
  }

  /** Returns the pending search of the module's exports, so that a synchronous loop does not start one per call. */
  search(): Promise<unknown> | undefined {
    return this.#isOften ? this.#search : undefined;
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
function cacheable(description: Description): Description | undefined {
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
  const holder = scopes.find(({ variables }) => Object.hasOwn(variables, name));
  // An undefined value may mean that the declaration has not run yet.
  if (value === undefined || program === undefined || kind === undefined) return false;
  if (holder === undefined || !localScopePattern.test(holder.kind)) return false;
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

const cachedDescription = new WeakMap<AnyNode, Declarations>();

function declarationsIn(program: AnyNode): Declarations {
  return getOrInsert(cachedDescription, program, () => {
    const found = { callsEval: false, declared: new Map() };
    collect(program, false, found);
    return found;
  });
}

function collect(node: AnyNode, isInLoop: boolean, found: Declarations): void {
  const callee = node.type === "CallExpression" ? node.callee : undefined;
  if (callee?.type === "Identifier" && callee.name === "eval") found.callsEval = true;
  for (const name of redeclarable(node)) {
    found.declared.set(name, (found.declared.get(name) ?? 0) + (isInLoop ? 2 : 1));
  }
  const repeats = !isFunction(node) && (isInLoop || /^(For|While|DoWhile)/.test(node.type));
  for (const child of childrenOf(node)) collect(child, repeats, found);
}

function redeclarable(node: AnyNode): readonly string[] {
  if (node.type === "FunctionDeclaration") return node.id ? [node.id.name] : [];
  if (node.type !== "VariableDeclaration" || node.kind !== "var") return [];
  return node.declarations.flatMap(({ id }) => namesIn(id));
}
