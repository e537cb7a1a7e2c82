// Which tasks count as interrupted by a signal to the job.
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { JobSignals } from "./job-signals.js";

test("one signal interrupts at most one retry of a short task", async () => {
  const signals = new JobSignals(() => signals.onAnswer(null));
  signals.onSignal("SIGUSR2");
  expect(await signals.signalDuring(5)).toBe("SIGUSR2");
  await sleep(5);
  // This retry may count as interrupted, because it starts while the signal can still arrive.
  await signals.signalDuring(0);
  await sleep(5);
  expect(await signals.signalDuring(0)).toBeUndefined();
});
