// Identifies constants that cannot be copied, and that the receiver recreates from their initialisers:
// functions created by Node itself, and library instances, which may hold tens of thousands of functions.
//
// `recreationInitializer` makes that decision. `setUpStatements` finds the statements that must run after the
// initialiser. Counting functions is slow, so new library instances are detected only inside
// `withLibraryDetection`.
import { builtinReference } from "../inspect/builtins.js";
import {
  isPlatformCode,
  type ReachedFunction,
  unsendableError,
} from "../inspect/located-function.js";
import {
  type AnyNode,
  assignmentTarget,
  childrenOf,
  type Declaration,
  findBinding,
} from "../inspect/syntax.js";
import { serializeLimits } from "../limits.js";
import { chainOf, usesIn } from "../set-up/uses.js";
import { importedName, perWorkerFactory } from "./function-options.js";

/** Values that were found to hold too many functions. */
const oversizedValues = new WeakSet<object>();
let activeSearchCount = 0;

/** Runs `work` with detection of large libraries enabled. Used to retry after too many functions were captured. */
export async function withLibraryDetection<T>(work: () => Promise<T>): Promise<T> {
  activeSearchCount += 1;
  try {
    return await work();
  } finally {
    activeSearchCount -= 1;
  }
}

/** Returns a constant's initialiser if the constant must be recreated. */
export function recreationInitializer(
  value: unknown,
  binding: Declaration | undefined,
): AnyNode | undefined {
  if (binding?.node.type !== "VariableDeclarator") return undefined;
  const { id, init } = binding.node;
  const isCall = init?.type === "CallExpression" || init?.type === "NewExpression";
  if (id.type !== "Identifier" || !isCall) return undefined;
  return isCreatedByNode(value) || isTooLarge(value) ? init : undefined;
}

/** Whether Node itself created the function, as `promisify` does. */
function isCreatedByNode(value: unknown): boolean {
  if (typeof value !== "function" || builtinReference(value) !== undefined) return false;
  if (importedName(value) !== undefined || perWorkerFactory(value) !== undefined) return false;
  return isPlatformCode(value);
}

/** Whether a value holds too many functions to copy. */
export function isTooLarge(value: unknown): boolean {
  if (!canHoldFunctions(value)) return false;
  if (activeSearchCount > 0 && !oversizedValues.has(value) && hasTooManyFunctions(value))
    oversizedValues.add(value);
  return oversizedValues.has(value);
}

const canHoldFunctions = (value: unknown): value is object =>
  (typeof value === "object" && value !== null && !ArrayBuffer.isView(value)) ||
  typeof value === "function";

function hasTooManyFunctions(root: object): boolean {
  const seen = new Set<object>([root]);
  let functionCount = 0;
  // The iteration also visits entries added during the loop.
  for (const holder of seen) {
    if (typeof holder === "function") functionCount += 1;
    if (functionCount > serializeLimits.capturedFunctions) return true;
    for (const key of Object.keys(holder)) {
      try {
        const value: unknown = Reflect.get(holder, key);
        if (canHoldFunctions(value)) seen.add(value);
      } catch {
        // Ignore getters that throw.
      }
    }
  }
  return false;
}

/** @throws if the program later assigns a property of the constant, or a variable that its initialiser reads */
export function assertUnchanged(
  name: string,
  initialiser: AnyNode,
  reached: ReachedFunction,
): void {
  const { around, script } = reached.located;
  const block = around.findLast(
    ({ start, end }) => start <= initialiser.start && initialiser.end <= end,
  );
  if (block === undefined) return;
  const uses = usesIn(block);
  const isInside = ({ start, end }: AnyNode) =>
    initialiser.start <= start && end <= initialiser.end;
  const inputs = new Set(uses.flatMap(({ node, root }) => (isInside(node) ? root : [])));
  const change = uses.find(
    ({ kind, node, root, path, ancestors }) =>
      kind === "write" &&
      node.start > initialiser.end &&
      (path.length === 0 ? inputs.has(root) : root === name) &&
      // An inner variable may have the same name.
      findBinding(ancestors.slice(1), root) === undefined,
  );
  if (change === undefined) return;
  const textOf = ({ start, end }: AnyNode) => script.source.slice(start, end).replace(/\s+/g, " ");
  throw unsendableError(
    reached,
    "SET_UP_LEFT_BEHIND",
    `it uses '${name}', which workers make again by ${textOf(initialiser)}, but the program ` +
      `assigns ${textOf(assignmentTarget(change.node) ?? change.node)} afterwards`,
    "make and change it in a module of its own and import it, or do so inside of the function",
  );
}

/**
 * Returns the statements that set up a library instance before the function, such as `math.import(...)`.
 *
 * @throws if the program may have modified it elsewhere, because recreating it would lose those changes
 */
export function setUpStatements(
  name: string,
  { start, end }: AnyNode,
  reached: ReachedFunction,
): AnyNode[] {
  const { around, script } = reached.located;
  const block = around.findLast((node) => node.start <= start && end <= node.end);
  const statements = (block ? childrenOf(block) : []).filter(
    (node) =>
      node.type === "ExpressionStatement" &&
      node.expression.type === "CallExpression" &&
      chainOf(node.expression)?.root === name &&
      node.start > end &&
      node.end <= reached.located.start,
  );
  if (around[0] !== undefined && !containsMutation(around[0], name, [], statements))
    return statements;
  const sourceText = script.source.slice(start, end).replace(/\s+/g, " ");
  throw unsendableError(
    reached,
    "CAPTURE_SIZE",
    `it uses '${name}', which holds more than ${serializeLimits.capturedFunctions} functions, and ` +
      "which the program may have changed since it was made",
    `make it once per worker, with all its changes: const ${name} = perWorker(() => ${sourceText}), ` +
      `and write ${name}() for it in the function`,
  );
}

/**
 * Whether the program may have mutated a constant: by a call whose result is unused, by an assignment, or by
 * passing it to a function.
 */
function containsMutation(
  node: AnyNode,
  name: string,
  ancestors: readonly AnyNode[],
  skipped: readonly AnyNode[],
): boolean {
  if (skipped.includes(node)) return false;
  if (node.type === "Identifier" && node.name === name) return isMutatingUse(node, ancestors);
  const inner = [...ancestors, node];
  return childrenOf(node).some((child) => containsMutation(child, name, inner, skipped));
}

function isMutatingUse(identifier: AnyNode, ancestors: readonly AnyNode[]): boolean {
  let current = identifier;
  for (let index = ancestors.length - 1; index >= 0; index--) {
    const parent = ancestors[index] as AnyNode;
    switch (parent.type) {
      case "MemberExpression":
        if (parent.object !== current) return current === identifier && parent.computed;
        break;
      case "CallExpression":
        if (parent.callee !== current) return current === identifier;
        break;
      case "ChainExpression":
      case "AwaitExpression":
        break;
      case "ExpressionStatement":
        return current !== identifier;
      case "VariableDeclarator":
        return current === identifier && parent.init === current && parent.id.type === "Identifier";
      case "Property":
      case "PropertyDefinition":
      case "MethodDefinition":
        return current === identifier && parent.value === current;
      case "ExportSpecifier":
        return false;
      case "UnaryExpression":
        return parent.operator === "delete";
      case "AssignmentExpression":
        return parent.left === current || current === identifier;
      case "UpdateExpression":
        return true;
      default:
        return current === identifier;
    }
    current = parent;
  }
  return false;
}
