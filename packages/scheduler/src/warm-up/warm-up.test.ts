// Warming up with its real scheduler: to the end, cut short, and broken off.
import { expect, it } from "vitest";
import { startScheduler } from "../shell/scheduler-server.js";
import { FakeClient } from "./fake-client.js";
import { allGraphs, firstGraphs } from "./graphs.js";
import { warmUp } from "./warm-up.js";

it("computes all its graphs", async () => {
  expect(await warmUp(() => false, Infinity)).toBe([...firstGraphs(), ...allGraphs()].length);
});

it("begins no graph when its time is up", async () => {
  expect(await warmUp(() => false, 0)).toBe(0);
});

it("leaves the rest out once there is real work", async () => {
  let asked = 0;
  expect(await warmUp(() => ++asked > 3)).toBeLessThanOrEqual(3);
});

it("says so when its scheduler ends in the middle", async () => {
  const scheduler = await startScheduler({ listen: ["inproc://"], logLevel: "silent" });
  const client = await FakeClient.connect(scheduler.address);
  const computing = expect(client.compute(firstGraphs().next().value)).rejects.toThrow("gone");
  await scheduler.close();
  await computing;
});
