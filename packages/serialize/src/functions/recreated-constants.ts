// Identifies constants that cannot be copied, and that the receiver recreates from their initialisers:
// functions created by Node itself, and library instances, which may hold tens of thousands of functions.
import { builtinReference } from "../inspect/builtins.js";
import {
  isPlatformCode,
  type ReachedFunction,
  unsendableError,
} from "../inspect/located-function.js";
import { type AnyNode, childrenOf, type Declaration } from "../inspect/syntax.js";
import { serializeLimits } from "../limits.js";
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

/** Throws if the program may have modified a library instance, because recreating it would lose the changes. */
export function assertUnmodified(
  name: string,
  { start, end }: AnyNode,
  reached: ReachedFunction,
): void {
  const { around, script } = reached.located;
  if (around[0] !== undefined && !mayBeMutated(around[0], name)) return;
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

const mutationCache = new WeakMap<AnyNode, Map<string, boolean>>();

/**
 * Whether the program may have mutated a constant: by a call whose result is unused, such as
 * `math.import(...)`, by an assignment, or by passing it to a function.
 */
function mayBeMutated(program: AnyNode, name: string): boolean {
  const resultsByName = mutationCache.get(program) ?? new Map<string, boolean>();
  const result = resultsByName.get(name) ?? containsMutation(program, name, []);
  mutationCache.set(program, resultsByName.set(name, result));
  return result;
}

function containsMutation(node: AnyNode, name: string, ancestors: readonly AnyNode[]): boolean {
  if (node.type === "Identifier" && node.name === name) return isMutatingUse(node, ancestors);
  const inner = [...ancestors, node];
  return childrenOf(node).some((child) => containsMutation(child, name, inner));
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
