// A function on a worker has only copies of what it captures, so `results.push(x)` never reaches the user's
// program. To warn about that, `ContentChanges` finds where a function mutates captured arrays, Maps, Sets and
// objects. The analysis is purely syntactic, so the caller must check the values' actual types.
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

/** Collects the mutations in a function. Pass its nodes to `visit`, parents before children. */
export class ContentChanges {
  readonly #changes = new Map<string, ContentChange[]>();
  /** Variables that are also read back. These are caches, which work just as well on a worker. */
  readonly #readBack = new Set<string>();
  /** Variables that are accumulated into or sorted, possibly for later use in the same function. */
  readonly #accumulatedOrSorted = new Set<string>();
  /** The member expressions that are part of a mutation, and so do not count as reads. */
  readonly #targets = new Set<AnyNode>();

  /**
   * Returns the mutations whose effect would be lost on a worker, by variable. Caches are excluded.
   *
   * @param uses - all occurrences of each free variable
   */
  lostChanges(uses: ReadonlyMap<string, readonly unknown[]>): ReadonlyMap<string, ContentChange[]> {
    const isLost = ([name, changes]: [string, ContentChange[]]) => {
      const isUsed = (uses.get(name)?.length ?? 0) > changes.length;
      return !this.#readBack.has(name) && !(isUsed && this.#accumulatedOrSorted.has(name));
    };
    return new Map([...this.#changes].filter(isLost));
  }

  visit(node: AnyNode, scope: Scope): void {
    switch (node.type) {
      case "MemberExpression":
        this.#visitMember(node, scope);
        return;
      case "AssignmentExpression":
        // Logical assignments such as `??=` read the existing value, as a cache does.
        this.#recordAssignment(node.left, scope, /^[?|&]{2}=$/.test(node.operator));
        if (node.operator === "=") this.#recordAccumulation(node.left, node.right, scope);
        return;
      case "UpdateExpression":
        this.#recordAssignment(node.argument, scope, false);
        return;
      case "CallExpression":
        this.#visitCall(node, scope);
        return;
      case "ExpressionStatement":
        this.#visitStatement(node.expression, scope);
        return;
      default:
    }
  }

  #visitMember(node: Member, scope: Scope): void {
    const { object, computed } = node;
    const isRead = computed && object.type === "Identifier" && !this.#targets.has(node);
    if (isRead && !scope.declares(object.name)) this.#readBack.add(object.name);
  }

  #visitCall(node: Call, scope: Scope): void {
    const { callee } = node;
    const method = calledMethodName(callee);
    if (method === undefined) return;
    const { object } = callee as Member;
    const isLookup = (method === "get" || method === "has") && !this.#targets.has(callee);
    if (isLookup && object.type === "Identifier") this.#readBack.add(object.name);
    if (mutatingMethods.has(method)) this.#recordMutation(object, scope, method);
    const [key, value] = node.arguments;
    if (method === "set" && value) this.#recordAccumulation([object, key], value, scope);
  }

  #visitStatement(expression: AnyNode, scope: Scope): void {
    const call = expression.type === "ChainExpression" ? expression.expression : expression;
    const method = call.type === "CallExpression" ? calledMethodName(call.callee) : undefined;
    if (method === undefined || !reorderingMethods.has(method)) return;
    const name = this.#recordMutation(((call as Call).callee as Member).object, scope, method);
    if (name !== undefined) this.#accumulatedOrSorted.add(name);
  }

  /**
   * Treats `a[k] = a[k] + 1` like `a[k] += 1`, so that the read does not make `a` count as a cache. With
   * `??` instead of `+`, it would be a cache.
   */
  #recordAccumulation(entry: unknown, value: AnyNode, scope: Scope): void {
    if (value.type !== "BinaryExpression") return;
    const targetKey = expressionKey(entry);
    for (const part of flattenOperands(value)) {
      const isCall = part.type === "CallExpression" && calledMethodName(part.callee) === "get";
      const read = isCall ? (part.callee as Member) : part;
      const operandKey = expressionKey(
        isCall ? [(read as Member).object, part.arguments[0]] : part,
      );
      const name =
        operandKey === targetKey ? this.#recordAssignment(read, scope, false) : undefined;
      if (name !== undefined) this.#accumulatedOrSorted.add(name);
    }
  }

  /** Records an assignment, and returns the same as `#recordMutation`. `isLogical` marks a logical assignment. */
  #recordAssignment(target: AnyNode, scope: Scope, isLogical: boolean): string | undefined {
    if (target.type !== "MemberExpression") return undefined;
    const name = this.#recordMutation(target.object, scope, undefined);
    if (name === undefined) return undefined;
    this.#targets.add(target);
    if (isLogical) this.#readBack.add(name);
    return name;
  }

  /**
   * Records a mutation through a free variable. The member accesses on its path do not count as reads.
   *
   * @returns the variable's name, or undefined if it is local
   */
  #recordMutation(target: AnyNode, scope: Scope, method: string | undefined): string | undefined {
    const path: string[] = [];
    let current = target;
    for (; current.type === "MemberExpression"; current = current.object) {
      this.#targets.add(current);
      const { property, computed } = current;
      path.unshift(!computed && property.type === "Identifier" ? property.name : "");
    }
    if (current.type !== "Identifier" || scope.declares(current.name)) return undefined;
    this.#changes.set(current.name, [...(this.#changes.get(current.name) ?? []), { path, method }]);
    return current.name;
  }
}

function calledMethodName(callee: AnyNode): string | undefined {
  if (callee.type !== "MemberExpression" || callee.computed) return undefined;
  return callee.property.type === "Identifier" ? callee.property.name : undefined;
}

/** Flattens an expression into its operands: `(a ?? 0) + b * c` has four. */
function flattenOperands(node: AnyNode): AnyNode[] {
  const isInner = node.type === "BinaryExpression" || node.type === "LogicalExpression";
  return isInner ? [node.left, node.right].flatMap(flattenOperands) : [node];
}

/** Serializes an expression without its position, for comparison. */
const expressionKey = (expression: unknown): string =>
  JSON.stringify(expression, (key, value) =>
    key === "start" || key === "end" || typeof value === "bigint" ? undefined : value,
  );
