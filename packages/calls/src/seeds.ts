// Gives tasks outside a map a seed.
import { seedOf } from "@acme/runtime/values";

/**
 * Derives a run seed and call number from the key of a task outside a map. Keys of `client.map` end in a
 * UUID and a number.
 */
export function seedSourceFromKey(key: string): {
  readonly runSeed: number;
  readonly index: number;
} {
  const [, keyPrefix = key, index = 0] = /^(.*-[\da-f]{12})-(\d+)$/s.exec(key) ?? [];
  let runSeed = 0;
  for (let at = 0; at < keyPrefix.length; at++) runSeed = seedOf(runSeed, keyPrefix.charCodeAt(at));
  return { runSeed, index: Number(index) };
}
