// Restores fast property access on decoded objects, without changing their values. V8 stores objects with
// 20 or more fields from msgpackr as hash tables, which makes a loop over model parameters 20 times slower.
import { serializeLimits } from "../limits.js";

/** V8 turns an object that is filled key by key into a hash table at this many fields. */
const hashTableThreshold = 20;
/** The minimum encoded size of a field in msgpack. */
const minFieldBytes = 3;

type Fields = Record<string, unknown>;

/**
 * @param tree - freshly decoded data, with no outside references and no shared parts
 * @param bytes - its encoded size
 */
export function withFastLayout(tree: unknown, bytes: number): unknown {
  if (bytes < hashTableThreshold * minFieldBytes || bytes > serializeLimits.laidOutBytes)
    return tree;
  return visit(tree, { left: serializeLimits.laidOutItems });
}

function visit(node: unknown, budget: { left: number }): unknown {
  if (--budget.left < 0 || typeof node !== "object" || node === null) return node;
  if (Array.isArray(node)) {
    // Limit each array, so that a long list does not use up the budget for neighbouring objects.
    const end = Math.min(node.length, serializeLimits.laidOutFields);
    for (let at = 0; at < end && budget.left-- > 0; at++) {
      // A plain `node[at]` that sees many array kinds would make V8 box the elements of numeric arrays.
      const item: unknown = Reflect.get(node, at);
      if (typeof item === "object") node[at] = visit(item, budget);
    }
    return node;
  }
  if (Object.getPrototypeOf(node) !== Object.prototype) return node;
  const keys = Object.keys(node);
  if (keys.length > serializeLimits.laidOutFields) return node;
  for (const key of keys) (node as Fields)[key] = visit((node as Fields)[key], budget);
  return keys.length < hashTableThreshold ? node : { ...node };
}
