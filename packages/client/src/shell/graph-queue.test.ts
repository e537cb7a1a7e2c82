// Which calls leave in which turn of the event loop, with the real core. No key is known beforehand.
import { setImmediate as nextTurn } from "node:timers/promises";
import { clientId } from "@acme/protocol";
import { expect, onTestFinished, test } from "vitest";
import type { CallBatch } from "../graph/call-batch.js";
import { batchOf, packed, template } from "../graph/fixtures/read-graph.js";
import { clientLimits } from "../limits.js";
import { FutureRecord } from "./future-record.js";
import { GraphQueue, StepLoop } from "./graph-queue.js";

const part = clientLimits.mapPartTasks;
const count = 2 * part + 7;

const mapOf = (name: string, length: number, more: Partial<CallBatch> = {}) =>
  batchOf(
    Array.from({ length }, (_, i) => [`${name}-${i}`, `${i}`] as const),
    more,
  );

function start() {
  /** Tasks in each graph update. */
  const sent: number[] = [];
  const posted: string[][] = [];
  const loop = new StepLoop({ client: clientId("client") }, ({ toScheduler }) => {
    for (const one of toScheduler) if (one.op === "update-graph") sent.push(one.graph!.keys.length);
  });
  onTestFinished(() => loop.stop());
  loop.now({ type: "connected", link: 1 });
  const queue = new GraphQueue(loop, {
    expectMore: () => {},
    adopt: (key) => new FutureRecord(key),
    isLive: () => false,
  });
  const add = (batch: CallBatch, keys = batch.keys) =>
    queue.add({
      batches: [batch],
      keys,
      onPosted: (all) => posted.push(all.map(({ key }) => key)),
    });
  return { queue, add, sent, posted };
}

test("a large map leaves a part in each turn, and is posted with the last", async () => {
  const { add, sent, posted } = start();
  const map = mapOf("f", count);
  add(map);
  await nextTurn();
  expect(sent).toEqual([part]);
  await nextTurn();
  expect([sent, posted]).toEqual([[part, part], []]);
  await nextTurn();
  expect([sent, posted]).toEqual([[part, part, 7], [map.keys]]);
});

test("calls that come meanwhile take the rest along, and the next map has its own records", async () => {
  const { add, sent, posted } = start();
  const [first, reader, second] = [mapOf("f", count), mapOf("g", 1), mapOf("h", part + 1)];
  add(first);
  await nextTurn();
  add(reader);
  await nextTurn();
  expect(sent).toEqual([part, part + 8]);
  add(second);
  for (const _ of [1, 2]) await nextTurn();
  expect(posted).toEqual([first.keys, reader.keys, second.keys]);
});

test("whoever closes the client has the rest sent at once", async () => {
  const { queue, add, sent, posted } = start();
  add(mapOf("f", count));
  await nextTurn();
  queue.flush();
  expect([sent, posted.length]).toEqual([[part, part + 7], 1]);
});

test("two maps of one turn are one graph, in which the scheduler can order them", async () => {
  const { add, sent } = start();
  add(mapOf("f", count));
  add(mapOf("g", count));
  await nextTurn();
  expect(sent).toEqual([2 * count]);
});

const withLast = (item: ReturnType<typeof packed>) => ({
  items: mapOf("f", count).items.with(-1, item),
});
const large = new Uint8Array(clientLimits.mapPartTemplateBytes);

test.each<[string, Partial<CallBatch>]>([
  ["a call needs another task", withLast(packed("", ["f-0"]))],
  ["all calls need another task", { template: template("f", ["data"]) }],
  ["a call has an array, which others may share", withLast(packed("", [], [large]))],
  [
    "what its calls share is large",
    { template: { ...template("f"), ...packed("f", [], [large]) } },
  ],
])("a map is one graph if %s", async (_, more) => {
  const { add, sent } = start();
  add(mapOf("f", count, more));
  await nextTurn();
  expect(sent).toEqual([count]);
});

test("futures that are in another order than their calls keep it", async () => {
  const { add, posted } = start();
  const graph = mapOf("f", count);
  add(graph, graph.keys.toReversed());
  await nextTurn();
  expect(posted).toEqual([graph.keys.toReversed()]);
});
