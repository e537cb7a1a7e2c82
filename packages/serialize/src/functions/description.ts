// How a function travels, and for how long that is known without asking V8 again: a program may send one
// function thousands of times. That is so while its variables hold the same values. What these contain may
// change, and is read each time. Whatever the text of the program leaves open counts as changing.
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

/** How a function travels. */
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

/** Counts one more sending of a function, and gives what is known from the earlier ones. */
export function sendingsOf(target: object): Sendings {
  const known = sendings.get(target) ?? new Sendings(target);
  if (known.count === 0) sendings.set(target, known);
  known.count += 1;
  return known;
}

/**
 * What is known of one function. It is examined all the same the first times, and now and then: what is
 * remarked about it depends on what the program has done meanwhile.
 */
export class Sendings {
  count = 0;
  readonly #target: object;
  #kept: { description: Description; name: string; version: number; atMs: number } | undefined;
  #search: Promise<unknown> | undefined;

  constructor(target: object) {
    this.#target = target;
  }

  get #isOften(): boolean {
    return this.count > serializeLimits.fullExaminations;
  }

  /** A description that still holds. */
  known(): Description | undefined {
    if (this.#kept === undefined) return undefined;
    const { description, name, version, atMs } = this.#kept;
    if (version !== optionsVersion() || name !== functionName(this.#target)) return undefined;
    if (performance.now() - atMs > serializeLimits.examinedMs) return undefined;
    const values = description.kind === "source" ? description.captures.values : [];
    return values.some(({ value }) => isTooLarge(value)) ? undefined : description;
  }

  /** It has just been examined. */
  note(examined: Description): void {
    const description = this.#isOften ? lasting(examined) : undefined;
    const name = functionName(this.#target);
    this.#kept = description && {
      description,
      name,
      version: optionsVersion(),
      atMs: performance.now(),
    };
  }

  /** A search of its module to wait for: a loop that never waits would else begin one for each call. */
  search(): Promise<unknown> | undefined {
    return this.#isOften ? this.#search : undefined;
  }

  /** Its module is being searched, and what it holds will be read only afterwards. */
  noteSearch(search: Promise<unknown>): void {
    this.#search = search;
    const end = () => {
      if (this.#search === search) this.#search = undefined;
    };
    search.then(end, end);
  }
}

/** What may be kept of a description; undefined if it may be another the next time. */
function lasting(description: Description): Description | undefined {
  if (description.kind !== "source") return description;
  const { captures, located } = description;
  if (captures.recreated.length > 0) return undefined;
  if (!captures.values.every((one) => isSteady(one, located))) return undefined;
  // Scopes hold what all other variables had at this moment, which must be free to go.
  return { ...description, located: { ...located, scopes: [] } };
}

/** Not `Script` or `Global`, which other scripts can change, nor the object of a `with`. */
const ownScope = /^(Module|Closure|Block)/;

/** Whether a function will always find this very value under that name. */
function isSteady({ name, value }: CapturedValue, located: LocatedFunction): boolean {
  const { around, scopes, script } = located;
  const [program] = around;
  const kind = findBinding(around, name)?.kind;
  const holder = scopes.find(({ variables }) => Object.hasOwn(variables, name));
  // So does a variable look whose declaration is yet to run.
  if (value === undefined || program === undefined || kind === undefined) return false;
  if (holder === undefined || !ownScope.test(holder.kind)) return false;
  if (kind === "const") return true;
  // Outside of modules `arguments[0] = 1` may assign it.
  if (kind === "parameter" && !script.isModule) return false;
  const { callsEval, declared } = declarationsIn(program);
  const ownDeclarations = kind === "var" || kind === "function" ? 1 : 0;
  const isRedeclared = (declared.get(name) ?? 0) > ownDeclarations;
  return !callsEval && !isRedeclared && !assignedAnywhere(program).has(name);
}

/** What can give a variable another value without an assignment in the text. */
interface Declarations {
  callsEval: boolean;
  /** How often `var` or `function` gives each name a value; in a loop more than once. */
  readonly declared: Map<string, number>;
}

const known = new WeakMap<AnyNode, Declarations>();

function declarationsIn(program: AnyNode): Declarations {
  return getOrInsert(known, program, () => {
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
