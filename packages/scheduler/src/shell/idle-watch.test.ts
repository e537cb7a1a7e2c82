// A scheduler exits after its idle timeout, but not while there is work.
import { expect, it } from "vitest";
import { watchIdleness } from "./idle-watch.js";
import { startScheduler } from "./scheduler-server.js";

it("waits for the remaining work, then for the full timeout", async () => {
  const startedMs = performance.now();
  const endsMs = await new Promise<number>((resolve) => {
    watchIdleness({
      idleTimeoutMs: 100,
      activity: () => 0,
      hasWork: () => performance.now() - startedMs < 150,
      onIdle: () => resolve(performance.now() - startedMs),
    });
  });
  expect(endsMs).toBeGreaterThanOrEqual(245);
});

it("checks in time even if the timeout exceeds the range of a timer", () => {
  const stop = watchIdleness({
    idleTimeoutMs: 1e12,
    activity: () => 0,
    hasWork: () => false,
    onIdle: () => {
      throw new Error("it is not idle yet");
    },
  });
  stop();
});

it("ends an idle scheduler with a reason", async () => {
  const scheduler = await startScheduler({ idleTimeoutMs: 50, logLevel: "silent" });
  expect(await scheduler.ended).toEqual({
    reason: "idle for 0.05 s",
    locksAreHeld: false,
  });
});
