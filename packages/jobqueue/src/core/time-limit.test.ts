// Messages about a job that reaches its time limit: there is a warning only if work was lost.
import { expect, it } from "vitest";
import { idle, running } from "./fixtures/bench.js";
import { slotName } from "./state.js";

const advice = { level: "warn", text: expect.stringMatching(/time limit.*longer walltime/) };

it("names the limit that has ended a job without notice", () => {
  const { bench, refs } = running(1);
  bench.setStatus(refs[0]!, { state: "ended", outcome: "timeout" });
  expect(bench.poll().log).toEqual([advice]);
});

it("gives no advice if calls continue from their checkpoints", () => {
  const { bench, refs } = running(1, { limits: { continuesCalls: true } });
  bench.setStatus(refs[0]!, { startMs: bench.nowMs, endMs: bench.nowMs + 3_600_000 });
  bench.poll();
  const bySlot = new Map(bench.workers);
  expect(bench.do({ type: "workers", bySlot, nextTaskMs: 7_200_000 }).log).toEqual([]);
  bench.setStatus(refs[0]!, { state: "ended", outcome: "timeout" });
  expect(bench.poll().log).toEqual([{ level: "info", text: expect.stringMatching(/time limit$/) }]);
});

it.each([
  [true, "completed", [advice]],
  [false, "completed", []],
  [false, "timeout", [advice]],
] as const)("warns only if a draining job loses work: lost %s, %s", (isLost, outcome, log) => {
  const { bench, refs } = running(1);
  const ref = refs[0]!;
  bench.workers.set(slotName(ref), [{ ...idle("tls://busy"), occupancyS: 9 }]);
  bench.see();
  bench.setStatus(ref, { startMs: bench.nowMs - 600_000, endMs: bench.nowMs + 30_000 });
  const [retire] = bench.poll().retire;
  bench.do({ type: "retired", slot: retire!.slot, ok: true, isLost });
  bench.setStatus(ref, { state: "ended", outcome });
  expect(bench.poll().log).toEqual(log);
});
