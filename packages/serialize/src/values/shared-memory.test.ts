// Shared memory arrives as a copy, which must not go unmentioned.
import { expect, it } from "vitest";
import { encodeItems, encodeTemplate } from "../calls/encode-call.js";
import { SavedValues } from "../calls/saved-values.js";

const over = (memory: ArrayBufferLike) => ({
  buffer: memory,
  "typed array": new Int32Array(memory, 4, 1),
  DataView: new DataView(memory),
  "nested Buffer": { parts: new Map([["a", Buffer.from(memory)]]) },
});

async function warningsOf(value: unknown): Promise<string[][]> {
  const saved = new SavedValues();
  const encoded = [
    await encodeTemplate({ fn: () => value, args: [] }),
    await encodeTemplate({ fn: () => 1, args: [value] }),
    ...(await encodeItems([[value, value], saved.take([value])], { saved })),
  ];
  return encoded.map(({ warnings }) => warnings.map(({ message }) => message.split(",")[0] ?? ""));
}

it.each(Object.entries(over(new SharedArrayBuffer(8))))(
  "warns of a shared %s",
  async (_, value) => {
    expect(await warningsOf(value)).toEqual([
      ["the captured variable 'value' holds a SharedArrayBuffer"],
      ...Array(3).fill(["an argument holds a SharedArrayBuffer"]),
    ]);
  },
);

it("does not warn of ordinary memory", async () => {
  expect(await warningsOf(over(new ArrayBuffer(8)))).toEqual([[], [], [], []]);
});
