// Tests the first connection to a scheduler that is busy, or whose process is paused for a while.
import { expect, onTestFinished, test } from "vitest";
import { clientLimits } from "../limits.js";
import { SmallScheduler } from "./fixtures/small-scheduler.js";
import { Session } from "./session.js";

test("waits for a slow scheduler for the whole timeout, even if its address can be looked up again", {
  timeout: 20_000,
}, async () => {
  const scheduler = await SmallScheduler.start({ identityMs: clientLimits.reconnectTryMs + 500 });
  onTestFinished(() => scheduler.close());
  const { address } = scheduler;
  const session = await Session.open({
    address,
    security: undefined,
    dashboard: () => null,
    locate: async () => address,
  });
  onTestFinished(() => session.close("the test is over"));
  expect(session.isConnected).toBe(true);
});
