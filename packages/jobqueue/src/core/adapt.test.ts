// Adaptive scaling: when a cluster grows and shrinks, what it does while the queue is slow, and
// that no held result is lost.
import { describe, expect, it } from "vitest";
import type { JobRef } from "../drivers/driver.js";
import { Bench, idle, running } from "./fixtures/bench.js";
import { type AdaptRules, adaptDefaults } from "./limits.js";
import type { ReconcileOutbox } from "./outbox.js";
import { type ReconcileOptions, slotName } from "./state.js";

function adapting(rules: Partial<AdaptRules> = {}, options: Partial<ReconcileOptions> = {}) {
  const bench = new Bench(options);
  const out = bench.do({ type: "adapt", rules: { ...adaptDefaults, ...rules } });
  expect(out.targetRequestMs).toBe(adaptDefaults.targetDurationMs);
  return bench;
}

/** One answer of the scheduler, and a second until the next one. */
function answerTarget(bench: Bench, workers: number | null): ReconcileOutbox {
  const out = bench.do({ type: "wished", workers });
  bench.nowMs += 1_000;
  out.submit.push(...bench.do().submit);
  return out;
}

/** Jobs that run with all their workers, all wished for, long ago. */
function settled(jobs: number, rules: Partial<AdaptRules> = {}, processes = 1) {
  const bench = adapting(rules, { processes });
  const refs = bench.submit(answerTarget(bench, jobs * processes));
  bench.runs(refs);
  bench.nowMs += 60_000;
  bench.see();
  return { bench, refs };
}

const addresses = (bench: Bench, ref: JobRef): string[] =>
  (bench.workers.get(slotName(ref)) ?? []).map(({ address }) => address);

describe("growing", () => {
  it.each([
    [8, 2, 2],
    [4, 5, 3],
  ])("has jobs for %i workers and %i of Python: %i", (workers, pythonWorkers, jobs) => {
    const bench = adapting({}, { processes: 4, pythonProcesses: 2 });
    expect(bench.submit(bench.do({ type: "wished", workers, pythonWorkers }))).toHaveLength(jobs);
  });

  it("submits up to the target at once, within the bounds", () => {
    const bench = adapting({ minimumJobs: 1, maximumJobs: 4 });
    expect(answerTarget(bench, 0).submit).toEqual([{ submission: 0, count: 1 }]);
    const out = answerTarget(bench, 100);
    expect(out.submit).toEqual([{ submission: 1, count: 3 }]);
    expect(out.notifications).toEqual([{ type: "scale", cause: "adapt", jobs: 4, before: 1 }]);
    expect(answerTarget(bench, 100).submit).toEqual([]);
  });

  it("counts workers of a job together", () => {
    const bench = adapting({}, { processes: 4 });
    expect(answerTarget(bench, 9).submit).toEqual([{ submission: 0, count: 3 }]);
  });

  it("requests the target again, even if the scheduler did not answer", () => {
    const bench = adapting();
    const out = bench.do({ type: "wished", workers: null });
    expect(out.wakeAtMs).toBe(bench.nowMs + adaptDefaults.intervalMs);
    bench.nowMs += adaptDefaults.intervalMs;
    expect(bench.do().targetRequestMs).toBe(adaptDefaults.targetDurationMs);
    expect(bench.do().targetRequestMs).toBeNull();
  });

  it("stops submitting while jobs are pending for long, and resumes when they run", () => {
    const bench = adapting({ patienceMs: 30_000 });
    const refs = bench.submit(answerTarget(bench, 2));
    expect(bench.submit(answerTarget(bench, 3))).toHaveLength(1);
    bench.nowMs += 31_000;
    bench.poll();
    expect(answerTarget(bench, 10).submit).toEqual([]);
    bench.runs(refs);
    bench.state.slots.forEach((slot) => {
      if (slot.phase === "queued") bench.runs([slot.ref as JobRef]);
    });
    expect(answerTarget(bench, 10).submit).toEqual([{ submission: 2, count: 7 }]);
  });
});

