// The reconcile loop against a scripted batch system: growing, shrinking, failures, silence, time
// limits, impossible requests, and closing.
import { describe, expect, it } from "vitest";
import type { JobRef } from "../drivers/driver.js";
import { Bench, idle, running } from "./fixtures/bench.js";
import type { ReconcileOutbox } from "./outbox.js";
import { slotName } from "./state.js";

describe("growing", () => {
  it("submits one array, and resolves once it is submitted", () => {
    const bench = new Bench();
    const out = bench.do({ type: "scale", requestId: 1, jobs: 8 });
    expect(out.submit).toEqual([{ submission: 0, count: 8 }]);
    expect(out.replies).toEqual([]);
    const refs = Array.from({ length: 8 }, (_, index) => ({ jobId: "7", index }));
    const done = bench.do({ type: "submitted", submission: 0, refs });
    expect(done.replies).toEqual([{ requestId: 1, type: "done" }]);
    expect(done.submit).toEqual([]);
  });

  it("fails with the batch system's message, and does not retry", () => {
    const bench = new Bench();
    bench.do({ type: "scale", requestId: 1, jobs: 8 });
    const out = bench.do({
      type: "submit-failed",
      submission: 0,
      why: "refused",
      message: "invalid partition",
    });
    expect(out.replies).toMatchObject([{ code: "SUBMIT_FAILED", message: "invalid partition" }]);
    expect(bench.wait(600_000).submit).toEqual([]);
    expect(bench.do({ type: "scale", requestId: 2, jobs: 1 }).submit).toHaveLength(1);
  });
});

describe("with a job quota", () => {
  /** Answers submissions as a site does that allows so many in all, and so many in one array. */
  function allow(bench: Bench, out: ReconcileOutbox, most: number, atOnce = most): ReconcileOutbox {
    let last = out;
    while (last.submit.length > 0) {
      const [{ submission, count }] = last.submit as [{ submission: number; count: number }];
      expect(last.submit).toHaveLength(1);
      const taken = bench.phases().filter((phase) => phase !== "submitting").length;
      if (taken + count > most || count > atOnce) {
        const why = "too-many" as const;
        last = bench.do({ type: "submit-failed", submission, why, message: "no more" });
        continue;
      }
      bench.array += 1;
      const jobId = `${bench.array}`;
      const refs = Array.from({ length: count }, (_, index) => ({ jobId, index }));
      for (const ref of refs) bench.setStatus(ref, {});
      last = bench.do({ type: "submitted", submission, refs });
    }
    return last;
  }

  it("submits as many as allowed, warns once, and submits the rest as jobs end", () => {
    const bench = new Bench();
    const out = allow(bench, bench.do({ type: "scale", requestId: 1, jobs: 100 }), 37);
    expect(out.replies).toEqual([{ requestId: 1, type: "done" }]);
    expect(out.log).toMatchObject([{ text: expect.stringContaining("37 of 100 jobs") }]);
    expect(bench.phases()).toHaveLength(37);
    expect(allow(bench, bench.wait(30_000), 37).log).toEqual([]);
    expect(bench.wait(30_000).submit).toEqual([]);
    expect(allow(bench, bench.wait(30_000), 60).log).toEqual([]);
    expect(bench.phases()).toHaveLength(60);
    allow(bench, bench.wait(30_000), 1_000);
    expect(bench.phases()).toHaveLength(100);
  });

  it("submits several arrays if their size is limited", () => {
    const bench = new Bench();
    const out = allow(bench, bench.do({ type: "scale", requestId: 1, jobs: 100 }), 1_000, 10);
    expect(out.replies).toEqual([{ requestId: 1, type: "done" }]);
    expect(out.log).toEqual([]);
    expect(bench.phases()).toHaveLength(100);
  });

  it("probes with a single job if arrays are not supported", () => {
    const bench = new Bench({ limits: { arraySize: 1 } });
    const out = bench.do({ type: "scale", requestId: 1, jobs: 5 });
    expect(out.submit).toHaveLength(5);
    const [first, ...others] = out.submit;
    bench.submit({ ...out, submit: [first!] });
    const why = "too-many" as const;
    for (const { submission } of others) {
      bench.do({ type: "submit-failed", submission, why, message: "no more" });
    }
    expect(bench.phases()).toEqual(["queued"]);
    expect(allow(bench, bench.wait(30_000), 3).submit).toEqual([]);
    expect(bench.phases()).toHaveLength(3);
  });

  it("waits for room if the map's other clusters may be using the quota", () => {
    const bench = new Bench({ limits: { sharesQuota: true } });
    const out = allow(bench, bench.do({ type: "scale", requestId: 1, jobs: 8 }), 0);
    expect(out.replies).toEqual([{ requestId: 1, type: "done" }]);
    allow(bench, bench.wait(30_000), 2);
    expect(bench.phases()).toHaveLength(2);
  });

  it("fails if not even one job is allowed", () => {
    const bench = new Bench();
    const out = allow(bench, bench.do({ type: "scale", requestId: 1, jobs: 8 }), 0);
    expect(out.replies).toMatchObject([{ code: "SUBMIT_FAILED", message: "no more" }]);
  });
});

