// Queues as Dask's clients use them: order, capacity, batches, waiting, and what keeps a key alive.
import { expect, it } from "vitest";
import { ExtensionWorld } from "../../../fixtures/extension-world.js";

function world(maxsize = 0): ExtensionWorld {
  const made = new ExtensionWorld();
  made.worker();
  made.client("c1");
  made.client("c2");
  made.ask({ op: "queue_create", name: "q", maxsize });
  return made;
}

const put = (data: unknown) => ({ op: "queue_put" as const, name: "q", data });
const get = { op: "queue_get" as const, name: "q" };
const size = { op: "queue_qsize" as const, name: "q" };
const data = (value: unknown) => ({ type: "msgpack", value });

it("delivers items in order, to waiting clients in order", () => {
  const w = world();
  const [first, second] = [w.ask(get), w.ask(get)];
  w.ask(put(1));
  w.ask(put(2));
  w.ask(put(3));
  expect([w.reply(first), w.reply(second), w.answer(size)]).toEqual([data(1), data(2), 1]);
  expect(w.answer(get)).toEqual(data(3));
});

it("blocks puts while the queue is full", () => {
  const w = world(1);
  expect(w.answer(put("a"))).toBeNull();
  const [waiting, hasty] = [w.ask(put("b")), w.ask({ ...put("c"), timeout: 0.1 })];
  expect(w.answer({ ...put("d"), timeout: 0 })).toContain("TimeoutError");
  w.pass(100);
  expect(w.reply(hasty)).toContain("TimeoutError");
  expect([w.reply(waiting), w.answer(get), w.reply(waiting)]).toEqual([undefined, data("a"), null]);
  expect([w.answer(get), w.answer(size)]).toEqual([data("b"), 0]);
});

it("returns a batch of all items, or waits for the requested number", () => {
  const w = world();
  expect(w.answer({ ...get, batch: true })).toEqual([]);
  w.ask(put(1));
  w.ask(put(2));
  expect(w.answer({ ...get, batch: false })).toEqual(data(1));
  const three = w.ask({ ...get, batch: 3 });
  w.ask(put(3));
  expect([w.reply(three), w.answer(size)]).toEqual([undefined, 0]);
  w.ask(put(4));
  expect(w.reply(three)).toEqual([data(2), data(3), data(4)]);
  expect(w.answer({ ...get, batch: 2, timeout: 1 })).toContain("NotImplementedError");
  w.ask(put(5));
  expect(w.answer({ ...get, batch: true })).toEqual([data(5)]);
});

it("requeues the items of an incomplete batch if its client disconnects", () => {
  const w = world();
  w.ask(put(1));
  const two = w.ask({ ...get, batch: 2 });
  const one = w.ask(get);
  w.abandon(two);
  expect([w.reply(one), w.answer(size)]).toEqual([data(1), 0]);
});

it("times out a withdrawn request, unless it was already answered", () => {
  const w = world();
  w.ask(put(1));
  const two = w.ask({ ...get, batch: 2 });
  w.withdraw(two);
  expect([w.reply(two), w.answer(size)]).toEqual(["TimeoutError: ", 1]);
  const one = w.ask(get);
  w.withdraw(one);
  expect([w.reply(one), w.answer(size)]).toEqual([data(1), 0]);
});

it("keeps a future alive until its reader confirms it", () => {
  const w = world();
  w.submit("c1", "a");
  w.finish("a");
  w.ask({ op: "queue_put", name: "q", key: "a" });
  w.ask({ op: "queue_put", name: "q", key: "a" });
  w.send("c1", { op: "client-releases-keys", keys: ["a"] });
  for (const left of [1, 0]) {
    expect(w.answer(get)).toEqual({ type: "Future", value: "a", state: "memory" });
    w.send("c2", { op: "queue-future-release", name: "q", key: "a" });
    expect(w.received.get("c2")?.at(-1)).toMatchObject({ op: "key-in-memory", key: "a" });
    w.send("c2", { op: "client-releases-keys", keys: ["a"] });
    expect(w.has("a")).toBe(left > 0);
  }
});

it("is deleted with its items and waiters when its last user leaves", () => {
  const w = world(1);
  w.ask({ op: "queue_create", name: "q", maxsize: 1 });
  w.submit("c1", "a");
  w.ask({ op: "queue_put", name: "q", key: "a" });
  w.send("c1", { op: "client-releases-keys", keys: ["a"] });
  const waiting = w.ask(put(2));
  w.send("c1", { op: "queue_release", name: "q" });
  expect([w.answer(size), w.has("a")]).toEqual([1, true]);
  w.send("c2", { op: "queue_release", name: "q" });
  expect(w.has("a")).toBe(false);
  expect(w.reply(waiting)).toContain("KeyError");
  expect([w.answer(size), w.answer(get), w.answer(put(1))].join()).toMatch(/(KeyError.*){3}/);
  const { storedBytes, queuedItems, queueRefs } = w.state.extensions;
  expect([storedBytes, queuedItems, queueRefs.size]).toEqual([0, 0, 0]);
});

it("dequeues many items efficiently", () => {
  const w = world();
  const { state } = w;
  const items = Array.from({ length: 200_000 }, (_, i) => ({ key: null, value: i, bytes: 8 }));
  const queue = state.extensions.queues.get("q" as never);
  if (queue !== undefined) queue.items = items;
  Object.assign(state.extensions, { queuedItems: items.length, storedBytes: items.length * 8 });
  const all = w.answer({ ...get, batch: true }) as { value: number }[];
  expect(all.map(({ value }) => value)).toEqual(items.map(({ value }) => value));
});

it("keeps dequeued futures until they are confirmed or no client is left", () => {
  const w = world();
  w.submit("c1", "x");
  w.finish("x");
  w.submit("c1", "y");
  w.finish("y");
  for (const key of ["x", "y", "y"]) w.ask({ op: "queue_put", name: "q", key });
  expect([w.answer(get), w.answer(get)]).toMatchObject([{ value: "x" }, { value: "y" }]);
  w.lose("c1");
  expect([w.has("x"), w.has("y")]).toEqual([true, true]);
  w.lose("c2");
  expect([w.has("x"), w.has("y")]).toEqual([false, true]);
  w.client("c3");
  expect(w.answer(get)).toMatchObject({ value: "y" });
  w.lose("c3");
  expect(w.has("y")).toBe(false);
});
