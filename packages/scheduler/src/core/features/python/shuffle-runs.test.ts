// Shuffle progress in heartbeats reaches the status, and other data from workers does not.
import { Pickled, taskKey, type WorkerAddress } from "@acme/protocol";
import { expect, it } from "vitest";
import { play } from "../../../scenarios/run.js";
import { step } from "../../engine/step.js";
import { newOutbox } from "../../outbox.js";
import { status } from "../observe/status.js";
import { workersToClose } from "../workers/adaptive.js";

const p1 = "tcp://p1:1" as WorkerAddress;

function after(...commands: string[]) {
  const all = ["worker p1 python\nworker p2 python\nclient c1 python", ...commands];
  return play(all.map((one) => `${one}\n----\n`).join("\n")).world.state;
}

const shuffling = () =>
  after(
    "graph c1 python t[2] shuffle-barrier-s(t-0,t-1) u[2](shuffle-barrier-s) want=u-0,u-1",
    "shuffle-create s t-0 p1",
    "plan 2 p1",
  );

function beat(state: ReturnType<typeof shuffling>, extensions: unknown): void {
  const request = {
    op: "heartbeat_worker" as const,
    address: p1,
    now: 0,
    metrics: new Map(),
    extensions,
  };
  const event = { type: "request" as const, requestId: 99, link: 0, request };
  step(state, [event], state.nowMs, newOutbox());
}

const reported = (read: unknown) =>
  new Map([["shuffle", new Map([["s", new Map([["comm", new Map([["read", read]])]])]])]]);

it("sums up what workers received", () => {
  const state = shuffling();
  beat(state, reported(4096));
  expect(status(state).shuffles).toEqual([{ id: "s", run: 1, workers: 1, receivedBytes: 4096 }]);
});

it("ignores malformed progress reports", () => {
  const state = shuffling();
  for (const read of [-1, "many", null, Number.NaN]) beat(state, reported(read));
  for (const nonsense of [
    null,
    7,
    new Map([["shuffle", 1]]),
    new Map([["shuffle", new Map([["s", 1]])]]),
  ]) {
    beat(state, nonsense);
  }
  expect(status(state).shuffles[0]?.receivedBytes).toBe(0);
});

it("closes a worker that has a part in a shuffle after all others, if at all", () => {
  const state = shuffling();
  expect(workersToClose(state, { n: 2 }).map(({ name }) => name)).toEqual(["p2"]);
});

it("forwards the run spec unchanged", () => {
  const state = shuffling();
  expect(state.shuffles.active.get("s")?.runSpec).toBeInstanceOf(Pickled);
});

const aliasTarget = "graph c1 python x t(x) shuffle-barrier-s(t) u(shuffle-barrier-s)";

it.each([
  ["runs", []],
  ["has ended", ["finish p1 x"]],
])("a transfer behind an alias that %s is recomputed for the next run", (_, more) => {
  const begun = [`${aliasTarget} want=u`, "shuffle-create s x p1", "plan 2 p1 p2", ...more];
  const before = after(...begun).tasks.get(taskKey("x"));
  const again = after(...begun, "lose p2").tasks.get(taskKey("x"));
  expect(again?.state).toBe("processing");
  expect(again?.runId).toBeGreaterThan(before?.runId as number);
});

it("an input that a client holds is not recomputed", () => {
  const begun = [`${aliasTarget} want=u,x`, "finish p1 x", "shuffle-create s t p1", "plan 2 p1 p2"];
  expect(after(...begun, "lose p2").tasks.get(taskKey("x"))?.state).toBe("memory");
});