describe("shrinking", () => {
  it("cancels pending jobs first, then drains the least loaded without cancelling", () => {
    const { bench, refs } = running(3);
    const [big, small] = refs as [JobRef, JobRef, JobRef];
    bench.workers.set(slotName(big), [idle("tls://big", 1e9)]);
    bench.see();
    const more = bench.submit(bench.do({ type: "scale", requestId: 2, jobs: 5 }));
    const out = bench.do({ type: "scale", requestId: 3, jobs: 1 });
    expect(out.cancel).toEqual([...more].reverse());
    expect(out.retire).toHaveLength(2);
    expect(out.retire.flatMap(({ workers }) => workers)).not.toContain("tls://big");
    for (const { slot } of out.retire) bench.do({ type: "retired", slot, ok: true });
    for (const ref of [small, refs[2] as JobRef, ...more]) {
      bench.setStatus(ref, { state: "ended", outcome: "completed", word: "COMPLETED" });
    }
    const after = bench.poll();
    expect(after.cancel).toEqual([]);
    expect(after.submit).toEqual([]);
    expect(bench.phases()).toEqual(["up"]);
  });

  it("cancels a job that keeps running after its workers have left", () => {
    const { bench } = running(2);
    const [retire] = bench.do({ type: "scale", requestId: 2, jobs: 1 }).retire;
    bench.do({ type: "retired", slot: retire?.slot as number, ok: true });
    expect(bench.wait(9_000).cancel).toEqual([]);
    expect(bench.wait(2_000).cancel).toHaveLength(1);
  });

  it("cancels a job that was dropped during submission once it has an id", () => {
    const bench = new Bench();
    bench.do({ type: "scale", requestId: 1, jobs: 1 });
    bench.do({ type: "scale", requestId: 2, jobs: 0 });
    const refs = [{ jobId: "7", index: 0 }];
    expect(bench.do({ type: "submitted", submission: 0, refs }).cancel).toEqual(refs);
  });
});

