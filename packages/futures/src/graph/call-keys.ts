// Generates the keys that name tasks on the cluster: random ones by default (`uniqueKeys`), and hashes of the call
// with `pure: true` (`contentKeys`). It begins with the argument checks of `Client.submit` and `Client.map`.

import { hash, randomUUID } from "node:crypto";
import { expectKind, type TaskKey, taskKey } from "@acme/protocol";
import { pluralize } from "@acme/runtime/text";
import { hashFrames } from "@acme/serialize";
import { ArgumentError } from "../errors.js";
import type { PackedTemplate, PackedValue } from "./task-batch.js";

export function assertFunction(method: string, fn: unknown): void {
  if (typeof fn === "function") return;
  throw new ArgumentError(`the first argument of ${method}() must be a function, not ${typeof fn}`);
}

/** Turns one list per parameter into one argument list per call. @throws ArgumentError */
export function zip(lists: readonly ArrayLike<unknown>[]): unknown[][] {
  expectKind(
    ["what map() is to be called with", lists],
    "list",
    "map(f, [[1, 2, 3]]), a list per argument",
  );
  const invalidIndex = lists.findIndex(
    (list) => typeof list?.length !== "number" || typeof list === "string",
  );
  if (invalidIndex >= 0) {
    throw new ArgumentError(
      `list ${invalidIndex} of map() is not an array: give one list per argument, as in map(f, [[1, 2, 3]])`,
    );
  }
  const lengths = new Set(lists.map((list) => list.length));
  if (lengths.size > 1) {
    throw new ArgumentError(
      `the lists of map() have different lengths (${[...lengths].join(", ")}): ` +
        "make them equal, or pass what all calls share as `args`; " +
        "new ParallelMap(f, grid(...lists)) makes a call for every combination",
    );
  }
  const length = lists[0]?.length ?? 0;
  const callArgs: unknown[][] = [];
  for (let i = 0; i < length; i++) callArgs.push(lists.map((list) => list[i]));
  return callArgs;
}

/** Returns the keys of a map's calls, or null if they are hashes that `contentKeys` computes after packing. */
export function mapKeys(
  fn: { readonly name: string },
  count: number,
  {
    key,
    pure = false,
  }: { readonly key?: string | readonly string[] | undefined; readonly pure?: boolean | undefined },
): readonly TaskKey[] | null {
  if (typeof key === "string") return uniqueKeys(key, count);
  if (key !== undefined) {
    if (key.length === count) return key.map(taskKey);
    throw new ArgumentError(
      `map() got ${pluralize(key.length, "key")} for ${pluralize(count, "call")}`,
    );
  }
  return pure ? null : uniqueKeys(functionName(fn), count);
}

const hashLength = 32;
const scratchBytes = 4096;

/** The key prefix for anonymous functions. */
const anonymousPrefix = "anonymous";

/** Returns a key `<name>-<hash>` for each call, by hashing the serialized function and arguments. */
export function contentKeys(
  template: PackedTemplate,
  packedArgs: readonly PackedValue[],
): TaskKey[] {
  const seed = Buffer.from(template.id, "latin1");
  const scratch = Buffer.alloc(scratchBytes);
  scratch.set(seed, 0);
  return packedArgs.map(({ frames }) => {
    const document = frames[0] as Uint8Array;
    const end = seed.length + document.byteLength;
    let digest: string;
    if (frames.length === 1 && end <= scratchBytes) {
      // A fast path for large maps: one-shot hashing takes less than half the time of incremental hashing.
      scratch.set(document, seed.length);
      digest = hash("sha256", scratch.subarray(0, end), "hex");
    } else {
      digest = hashFrames(frames, seed);
    }
    return taskKey(`${template.name || anonymousPrefix}-${digest.slice(0, hashLength)}`);
  });
}

/** A key that no other call has. */
export const uniqueKey = (name: string): TaskKey => taskKey(`${name}-${randomUUID()}`);

/** Returns `count` numbered keys with a unique prefix. */
export function uniqueKeys(name: string, count: number): TaskKey[] {
  // `join` returns a flat string. With `+`, V8 would traverse the pieces again for each key.
  const prefix = [name, randomUUID(), ""].join("-");
  const keys: TaskKey[] = [];
  for (let i = 0; i < count; i++) keys.push(taskKey(prefix + i));
  return keys;
}

/** Returns a function that makes a graph's keys unique to one computation. */
export function uniqueKeyMapper(): (key: TaskKey) => TaskKey {
  const computationId = randomUUID();
  return (key) => taskKey(`${key}-${computationId}`);
}

/** The function name shown in keys and on the dashboard. */
export const functionName = (fn: { readonly name: string }): string => fn.name || anonymousPrefix;
