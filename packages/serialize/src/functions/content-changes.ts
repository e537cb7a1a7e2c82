// Finds where a function mutates captured arrays, Maps, Sets and objects. The analysis is purely syntactic,
// so the caller must check the values' actual types.
import type { AnyNode } from "../inspect/syntax.js";

/** One mutation through a free variable, such as `out[i] = x` or `state.list.push(x)`. */
export interface ContentChange {
  /** The property path to the mutated value. Computed keys appear as empty strings. */
  readonly path: readonly string[];
  /** The mutating method, or undefined for an assignment. */
  readonly method: string | undefined;
}

type Member = Extract<AnyNode, { type: "MemberExpression" }>;
type Call = Extract<AnyNode, { type: "CallExpression" }>;

interface Scope {
  declares(name: string): boolean;
}

/** The mutating methods of arrays, Maps and Sets. */
const mutatingMethods = new Set(
  "add clear delete fill pop push set shift splice unshift".split(" "),
);
/** These methods also return the array, so they count as mutations only if the result is discarded. */
const reorderingMethods = new Set("copyWithin reverse sort".split(" "));

/** Collects the mutations in a function. Pass its nodes to `see`, parents before children. */
export class ContentChanges {
  readonly #changes = new Map<string, ContentChange[]>();
  /** Variables that are also read back. These are caches, which work just as well on a worker. */
  readonly #readBack = new Set<string>();
  /** Variables that are accumulated into or sorted, possibly for later use in the same function. */
  readonly #prepared = new Set<string>();
  readonly #targets = new Set<AnyNode>();

  /**
   * Returns the mutations whose effect would be lost on a worker, by variable. Caches are excluded.
   *
   * @param uses - all occurrences of each free variable
   */
  lost(uses: ReadonlyMap<string, readonly unknown[]>): ReadonlyMap<string, ContentChange[]> {
    const isLost = ([name, changes]: [string, ContentChange[]]) => {
      const isUsed = (uses.get(name)?.length ?? 0) > changes.length;
      return !this.#readBack.has(name) && !(isUsed && this.#prepared.has(name));
    };
    return new Map([...this.#changes].filter(isLost));
  }

  see(node: AnyNode, scope: Scope): void {
    switch (node.type) {
      case "MemberExpression":
        this.#member(node, scope);
        return;
      case "AssignmentExpression":
        // Logical assignments such as `??=` read the existing value, as a cache does.
        this.#change(node.left, scope, /^[?|&]{2}=$/.test(node.operator));
        if (node.operator === "=") this.#counted(node.left, node.right, scope);
        return;
      case "UpdateExpression":
        this.#change(node.argument, scope, false);
        return;
      case "CallExpression":
        this.#call(node, scope);
        return;
      case "ExpressionStatement":
        this.#statement(node.expression, scope);
        return;
      default:
    }
  }

  #member(node: Member, scope: Scope): void {
    const { object, computed } = node;
    const isRead = computed && object.type === "Identifier" && !this.#targets.has(node);
    if (isRead && !scope.declares(object.name)) this.#readBack.add(object.name);
  }

  #call(node: Call, scope: Scope): void {
    const { callee } = node;
    const method = methodOf(callee);
    if (method === undefined) return;
    const { object } = callee as Member;
    const reads = (method === "get" || method === "has") && !this.#targets.has(callee);
    if (reads && object.type === "Identifier") this.#readBack.add(object.name);
    if (mutatingMethods.has(method)) this.#changeOf(object, scope, method);
    const [key, value] = node.arguments;
    if (method === "set" && value) this.#counted([object, key], value, scope);
  }

  #statement(expression: AnyNode, scope: Scope): void {
    const call = expression.type === "ChainExpression" ? expression.expression : expression;
    const method = call.type === "CallExpression" ? methodOf(call.callee) : undefined;
    if (method === undefined || !reorderingMethods.has(method)) return;
    const name = this.#changeOf(((call as Call).callee as Member).object, scope, method);
    if (name !== undefined) this.#prepared.add(name);
  }

  /**
   * Treats `a[k] = a[k] + 1` like `a[k] += 1`, so that the read does not make `a` count as a cache. With
   * `??` instead of `+`, it would be a cache.
   */
  #counted(entry: unknown, value: AnyNode, scope: Scope): void {
    if (value.type !== "BinaryExpression") return;
    const changed = written(entry);
    for (const part of operandsOf(value)) {
      const isCall = part.type === "CallExpression" && methodOf(part.callee) === "get";
      const read = isCall ? (part.callee as Member) : part;
      const own = written(isCall ? [(read as Member).object, part.arguments[0]] : part);
      const name = own === changed ? this.#change(read, scope, false) : undefined;
      if (name !== undefined) this.#prepared.add(name);
    }
  }

  /** Records an assignment, and returns the same as `#changeOf`. `keepsOld` marks a logical assignment. */
  #change(target: AnyNode, scope: Scope, keepsOld: boolean): string | undefined {
    if (target.type !== "MemberExpression") return undefined;
    const name = this.#changeOf(target.object, scope, undefined);
    if (name === undefined) return undefined;
    this.#targets.add(target);
    if (keepsOld) this.#readBack.add(name);
    return name;
  }

  /**
   * Records a mutation through a free variable. The member accesses on its path do not count as reads.
   *
   * @returns the variable's name, or undefined if it is local
   */
  #changeOf(changed: AnyNode, scope: Scope, method: string | undefined): string | undefined {
    const path: string[] = [];
    let at = changed;
    for (; at.type === "MemberExpression"; at = at.object) {
      this.#targets.add(at);
      const { property, computed } = at;
      path.unshift(!computed && property.type === "Identifier" ? property.name : "");
    }
    if (at.type !== "Identifier" || scope.declares(at.name)) return undefined;
    this.#changes.set(at.name, [...(this.#changes.get(at.name) ?? []), { path, method }]);
    return at.name;
  }
}

function methodOf(callee: AnyNode): string | undefined {
  if (callee.type !== "MemberExpression" || callee.computed) return undefined;
  return callee.property.type === "Identifier" ? callee.property.name : undefined;
}

/** Flattens an expression into its operands: `(a ?? 0) + b * c` has four. */
function operandsOf(node: AnyNode): AnyNode[] {
  const isInner = node.type === "BinaryExpression" || node.type === "LogicalExpression";
  return isInner ? [node.left, node.right].flatMap(operandsOf) : [node];
}

/** Serializes an expression without its position, for comparison. */
const written = (what: unknown): string =>
  JSON.stringify(what, (key, value) =>
    key === "start" || key === "end" || typeof value === "bigint" ? undefined : value,
  );