describe("failures", () => {
  it("replaces a job that has failed after a pause", () => {
    const { bench, refs } = running(2);
    bench.setStatus(refs[0] as JobRef, { state: "ended", outcome: "failed", word: "FAILED" });
    const out = bench.poll();
    expect(out.submit).toEqual([]);
    expect(bench.wait(2_000).submit).toEqual([{ submission: 1, count: 1 }]);
  });

  it("replaces a lost node's job at once", () => {
    const { bench, refs } = running(2);
    bench.setStatus(refs[0] as JobRef, {
      state: "ended",
      outcome: "node-failed",
      word: "NODE_FAIL",
    });
    expect(bench.poll().submit).toEqual([{ submission: 1, count: 1 }]);
  });

  it("replaces a job as soon as it is ending, and still counts its end as a failure", () => {
    const { bench, refs } = running(2);
    bench.setStatus(refs[0] as JobRef, { state: "ending", word: "COMPLETING", endMs: bench.nowMs });
    const out = bench.poll();
    expect(out.submit).toEqual([{ submission: 1, count: 1 }]);
    expect(out.retire).toEqual([]);
    bench.submit(out);
    bench.setStatus(refs[0] as JobRef, { state: "ended", outcome: "failed", word: "FAILED" });
    expect(bench.poll().submit).toEqual([]);
    expect(bench.state.failures).toHaveLength(1);
  });

  it("cancels the replacement if the ending job was only requeued", () => {
    const { bench, refs } = running(2);
    bench.setStatus(refs[0] as JobRef, { state: "ending", word: "COMPLETING" });
    const more = bench.submit(bench.poll());
    bench.setStatus(refs[0] as JobRef, { state: "pending", word: "PENDING", reason: "BeginTime" });
    expect(bench.poll().cancel).toEqual(more);
  });

  it("keeps the name of a requeued job", () => {
    const { bench, refs } = running(2, { requeues: true });
    const [first] = refs as [JobRef, JobRef];
    bench.workers.delete(slotName(first));
    bench.see();
    bench.setStatus(first, { state: "ending", word: "COMPLETING" });
    expect(bench.poll().submit).toEqual([]);
    bench.setStatus(first, { state: "pending", word: "PENDING", reason: "BeginTime" });
    bench.poll();
    const out = bench.wait(120_000);
    expect([out.submit, out.cancel]).toEqual([[], []]);
    bench.runs([first]);
    expect(bench.phases()).toEqual(["up", "up"]);
  });

  it("does not retire the workers of a preempted job that will be requeued", () => {
    for (const requeues of [true, false]) {
      const { bench, refs } = running(2, { requeues });
      const [first] = refs as [JobRef, JobRef];
      bench.setStatus(first, { startMs: bench.nowMs - 600_000, endMs: null });
      bench.poll();
      bench.setStatus(first, { endMs: bench.nowMs + 5_000 });
      const out = bench.poll();
      expect([out.submit.length, out.retire.length]).toEqual(requeues ? [0, 0] : [1, 1]);
    }
  });

  it("detects a preemption even without a poll since the job started", () => {
    const bench = new Bench({ requeues: true });
    const [ref] = bench.submit(bench.do({ type: "scale", requestId: 1, jobs: 1 })) as [JobRef];
    bench.workers.set(slotName(ref), [idle("tcp://first")]);
    bench.see();
    const times = { startMs: bench.nowMs - 2_000, endMs: bench.nowMs + 3_000 };
    bench.setStatus(ref, { state: "running", word: "RUNNING", isPreempted: true, ...times });
    const out = bench.poll();
    expect([out.submit, out.retire]).toEqual([[], []]);
  });

  it("polls the queue at once when workers disconnect", () => {
    const { bench, refs } = running(2);
    const steady = bench.poll();
    expect((steady.wakeAtMs as number) - bench.nowMs).toBe(30_000);
    bench.workers.delete(slotName(refs[0] as JobRef));
    bench.see();
    expect(bench.wait(1_000).poll).toBe(true);
  });

  it("replaces a silent job that the batch system still reports as running", () => {
    const { bench, refs } = running(2);
    bench.workers.delete(slotName(refs[0] as JobRef));
    bench.see();
    expect(bench.wait(9_000).submit).toEqual([]);
    const out = bench.wait(1_500);
    expect(out.cancel).toEqual([refs[0]]);
    expect(out.submit).toEqual([{ submission: 1, count: 1 }]);
  });

  it("cancels a job whose workers never connect, and reads its output", () => {
    const bench = new Bench();
    const refs = bench.submit(bench.do({ type: "scale", requestId: 1, jobs: 1 }));
    bench.setStatus(refs[0] as JobRef, { state: "running", word: "RUNNING" });
    bench.poll();
    const out = bench.wait(121_000);
    expect(out.cancel).toEqual(refs);
    expect(out.tail).toMatchObject([{ ref: refs[0] }]);
  });

  it("reports jobs that ended in the same way in one line", () => {
    const { bench, refs } = running(6);
    for (const ref of refs)
      bench.setStatus(ref, { state: "ended", outcome: "failed", word: "FAILED" });
    const texts = bench.poll().log.map(({ text }) => text);
    const names = refs.slice(0, 3).map(slotName).join(", ");
    expect(texts[0]).toBe(`6 jobs ended: failed (${names} and 3 more)`);
    expect(texts.filter((text) => text.startsWith("job "))).toEqual([]);
  });

  it("stops submitting after repeated failures, and informs waiting callers", () => {
    const bench = new Bench();
    let out = bench.do({ type: "scale", requestId: 1, jobs: 1 });
    bench.do({ type: "wait", requestId: 9, workers: 1, timeoutMs: null });
    for (let i = 0; i < 4; i++) {
      const [ref] = bench.submit(out);
      bench.setStatus(ref as JobRef, {
        state: "ended",
        outcome: "failed",
        word: "FAILED",
        exitCode: 7,
      });
      out = bench.poll();
      if (i < 3) out = bench.wait((out.wakeAtMs as number) - bench.nowMs);
    }
    // Not before it is known what the job itself said.
    expect(out.replies).toEqual([]);
    for (const slot of [...bench.state.tails]) {
      out = bench.do({ type: "log-tail", slot, text: "no such file" });
    }
    expect(out.replies).toMatchObject([{ requestId: 9, code: "WORKERS_NOT_STARTED" }]);
    expect(JSON.stringify(out.replies)).toContain("no such file");
    expect(JSON.stringify(out.replies)).toContain("exit code 7");
    expect(bench.wait(600_000).submit).toEqual([]);
  });

  it("also stops submitting if the queue forgets failed jobs at once", () => {
    const bench = new Bench();
    let out = bench.do({ type: "scale", requestId: 1, jobs: 1 });
    for (let i = 0; i < 4; i++) {
      bench.submit(out);
      bench.nowMs += 1_000;
      bench.poll();
      bench.statuses.clear();
      bench.nowMs += 1_000;
      out = bench.poll();
      expect(out.tail).toHaveLength(1);
      if (i < 3) out = bench.wait((out.wakeAtMs as number) - bench.nowMs);
    }
    expect(out.notifications).toContainEqual(expect.objectContaining({ code: "JOBS_FAILED" }));
    expect(bench.wait(600_000).submit).toEqual([]);
  });

  it("immediately replaces a vanished job that had workers", () => {
    const { bench } = running(1);
    bench.statuses.clear();
    bench.nowMs += 1_000;
    const out = bench.poll();
    expect(out.submit).toEqual([{ submission: 1, count: 1 }]);
    expect(out.tail).toEqual([]);
  });

  it("mentions earlier job failures when a wait times out", () => {
    const bench = new Bench();
    const [ref] = bench.submit(bench.do({ type: "scale", requestId: 1, jobs: 1 })) as [JobRef];
    bench.do({ type: "wait", requestId: 2, workers: 1, timeoutMs: 5_000 });
    bench.setStatus(ref, { state: "ended", outcome: "failed", exitCode: 1 });
    const [tail] = bench.poll().tail;
    bench.do({ type: "log-tail", slot: tail?.slot as number, text: "no interface ib7" });
    bench.submit(bench.wait(2_500));
    const [reply] = bench.wait(2_500).replies;
    expect(reply).toMatchObject({ requestId: 2, code: "WORKERS_NOT_STARTED" });
    expect(reply).toHaveProperty("message", expect.stringMatching(/ended: failed.*\n.*ib7$/));
  });

  it("allows a busy controller some time to list a new job", () => {
    const bench = new Bench();
    bench.submit(bench.do({ type: "scale", requestId: 1, jobs: 1 }));
    bench.statuses.clear();
    bench.nowMs += 5_000;
    bench.poll();
    expect(bench.phases()).toEqual(["queued"]);
    bench.nowMs += 20_000;
    bench.poll();
    expect(bench.phases()).toEqual([]);
  });

  it("keeps all jobs and backs off while the controller does not answer", () => {
    const { bench } = running(2);
    const pauses: number[] = [];
    for (let i = 0; i < 6; i++) {
      if (i === 0) bench.poll();
      pauses[i] = (bench.do().wakeAtMs as number) - bench.nowMs;
      expect(bench.wait(pauses[i] as number).poll).toBe(true);
      bench.do({ type: "poll-failed", message: "Socket timed out" });
    }
    expect(pauses.slice(1)).toEqual([5_000, 10_000, 20_000, 40_000, 60_000]);
    expect(bench.phases()).toEqual(["up", "up"]);
  });
});

