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
const tooLarge = new WeakSet<object>();
let searches = 0;

/** Runs `work` with detection of large libraries enabled. Used to retry after too many functions were captured. */
export async function findingLarge<T>(work: () => Promise<T>): Promise<T> {
  searches += 1;
  try {
    return await work();
  } finally {
    searches -= 1;
  }
}

/** Returns a constant's initialiser if the constant must be recreated. */
export function recreatedFrom(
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
  if (!isHolder(value)) return false;
  if (searches > 0 && !tooLarge.has(value) && hasTooManyObjects(value)) tooLarge.add(value);
  return tooLarge.has(value);
}

const isHolder = (value: unknown): value is object =>
  (typeof value === "object" && value !== null && !ArrayBuffer.isView(value)) ||
  typeof value === "function";

function hasTooManyObjects(root: object): boolean {
  const seen = new Set<object>([root]);
  let functions = 0;
  // The iteration also visits entries added during the loop.
  for (const holder of seen) {
    if (typeof holder === "function") functions += 1;
    if (functions > serializeLimits.capturedFunctions) return true;
    for (const key of Object.keys(holder)) {
      try {
        const value: unknown = Reflect.get(holder, key);
        if (isHolder(value)) seen.add(value);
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
  if (around[0] !== undefined && !isChanged(around[0], name)) return;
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

const changed = new WeakMap<AnyNode, Map<string, boolean>>();

/**
 * Whether the program may have mutated a constant: by a call whose result is unused, such as
 * `math.import(...)`, by an assignment, or by passing it to a function.
 */
function isChanged(program: AnyNode, name: string): boolean {
  const known = changed.get(program) ?? new Map<string, boolean>();
  const answer = known.get(name) ?? changes(program, name, []);
  changed.set(program, known.set(name, answer));
  return answer;
}

function changes(node: AnyNode, name: string, ancestors: readonly AnyNode[]): boolean {
  if (node.type === "Identifier" && node.name === name) return changesAt(node, ancestors);
  const inner = [...ancestors, node];
  return childrenOf(node).some((child) => changes(child, name, inner));
}

function changesAt(identifier: AnyNode, ancestors: readonly AnyNode[]): boolean {
  let at = identifier;
  for (let index = ancestors.length - 1; index >= 0; index--) {
    const parent = ancestors[index] as AnyNode;
    switch (parent.type) {
      case "MemberExpression":
        if (parent.object !== at) return at === identifier && parent.computed;
        break;
      case "CallExpression":
        if (parent.callee !== at) return at === identifier;
        break;
      case "ChainExpression":
      case "AwaitExpression":
        break;
      case "ExpressionStatement":
        return at !== identifier;
      case "VariableDeclarator":
        return at === identifier && parent.init === at && parent.id.type === "Identifier";
      case "Property":
      case "PropertyDefinition":
      case "MethodDefinition":
        return at === identifier && parent.value === at;
      case "ExportSpecifier":
        return false;
      case "UnaryExpression":
        return parent.operator === "delete";
      case "AssignmentExpression":
        return parent.left === at || at === identifier;
      case "UpdateExpression":
        return true;
      default:
        return at === identifier;
    }
    at = parent;
  }
  return false;
}