describe("shrinking", () => {
  it("waits for several lower targets in a row, and uses the highest", () => {
    const { bench } = settled(4);
    answerTarget(bench, 4);
    expect(answerTarget(bench, 1).workersToRetire).toBeNull();
    expect(answerTarget(bench, 2).workersToRetire).toBeNull();
    expect(answerTarget(bench, 1).workersToRetire).toBe(2);
    // One question at a time.
    expect(answerTarget(bench, 1).workersToRetire).toBeNull();
  });

  it("waits for the cooldown after growing", () => {
    const { bench, refs } = settled(2, { cooldownMs: 10_000 });
    bench.runs([...refs, ...bench.submit(answerTarget(bench, 4))]);
    for (let i = 0; i < 8; i++) expect(answerTarget(bench, 0).workersToRetire).toBeNull();
    for (let i = 0; i < 2; i++) answerTarget(bench, 0);
    expect(bench.state.adapting?.awaitsRetireChoice).toBe(true);
  });

  it("retires whole jobs, least useful first, without replacing them", () => {
    const { bench, refs } = settled(3, {}, 2);
    for (let i = 0; i < 3; i++) answerTarget(bench, 2);
    const [a, b, c] = refs.map((ref) => addresses(bench, ref)) as [string[], string[], string[]];
    // Of the second job only one worker may go.
    const out = bench.do({ type: "who-goes", workers: [...c, b[0] as string, ...a] });
    expect(out.retire.map(({ workers }) => workers)).toEqual([c, a]);
    expect(out.cancel).toEqual([]);
    expect(out.submit).toEqual([]);
    expect(out.notifications).toEqual([{ type: "scale", cause: "adapt", jobs: 1, before: 3 }]);
    expect(bench.phases()).toEqual(["draining", "up", "draining"]);
  });

  it("keeps a job whose workers cannot leave, and does not cancel it ever", () => {
    const { bench, refs } = settled(2);
    for (let i = 0; i < 3; i++) answerTarget(bench, 0);
    const all = refs.flatMap((ref) => addresses(bench, ref));
    const { retire } = bench.do({ type: "who-goes", workers: all });
    expect(retire).toHaveLength(2);
    const [first, second] = retire.map(({ slot }) => slot) as [number, number];
    expect(bench.do({ type: "retired", slot: first, ok: false }).cancel).toEqual([]);
    expect(bench.phases()).toEqual(["up", "draining"]);
    expect(bench.state.wantedJobs).toBe(1);
    // The other one has not said anything for long: it is asked again.
    const late = bench.wait(bench.state.limits.drainMs + 1);
    expect(late.cancel).toEqual([]);
    expect(late.retire.map(({ slot }) => slot)).toEqual([second]);
    // Only what has left is cancelled if it stays in the queue.
    bench.do({ type: "retired", slot: second, ok: true });
    bench.workers.delete(slotName(refs[1] as JobRef));
    bench.see();
    expect(bench.wait(bench.state.limits.exitMs + 1).cancel).toEqual([refs[1]]);
  });

  it("keeps a job if the target rises again before it is retired", () => {
    const { bench, refs } = settled(2);
    for (let i = 0; i < 3; i++) answerTarget(bench, 0);
    answerTarget(bench, 2);
    const workers = refs.flatMap((ref) => addresses(bench, ref));
    expect(bench.do({ type: "who-goes", workers }).retire).toEqual([]);
  });

  it("keeps pending jobs until they have been unneeded for long enough", () => {
    const bench = adapting({ patienceMs: 5_000, minimumJobs: 1 });
    bench.runs(bench.submit(answerTarget(bench, 1)));
    const waiting = bench.submit(answerTarget(bench, 4));
    for (let i = 0; i < 4; i++) expect(answerTarget(bench, i).cancel).toEqual([]);
    // It may yet be needed.
    expect(answerTarget(bench, 4).cancel).toEqual([]);
    for (let i = 0; i < 5; i++) expect(answerTarget(bench, 2).cancel).toEqual([]);
    const out = answerTarget(bench, 2);
    expect(out.cancel).toEqual([waiting[2], waiting[1]]);
    expect(out.submit).toEqual([]);
  });
});