describe("requests that can never run", () => {
  it("are reported to waiting callers with the queue's reason", () => {
    const bench = new Bench();
    const refs = bench.submit(bench.do({ type: "scale", requestId: 1, jobs: 2 }));
    bench.do({ type: "wait", requestId: 2, workers: 2, timeoutMs: 60_000 });
    for (const ref of refs) bench.setStatus(ref, { reason: "PartitionConfig", isHopeless: true });
    const out = bench.poll();
    expect(out.replies).toMatchObject([{ requestId: 2, code: "WORKERS_NOT_STARTED" }]);
    expect(JSON.stringify(out.replies)).toContain("PartitionConfig");
  });

  it("are reported to the scheduler until they are resolved", () => {
    const bench = new Bench();
    const refs = bench.submit(bench.do({ type: "scale", requestId: 1, jobs: 2 }));
    const [first, second] = refs as [JobRef, JobRef];
    const waiting = { coming: 2, why: "In the queue: 2 × PENDING.", never: false };
    expect(bench.poll().forecast).toEqual(waiting);
    expect(bench.poll().forecast).toBeNull();
    bench.setStatus(first, { reason: "PartitionConfig", isHopeless: true });
    expect(bench.poll().forecast).toMatchObject({
      coming: 1,
      why: expect.stringMatching(/^1 job can never run \(\d+_0\): the queue says PartitionConfig$/),
      never: true,
    });
    bench.setStatus(first, { reason: "", isHopeless: false });
    expect(bench.runs([first, second]).forecast).toEqual({ coming: 0, why: "", never: false });
  });
});

