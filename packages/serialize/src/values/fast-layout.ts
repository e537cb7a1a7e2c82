// Gives objects that msgpackr has read the layout that they have in a program. As read, one of 20 fields or
// more is a hash table to V8, and a loop that reads a model's parameters from it takes 20 times as long.
// Decides about speed alone, never about meaning.
import { serializeLimits } from "../limits.js";

/** From so many fields on V8 makes a hash table of an object that is filled key by key. */
const hashedFields = 20;
/** Of a field in msgpack. */
const leastFieldBytes = 3;

type Fields = Record<string, unknown>;

/**
 * @param tree - as read: nobody else has it, and no part stands in it twice
 * @param bytes - of what it was read from
 */
export function withFastLayout(tree: unknown, bytes: number): unknown {
  if (bytes < hashedFields * leastFieldBytes || bytes > serializeLimits.laidOutBytes) return tree;
  return visit(tree, { left: serializeLimits.laidOutItems });
}

function visit(node: unknown, budget: { left: number }): unknown {
  if (--budget.left < 0 || typeof node !== "object" || node === null) return node;
  if (Array.isArray(node)) {
    // A long list would use up what is meant for the parameters beside it.
    const end = Math.min(node.length, serializeLimits.laidOutFields);
    for (let at = 0; at < end && budget.left-- > 0; at++) {
      // Where `node[at]` meets lists of all kinds, V8 turns each number of a list into an object.
      const item: unknown = Reflect.get(node, at);
      if (typeof item === "object") node[at] = visit(item, budget);
    }
    return node;
  }
  if (Object.getPrototypeOf(node) !== Object.prototype) return node;
  const keys = Object.keys(node);
  if (keys.length > serializeLimits.laidOutFields) return node;
  for (const key of keys) (node as Fields)[key] = visit((node as Fields)[key], budget);
  return keys.length < hashedFields ? node : { ...node };
}
