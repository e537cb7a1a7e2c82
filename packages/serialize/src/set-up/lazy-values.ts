// Recognizes lazy initialization, as in `model ??= load(name)`, from syntax alone. The arguments of the first call
// decide such a value, so workers may need to repeat that call (see find-set-up.ts).
import { type AnyNode, findBinding, isFunction } from "../inspect/syntax.js";
import { chainOf, type Use, usesIn } from "./uses.js";

/** Whether a use in a function assigns a variable or field that is still empty, as in `model ??= load(name)`. */
export function isLazyWrite(use: Use, uses: readonly Use[]): boolean {
  const { node } = use;
  if (use.kind !== "write" || node.type !== "AssignmentExpression") return false;
  const { left, operator } = node;
  const isPrivate = left.type === "MemberExpression" && left.property.type === "PrivateIdentifier";
  // A computed key makes it a cache.
  if (use.cut && !isPrivate) return false;
  const isTarget = ({ root, path }: Use) => root === use.root && path.join() === use.path.join();
  return /^[?|]{2}=$/.test(operator) || uses.some((one) => isTarget(one) && testsForEmpty(one));
}

function testsForEmpty({ kind, node, ancestors }: Use): boolean {
  const parent = ancestors.at(-1);
  if (kind !== "read" || parent === undefined) return false;
  if (parent.type === "UnaryExpression") return /^(?:!|typeof)$/.test(parent.operator);
  if (parent.type === "LogicalExpression") return parent.left === node;
  if (parent.type !== "BinaryExpression") return "test" in parent && parent.test === node;
  return [parent.left, parent.right].some(
    (side) =>
      chainOf(side)?.root === "undefined" || (side.type === "Literal" && side.raw === "null"),
  );
}

/** Whether what an assignment or call is given comes from the parameters of its function. */
export function takesParameter({ node, ancestors }: Use): boolean {
  const [fn] = ancestors;
  const seen = new Set<AnyNode>();
  const isDerived = (part: AnyNode): boolean =>
    usesIn(part).some(({ root }) => {
      const declared = findBinding(ancestors, root)?.node;
      if (declared === undefined || seen.has(declared)) return false;
      seen.add(declared);
      if (declared.type === "VariableDeclarator")
        return !!declared.init && isDerived(declared.init);
      return !!fn && isFunction(fn) && declared.start < fn.body.start;
    });
  if (node.type === "AssignmentExpression") return isDerived(node.right);
  return node.type === "CallExpression" && node.arguments.some(isDerived);
}
