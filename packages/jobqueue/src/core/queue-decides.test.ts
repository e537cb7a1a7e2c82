// The queue decides when a job ends and whether it can run: limits are extended and lowered, and jobs are suspended.
import { expect, it } from "vitest";
import { Bench, idle, running } from "./fixtures/bench.js";
import { adaptDefaults } from "./limits.js";
import { runningJobs, slotName } from "./state.js";

const minute = 60_000;

/** One job of ten minutes whose worker is running a task. */
function busyJob() {
  const { bench, refs } = running(1);
  const ref = refs[0]!;
  const startMs = bench.nowMs;
  bench.setStatus(ref, { startMs, endMs: startMs + 10 * minute });
  bench.poll();
  const see = (sight: object) => {
    bench.workers.set(slotName(ref), [{ ...idle("tls://busy"), occupancyS: 9, ...sight }]);
    return bench.do({ type: "workers", bySlot: new Map(bench.workers), isFresh: true });
  };
  see({});
  return { bench, ref, startMs, see };
}

it("does not cancel a job at its old limit, and withdraws its replacement when it is extended", () => {
  const { bench, ref, startMs } = busyJob();
  const near = bench.wait(9.5 * minute);
  const replacements = bench.submit(near);
  bench.setStatus(ref, { endMs: startMs + 60 * minute });
  expect(bench.poll().cancel).toEqual(replacements);
  bench.statuses.delete(slotName(replacements[0]!));
  bench.nowMs += 1_000;
  bench.poll();
  expect(bench.do({ type: "retired", slot: near.retire[0]!.slot, ok: false }).cancel).toEqual([]);
  expect(bench.wait(20 * minute).cancel).toEqual([]);
});

it("keeps a suspended job whose worker is lost, until it has had time to return", () => {
  const { bench, ref } = busyJob();
  bench.setStatus(ref, { word: "SUSPENDED" });
  bench.poll();
  bench.workers.clear();
  bench.see();
  const later = bench.wait(60 * minute);
  expect([later.cancel, later.submit]).toEqual([[], []]);
  expect(runningJobs(bench.state, bench.nowMs)).toEqual([slotName(ref)]);
  bench.setStatus(ref, { word: "RUNNING", endMs: bench.nowMs + 10 * minute });
  expect(bench.poll().cancel).toEqual([]);
  expect(bench.wait(2 * minute).cancel).toEqual([ref]);
});

it.each([
  ["preempted", 9.5, undefined],
  ["cancelled", 9.5, undefined],
  ["failed", 10, true],
  ["timeout", 10, true],
] as const)("a draining job that is %s after %d minutes has timed out: %s", (outcome, at, is) => {
  const { bench, ref } = busyJob();
  bench.wait(at * minute);
  bench.setStatus(ref, { state: "ended", outcome });
  expect(bench.poll().changed[0]?.isTimedOut).toBe(is);
});

it.each([
  [1, 1],
  [0, 0],
])("replaces the job of a map only after its last call, with %i calls left", (left, jobs) => {
  const { bench, see } = busyJob();
  const rules = { ...adaptDefaults, minimumJobs: 1, maximumJobs: 1 };
  bench.do({ type: "serve-map" }, { type: "adapt", rules });
  expect(bench.wait(9.5 * minute).submit).toEqual([]);
  expect(bench.do({ type: "wished", workers: left }).submit).toEqual([]);
  expect(see({ occupancyS: 0 }).submit).toHaveLength(jobs);
});

it("gives up the place of a failed job that a lowered maximum does not allow it to replace", () => {
  const { bench, ref } = busyJob();
  const limit = (maximumJobs: number) => {
    bench.do({ type: "adapt", rules: { ...adaptDefaults, maximumJobs } });
    return bench.do({ type: "wished", workers: 1 });
  };
  bench.do({ type: "serve-map" });
  limit(0);
  expect(bench.state.wantedJobs).toBe(1);
  bench.setStatus(ref, { state: "ended", outcome: "failed" });
  bench.poll();
  bench.do({ type: "wished", workers: 0 });
  expect(bench.state.wantedJobs).toBe(0);
  expect(limit(1).submit).toHaveLength(1);
});

it("retires a worker that was warned, although its job has been extended since", () => {
  expect(busyJob().see({ status: "finishing" }).retire).toMatchObject([{ orphanResults: "wait" }]);
});

it.each([
  ["", "PartitionTimeLimit", 1],
  ["Priority", "PartitionTimeLimit", 0],
  ["Priority", "InvalidAccount", 0],
  ["Dependency", "DependencyNeverSatisfied", 1],
])("after the reason %j, %s cancels %i jobs", (before, reason, cancelled) => {
  const bench = new Bench();
  bench.do({ type: "adapt", rules: adaptDefaults });
  const [ref] = bench.submit(bench.do({ type: "wished", workers: 1 }));
  bench.setStatus(ref!, { reason: before });
  bench.poll();
  bench.setStatus(ref!, { reason, isHopeless: true });
  const out = bench.poll();
  expect(out.cancel).toHaveLength(cancelled);
  expect(out.forecast?.why).toContain(reason);
});

it("lets jobs end by themselves when their scheduler closes, and cancels those that do not", () => {
  const { bench, refs } = running(2);
  const waiting = bench.submit(bench.do({ type: "scale", requestId: 2, jobs: 3 }));
  const out = bench.do({ type: "close", requestId: 3, drain: false, stopsWorkers: true });
  expect(out.cancel).toEqual(waiting);
  bench.setStatus(refs[0]!, { state: "ended", outcome: "completed" });
  bench.poll();
  expect(bench.wait(10_000).cancel).toEqual([refs[1]]);
});

it.each(["cancelled", "preempted", "node-failed", null] as const)(
  "replaces jobs that had workers and ended as %s, however often",
  (outcome) => {
    let { bench, refs } = running(4);
    for (let round = 0; round < 5; round++) {
      bench.workers.clear();
      bench.see();
      for (const ref of refs) bench.setStatus(ref, { state: "ended", outcome, exitCode: 0 });
      refs = bench.submit(bench.poll());
      expect([refs.length, bench.state.failures]).toEqual([4, []]);
      bench.runs(refs);
    }
  },
);

it.each([
  [0, 1],
  [1, 4],
])(
  "with %i of 8 jobs started, gives up after the waiting ones were cancelled %i times",
  (started, times) => {
    const bench = new Bench();
    let waiting = bench.submit(bench.do({ type: "scale", requestId: 1, jobs: 8 }));
    bench.runs(waiting.splice(0, started));
    for (let round = 0; round < times; round++) {
      expect([waiting.length, bench.state.isBroken]).toEqual([8 - started, false]);
      for (const ref of waiting) bench.setStatus(ref, { state: "ended", outcome: "cancelled" });
      bench.poll();
      waiting = bench.submit(bench.wait(minute));
    }
    expect(bench.state.isBroken).toBe(true);
  },
);
