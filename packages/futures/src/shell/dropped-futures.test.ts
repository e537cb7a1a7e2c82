// What real garbage collections find in a client.
import { garbageCollector } from "@acme/comm/garbage-collector";
import { expect, it, vi } from "vitest";
import { withCopiedBuffers } from "../graph/references.js";
import { droppedFutures, scheduleGc } from "./dropped-futures.js";

it("distinguishes forced collections from V8's own, even if reported late", async () => {
  const reported: boolean[] = [];
  const drop = () => {
    for (let i = 0; i < 1_000; i++)
      droppedFutures.register({}, { held: { onDropped: (was) => reported.push(was) } });
  };
  scheduleGc(true);
  // The program computes between the collection and its report.
  setTimeout(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_100), 0);
  drop();
  await vi.waitFor(() => expect(reported).toEqual(Array(1_000).fill(true)), 10_000);
  await new Promise(setImmediate);
  reported.length = 0;
  drop();
  garbageCollector()();
  await vi.waitFor(() => expect(reported).toEqual(Array(1_000).fill(false)), 10_000);
});

it("does not keep the user's array alive after copying it", () => {
  const bytes = 2 ** 24;
  const copy = () =>
    withCopiedBuffers([{ frames: [Buffer.alloc(1), new Uint8Array(bytes)], refs: [] }]);
  const before = process.memoryUsage().arrayBuffers;
  const copies = Array.from({ length: 8 }, copy);
  // The second waits until the buffers that the first has found are free.
  for (const _ of [1, 2]) garbageCollector()();
  expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(1.5 * copies.length * bytes);
});
