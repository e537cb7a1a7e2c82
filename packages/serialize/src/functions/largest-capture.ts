// Estimates which captured variable contributes most to a function's size, so that a message can name it.
import { types } from "node:util";
import { functionName } from "../inspect/inspector.js";
import { serializeLimits } from "../limits.js";
import type { WrittenFunction } from "./write-functions.js";

interface LargestCapture {
  /** The description of the function that captured the variable. */
  readonly description: WrittenFunction["description"];
  /** The variable's label, such as `'table'` or `'table' of function 'lookUp'`. */
  readonly text: string;
}

/**
 * @param functions - the task function, followed by the functions that it captures
 * @returns undefined if no variable accounts for a large share of `bytes`, as with bound arguments
 */
export function largestCapture(
  functions: readonly WrittenFunction[],
  bytes: number,
): LargestCapture | undefined {
  const seen = new Set<unknown>();
  let largest: LargestCapture | undefined;
  let maxBytes = bytes * serializeLimits.captureNamedShare;
  for (const [at, { target, description }] of functions.entries()) {
    if (description.kind !== "source") continue;
    for (const { name, label, value } of description.captures.values) {
      const captureBytes = estimatedBytes(value, seen);
      if (captureBytes <= maxBytes) continue;
      maxBytes = captureBytes;
      const owner = at === 0 ? "" : ` of function '${functionName(target) || "anonymous"}'`;
      largest = { description, text: `'${label ?? name}'${owner}` };
    }
  }
  return largest;
}

/**
 * Estimates a value's size without running getters. Skips objects in `seen`, and functions, which count
 * separately.
 */
function estimatedBytes(root: unknown, seen: Set<unknown>): number {
  let bytes = 0;
  const stack = [root];
  while (stack.length > 0) {
    const value = stack.pop();
    bytes += typeof value === "string" ? value.length : 8;
    if (typeof value !== "object" || value === null || seen.has(value)) continue;
    seen.add(value);
    if (ArrayBuffer.isView(value) || types.isAnyArrayBuffer(value)) bytes += value.byteLength;
    else if (Array.isArray(value) || types.isMap(value) || types.isSet(value)) {
      for (const item of value) stack.push(item);
    } else {
      for (const key of Object.keys(value)) {
        stack.push(key, Object.getOwnPropertyDescriptor(value, key)?.value);
      }
    }
  }
  return bytes;
}
