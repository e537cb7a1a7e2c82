// Extensions beside the task machine: fire-and-forget tasks, metadata of ended tasks, metadata
// under a task's name, and limits on what a client can leave behind.
import { decodeMessage, encodeMessage, type TaskKey } from "@acme/protocol";
import { expect, it } from "vitest";
import { ExtensionWorld } from "../../../fixtures/extension-world.js";
import { coreLimits } from "../../limits.js";

function world(): ExtensionWorld {
  const made = new ExtensionWorld();
  made.worker();
  made.client("c1");
  return made;
}

const fire = (...keys: string[]) => ({
  op: "client-desires-keys" as const,
  keys,
  client: "fire-and-forget",
});

it("runs a fire-and-forget task once, and then forgets it", () => {
  const w = world();
  for (const key of ["good", "bad"]) w.submit("c1", key);
  w.send("c1", fire("good", "bad", "unknown"));
  w.send("c1", { op: "client-releases-keys", keys: ["good", "bad"] });
  w.lose("c1");
  expect([w.has("good"), w.has("bad")]).toEqual([true, true]);
  w.finish("good");
  w.finish("bad", "ValueError: no");
  expect([w.has("good"), w.has("bad"), w.state.clients.size]).toEqual([false, false, 0]);
});

it("keeps a fire-and-forget result for clients that desire it", () => {
  const w = world();
  w.submit("c1", "a");
  w.send("c1", fire("a"));
  w.finish("a");
  w.send("c1", fire("a"));
  expect([w.has("a"), w.state.clients.size]).toEqual([true, 1]);
});

it("collects the outcomes of tasks submitted after the collector started", () => {
  const w = world();
  w.submit("c1", "before");
  w.ask({ op: "start_task_metadata", name: "m" });
  for (const key of ["good", "bad", "open"]) w.submit("c1", key);
  w.finish("before");
  w.finish("good");
  w.finish("bad", "ValueError: no");
  const answer = w.answer({ op: "stop_task_metadata", name: "m" }) as object;
  expect(decodeMessage(encodeMessage(answer))).toEqual(
    new Map(
      Object.entries({
        metadata: new Map(Object.entries({ good: null, bad: null })),
        state: new Map(Object.entries({ good: "memory", bad: "erred" })),
      }),
    ),
  );
  expect(w.answer({ op: "stop_task_metadata", name: "m" })).toContain("ValueError");
});

it("gives each collector only later graphs, and drops unneeded records", () => {
  const w = world();
  const kept = () => {
    const { awaited, ended } = w.state.collected;
    return [...awaited.keys(), ...[...ended.select(() => true)].map(([key]) => key)];
  };
  const states = (name: string) => {
    const { state } = w.answer({ op: "stop_task_metadata", name }) as { state: object };
    return [...(decodeMessage(encodeMessage(state)) as Map<string, string>).keys()];
  };
  for (const key of ["first", "second", "third"]) {
    w.ask({ op: "start_task_metadata", name: `since ${key}` });
    w.submit("c1", key);
    w.finish(key);
  }
  expect(states("since second")).toEqual(["second", "third"]);
  expect(states("since first")).toEqual(["first", "second", "third"]);
  expect(kept()).toEqual(["third"]);
  w.submit("c1", "open");
  expect(states("since third")).toEqual(["third"]);
  expect(kept()).toEqual([]);
});

it("runs subtasks before tasks that were submitted after their parent", () => {
  const w = world();
  const order = (key: string) => w.state.tasks.get(key as TaskKey)?.order ?? Number.NaN;
  w.submit("c1", "before");
  w.submit("c1", "parent");
  w.submit("c1", "after");
  w.submit("c1", "child", { submitting_task: "parent" });
  w.submit("c1", "grandchild", { submitting_task: "child" });
  w.submit("c1", "orphan", { submitting_task: "nobody" });
  const keys = ["before", "grandchild", "child", "parent", "after", "orphan"];
  expect([...keys].sort((a, b) => order(a) - order(b))).toEqual(keys);
});

it("spreads actors, and loses an actor with its host despite other handles", () => {
  const w = world();
  w.worker("tcp://w2:1");
  for (const key of ["a", "b"]) w.submit("c1", key, { actors: true });
  const [home, other] = ["a", "b"].map((k) => w.state.tasks.get(k as TaskKey)?.processing?.worker);
  expect(new Set([home?.address, other?.address]).size).toBe(2);
  for (const key of ["a", "b"]) w.finish(key);
  const messages = [{ op: "add-keys" as const, keys: ["a"], stimulus_id: "got" }];
  w.step([{ type: "worker-messages", link: other?.link ?? 0, messages }]);
  w.step([{ type: "worker-gone", link: other?.link ?? 0, reason: "lost" }]);
  expect(w.state.tasks.get("a" as TaskKey)?.state).toBe("memory");
  expect(w.state.tasks.get("b" as TaskKey)?.state).toBe("erred");
  w.submit("c1", "c", { actors: ["c"] });
  expect(w.state.tasks.get("c" as TaskKey)?.processing?.worker.address).toBe(home?.address);
  w.send("c1", { op: "client-releases-keys", keys: ["a", "b", "c"] });
  expect(w.state.actors.size).toBe(0);
});

it("fails an actor of which only handles remain", () => {
  const w = world();
  w.worker("tcp://w2:1");
  w.submit("c1", "a", { actors: true });
  const home = w.state.tasks.get("a" as TaskKey)?.processing?.worker;
  const other = [...w.state.workers.values()].find((one) => one !== home);
  w.finish("a");
  const messages = [{ op: "add-keys" as const, keys: ["a"], stimulus_id: "got" }];
  w.step([{ type: "worker-messages", link: other?.link ?? 0, messages }]);
  const gone = w.state.workers.get(home?.address as never)?.link ?? 0;
  w.step([{ type: "worker-gone", link: gone, reason: "lost" }]);
  expect(w.state.tasks.get("a" as TaskKey)?.state).toBe("erred");
});

it("removes the metadata under a task's key along with the task", () => {
  const w = world();
  w.submit("c1", "a");
  w.ask({ op: "set_metadata", keys: ["a", "note"], value: 1 });
  w.ask({ op: "set_metadata", keys: ["else"], value: 2 });
  w.send("c1", { op: "client-releases-keys", keys: ["a"] });
  expect([...w.state.metadata.keys()]).toEqual(["else"]);
  const left = w.state.metadataBytes;
  w.ask({ op: "set_metadata", keys: ["else"], value: 3 });
  expect(w.state.metadataBytes).toBe(left);
});

it("limits the numbers of names, items and bytes", () => {
  const w = world();
  const { extensions } = w.state;
  w.ask({ op: "queue_create", name: "q" });
  for (let i = extensions.queues.size; i < coreLimits.extensionNames; i++) {
    w.state.extensions.flags.set(`f${i}` as TaskKey, { isSet: true, waiters: new Set() });
  }
  expect(w.answer({ op: "event_set", name: "one more" })).toContain("RuntimeError");
  expect(w.answer({ op: "variable_set", name: "v", data: 1 })).toContain("RuntimeError");
  expect(w.answer({ op: "event_set", name: "f1" })).toBeNull();
  const large = new Uint8Array(coreLimits.extensionBytes);
  expect(w.answer({ op: "queue_put", name: "q", data: [large] })).toContain("scatter");
});
