// Lists what a piece of code reads, writes and calls, using only syntax. The search for a program's set-up
// (find-set-up.ts) is built on this. `usesIn` is the entry point: for `a.b.push(x)`, it returns a call with the
// root `a` and the path `b`, `push`, and a read of `x`. The predicates at the end classify a single use.
import { type AnyNode, childrenOf, isFunction } from "../inspect/syntax.js";

/** A variable, or `this`, and the properties that follow it. */
export interface Chain {
  readonly root: string;
  readonly path: readonly string[];
  /** What follows the path, if the expression goes on: a computed key or a call. */
  readonly cut?: "key" | "call" | undefined;
}

export interface Use extends Chain {
  readonly kind: "read" | "write" | "call";
  /** The assignment or call, or the expression that is read. */
  readonly node: AnyNode;
  /** The nodes around it within the code, outermost first. */
  readonly ancestors: readonly AnyNode[];
}

/** Returns an expression as a chain, or undefined if it does not start at a variable or `this`. */
export function chainOf(node: AnyNode | null | undefined): Chain | undefined {
  switch (node?.type) {
    case "Identifier":
      return { root: node.name, path: [] };
    case "ThisExpression":
      return { root: "this", path: [] };
    case "ChainExpression":
      return chainOf(node.expression);
    case "SequenceExpression":
      return chainOf(node.expressions.at(-1));
    case "CallExpression": {
      const chain = chainOf(node.callee);
      return chain && { ...chain, cut: chain.cut ?? "call" };
    }
    case "MemberExpression": {
      const chain = chainOf(node.object);
      if (chain === undefined || chain.cut) return chain;
      const key = keyOf(node);
      return key === undefined
        ? { ...chain, cut: "key" }
        : { ...chain, path: [...chain.path, key] };
    }
    default:
      return undefined;
  }
}

/** The key of a member expression, if the code spells it out. */
export function keyOf(node: AnyNode): string | undefined {
  if (node.type !== "MemberExpression") return undefined;
  const { property, computed } = node;
  if (property.type === "Literal") return String(property.value);
  return !computed && property.type === "Identifier" ? property.name : undefined;
}

export const argumentsOf = (node: AnyNode): readonly AnyNode[] =>
  node.type === "CallExpression" ? node.arguments : [];

/** Built-in functions that change their first argument. */
const writers = /^(?:Object|Reflect)\.(?:assign|set|de(?:fine|lete)Propert\w+|setPrototypeOf)$/;
const atomicWriters = /^Atomics\.(?:add|and|or|xor|sub|store|\w*[eE]xchange)$/;

/** Methods by which arrays, Maps and Sets change themselves. */
export const mutators =
  /^(?:add|clear|copyWithin|delete|fill|pop|push|reverse|set|shift|sort|splice|unshift)$/;

/** Returns the uses in a node, including those in its functions. */
export function usesIn(root: AnyNode): Use[] {
  const uses: Use[] = [];
  const written = new Set<AnyNode>();
  const write = (target: AnyNode, use: Pick<Use, "node" | "ancestors" | "cut">) => {
    const chain = chainOf(target);
    written.add(target);
    if (chain) uses.push({ ...chain, ...use, cut: chain.cut ?? use.cut, kind: "write" });
    else if (/Pattern$|^RestElement$|^Property$/.test(target.type))
      for (const part of patternParts(target)) write(part, use);
  };
  const visit = (node: AnyNode, ancestors: readonly AnyNode[]) => {
    const chain = chainOf(node);
    const at = { node, ancestors };
    if (node.type === "AssignmentExpression") write(node.left, at);
    else if (node.type === "UpdateExpression") write(node.argument, at);
    else if (node.type === "UnaryExpression" && node.operator === "delete")
      write(node.argument, at);
    else if (node.type === "CallExpression") {
      const callee = chainOf(node.callee);
      const name = [callee?.root, ...(callee?.path ?? [])].join(".");
      const [first] = node.arguments;
      if (first && (writers.test(name) || atomicWriters.test(name)))
        write(first, { ...at, cut: "key" });
      else if (callee) uses.push({ ...callee, ...at, kind: "call" });
    } else if (chain && !written.has(node) && isWholeRead(node, ancestors.at(-1)))
      uses.push({ ...chain, ...at, kind: "read" });
    const inner = [...ancestors, node];
    for (const child of childrenOf(node)) visit(child, inner);
  };
  visit(root, []);
  return uses;
}

function patternParts(node: AnyNode): readonly AnyNode[] {
  if (node.type === "Property") return [node.value];
  return node.type === "AssignmentPattern" ? [node.left] : childrenOf(node);
}

/** False for a part of a longer chain, and for a name that is no variable. */
function isWholeRead(node: AnyNode, parent: AnyNode | undefined): boolean {
  if (node.type === "SequenceExpression" || node.type === "ChainExpression") return false;
  switch (parent?.type) {
    case "MemberExpression":
      return parent.computed && parent.property === node;
    case "CallExpression":
      return parent.callee !== node;
    case "Property":
    case "PropertyDefinition":
    case "MethodDefinition":
      return parent.computed || parent.value === node;
    case "VariableDeclarator":
      return parent.id !== node;
    default:
      return true;
  }
}

/** Whether the value of a call or assignment is thrown away, so that it is there for its effect. */
export function isDiscarded({ node, ancestors }: Use): boolean {
  let child = node;
  for (const parent of ancestors.toReversed()) {
    if (parent.type === "ExpressionStatement") return true;
    if (parent.type === "ForStatement") return parent.test !== child;
    if (parent.type === "ArrowFunctionExpression") return parent.body === child;
    const passesOn =
      /^(?:Await|Chain|Sequence)Expression$/.test(parent.type) ||
      (parent.type === "UnaryExpression" && parent.operator === "void") ||
      (parent.type === "LogicalExpression" && parent.right === child) ||
      (parent.type === "ConditionalExpression" && parent.test !== child);
    if (!passesOn) return false;
    child = parent;
  }
  return false;
}

/** Whether a use is an assignment whose value is not read, such as the statement `count++`. */
export const onlyWrites = (use: Use): boolean =>
  use.kind === "write" &&
  !use.cut &&
  isDiscarded(use) &&
  use.ancestors.at(-1)?.type !== "ArrowFunctionExpression";

/**
 * Whether a use runs when its surrounding code does. That is assumed inside a function that is invoked at once or
 * passed to `forEach`, `map`, `each` or `then`, but not in others. The outermost `from` ancestors are ignored.
 */
export function runsAtOnce({ ancestors }: Use, from = 0): boolean {
  return ancestors.every((node, at) => {
    const parent = ancestors[at - 1];
    if (at < from || !isFunction(node)) return true;
    if (parent?.type !== "CallExpression") return false;
    return parent.callee === node || /^(?:forEach|map|each|then)$/.test(keyOf(parent.callee) ?? "");
  });
}
