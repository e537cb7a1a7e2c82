// Combined checksums, against zlib's of the whole.
import { randomBytes } from "node:crypto";
import { crc32 } from "node:zlib";
import { expect, test } from "vitest";
import { crc32Combine } from "./crc32-combine.js";

test.each([0, 1, 7, 4096, 999_999, 1_000_000])("combines a block that is split at %i", (at) => {
  const bytes = randomBytes(1_000_000);
  const [first, second] = [bytes.subarray(0, at), bytes.subarray(at)];
  expect(crc32Combine(crc32(first), crc32(second), second.length)).toBe(crc32(bytes));
});

test("lengths beyond 32 bits add up", () => {
  const inSteps = crc32Combine(crc32Combine(123, 0, 2 ** 31 + 5), 0, 2 ** 31 + 2);
  expect(crc32Combine(123, 0, 2 ** 32 + 7)).toBe(inSteps);
  expect(inSteps).not.toBe(crc32Combine(123, 0, 7));
});