describe("time limits", () => {
  it("submits a replacement first, then retires the old job", () => {
    const { bench, refs } = running(1);
    const startMs = bench.nowMs;
    bench.setStatus(refs[0] as JobRef, { startMs, endMs: startMs + 3_600_000 });
    bench.poll();
    expect(bench.wait(3_600_000 - 121_000).submit).toEqual([]);
    const out = bench.wait(2_000);
    expect(out.submit).toHaveLength(1);
    expect(out.retire).toEqual([]);
    bench.runs(bench.submit(out));
    expect(bench.wait(70_000).retire).toHaveLength(1);
  });

  const hourMs = 3_600_000;
  const minuteMs = 60_000;

  it("starts no task that a job cannot finish, but lets running tasks continue", () => {
    const { bench, refs } = running(1);
    const endMs = bench.nowMs + hourMs;
    bench.setStatus(refs[0] as JobRef, { startMs: bench.nowMs, endMs });
    bench.poll();
    const see = (nextTaskMs: number) => {
      const bySlot = new Map(bench.workers);
      return bench.do({ type: "workers", bySlot, nextTaskMs });
    };
    // None has ended yet, and they have run for nearly as long as the job still may.
    bench.nowMs += 29 * minuteMs;
    expect(see(29 * minuteMs).retire).toEqual([]);
    bench.nowMs += minuteMs;
    const [retired] = see(30 * minuteMs).retire;
    expect(retired).toMatchObject({ withinMs: endMs - bench.nowMs, orphanResults: "wait" });
    // It takes its place until then, and the queue is not asked more often.
    const later = bench.wait(20 * minuteMs);
    expect([later.cancel, later.submit]).toEqual([[], []]);
    expect((bench.poll().wakeAtMs as number) - bench.nowMs).toBe(30_000);
    // The queue may know of its end before the scheduler does.
    bench.setStatus(refs[0] as JobRef, { state: "ending", word: "COMPLETING" });
    bench.submit(bench.poll());
    bench.workers.clear();
    expect([see(0).cancel, bench.phases()]).toEqual([[], ["draining", "queued"]]);
  });

  it("replaces a job that holds results and has no time for more tasks", () => {
    const { bench, refs } = running(1);
    bench.setStatus(refs[0] as JobRef, { startMs: bench.nowMs, endMs: bench.nowMs + hourMs });
    bench.poll();
    const see = (occupancyS: number) => {
      const [worker] = bench.workers.get(slotName(refs[0] as JobRef)) ?? [];
      const bySlot = new Map([[slotName(refs[0] as JobRef), [{ ...worker!, occupancyS }]]]);
      return bench.do({ type: "workers", bySlot, isFresh: true, nextTaskMs: 40 * minuteMs });
    };
    bench.nowMs += 30 * minuteMs;
    expect(see(1).retire).toHaveLength(1);
    expect(see(1).submit).toEqual([]);
    const out = see(0);
    expect([out.submit.length, out.cancel]).toEqual([1, []]);
  });

  it("attempts tasks that seem too long for any job, and warns once", () => {
    const { bench, refs } = running(1);
    bench.setStatus(refs[0] as JobRef, { startMs: bench.nowMs, endMs: bench.nowMs + hourMs });
    bench.poll();
    const see = () => {
      const bySlot = new Map(bench.workers);
      return bench.do({ type: "workers", bySlot, nextTaskMs: 2 * hourMs });
    };
    bench.nowMs += minuteMs;
    const first = see();
    expect(first.log.map(({ text }) => text)).toEqual([expect.stringContaining("longer walltime")]);
    expect([first.submit, first.retire, see().log]).toEqual([[], [], []]);
  });

  it("gives a worker something to do before it has to leave", () => {
    const { bench, refs } = running(1);
    const startMs = bench.nowMs - 10 * minuteMs;
    bench.setStatus(refs[0] as JobRef, { startMs, endMs: startMs + hourMs });
    bench.poll();
    const bySlot = new Map(bench.workers);
    const out = bench.do({ type: "workers", bySlot, nextTaskMs: 55 * minuteMs });
    expect(out.retire).toEqual([]);
    expect(bench.wait(5_000).retire).toHaveLength(1);
  });
});

describe("closing", () => {
  it("cancels all jobs with one command, and finishes when the queue is empty", () => {
    const { bench, refs } = running(2);
    const more = bench.submit(bench.do({ type: "scale", requestId: 2, jobs: 4 }));
    const out = bench.do({ type: "close", requestId: 3, drain: false });
    expect(out.cancel).toEqual([...refs, ...more]);
    expect(out.finished).toBe(false);
    bench.statuses.clear();
    bench.nowMs += 1_000;
    const end = bench.poll();
    expect(end.finished).toBe(true);
    expect(end.replies).toEqual([{ requestId: 3, type: "done" }]);
  });
});