describe("adaptive scaling", () => {
  it("ends with scale()", () => {
    const { bench } = settled(2);
    bench.do({ type: "scale", requestId: 1, jobs: 2 });
    bench.nowMs += 60_000;
    expect(bench.do().targetRequestMs).toBeNull();
    expect(bench.do({ type: "wished", workers: 9 }).submit).toEqual([]);
  });

  it("ends when it is stopped, and keeps the existing jobs", () => {
    const { bench } = settled(2);
    bench.do({ type: "adapt", rules: null });
    expect(bench.wait(60_000).targetRequestMs).toBeNull();
    expect(bench.phases()).toEqual(["up", "up"]);
  });

  it("ends when the cluster closes, and requests no more targets", () => {
    const { bench, refs } = settled(1);
    for (let i = 0; i < 3; i++) answerTarget(bench, 0);
    bench.do({ type: "close", requestId: 1, drain: true });
    const workers = refs.flatMap((ref) => addresses(bench, ref));
    expect(bench.do({ type: "who-goes", workers }).retire).toEqual([]);
    expect(bench.do({ type: "wished", workers: 9 }).submit).toEqual([]);
    for (let i = 0; i < 5; i++) {
      const out = bench.wait(1_500);
      expect(out.targetRequestMs).toBeNull();
      expect(out.wakeAtMs).toBeGreaterThan(bench.nowMs);
    }
  });

  it("continues after an aborted detach", () => {
    const { bench } = settled(1);
    bench.do({ type: "detach", requestId: 1 });
    expect(bench.do({ type: "wished", workers: 9 }).notifications).toEqual([]);
    bench.do({ type: "request-gone", requestId: 1 });
    expect(bench.wait(1_500).targetRequestMs).toBe(adaptDefaults.targetDurationMs);
  });

  it("stops submitting after an impossible request, and reports it once", () => {
    const bench = adapting();
    const refs = bench.submit(answerTarget(bench, 2));
    bench.do({ type: "wait", requestId: 7, workers: 1, timeoutMs: null });
    for (const ref of refs) bench.setStatus(ref, { reason: "PartitionConfig", isHopeless: true });
    const out = bench.poll();
    expect(out.cancel).toEqual(refs);
    const message = expect.stringContaining("the queue says PartitionConfig");
    expect(out.notifications.filter(({ type }) => type === "error")).toEqual([
      { type: "error", code: "NEVER_RUNS", message },
    ]);
    expect(out.replies).toMatchObject([{ requestId: 7, code: "WORKERS_NOT_STARTED", message }]);
    for (let i = 0; i < 5; i++) expect(answerTarget(bench, 2).submit).toEqual([]);
    const rules = { ...adaptDefaults };
    bench.do({ type: "adapt", rules });
    expect(answerTarget(bench, 2).submit).toHaveLength(1);
  });

  it("stops submitting when every job fails", () => {
    const bench = adapting();
    for (let i = 0; i < 40; i++) {
      for (const ref of bench.submit(answerTarget(bench, 1))) {
        bench.setStatus(ref, { state: "ended", outcome: "failed", word: "FAILED", exitCode: 1 });
      }
      bench.submit(bench.poll());
    }
    expect(bench.state.isBroken).toBe(true);
    expect(bench.state.nextSubmission).toBeLessThanOrEqual(bench.state.limits.failures);
  });
});

it("drains the remaining workers of a job that has lost some", () => {
  const { bench, refs } = running(1, { processes: 2 });
  const [ref] = refs as [JobRef];
  bench.workers.set(slotName(ref), [idle("tls://rest", 1e6)]);
  const [gone] = bench.see().notifications;
  expect(gone).toMatchObject({ type: "worker", change: "removed", job: slotName(ref) });
  const out = bench.wait(bench.state.limits.silentMs + 1);
  expect(out.cancel).toEqual([]);
  expect(out.retire).toMatchObject([{ slot: 0, workers: ["tls://rest"] }]);
  expect(out.submit).toEqual([{ submission: 1, count: 1 }]);
});

it("reports workers that join and leave", () => {
  const bench = new Bench();
  const refs = bench.submit(bench.do({ type: "scale", requestId: 1, jobs: 1 }));
  const [ref] = refs as [JobRef];
  const job = slotName(ref);
  const [added] = bench.runs(refs).notifications;
  expect(added).toEqual({ type: "worker", change: "added", job, address: `tls://${job}` });
  bench.setStatus(ref, { state: "ended", outcome: "cancelled", word: "CANCELLED" });
  const [removed] = bench.poll().notifications;
  expect(removed).toEqual({ type: "worker", change: "removed", job, address: `tls://${job}` });
});
