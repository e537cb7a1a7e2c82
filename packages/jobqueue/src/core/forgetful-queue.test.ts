// How the reconcile loop handles batch systems that forget jobs as soon as they end, or do not
// report how they ended.
import { describe, expect, it } from "vitest";
import type { JobRef } from "../drivers/driver.js";
import { Bench, running } from "./fixtures/bench.js";
import { slotName } from "./state.js";

describe("a queue that forgets jobs as soon as they have ended", () => {
  it("has working jobs replaced without limit, however they ended", () => {
    const { bench, refs } = running(5);
    for (const ref of refs) bench.statuses.delete(slotName(ref));
    bench.workers.clear();
    bench.nowMs += 10_000;
    const out = bench.poll();
    expect(out.notifications.filter(({ type }) => type === "error")).toEqual([]);
    expect(out.submit).toEqual([{ submission: 1, count: 5 }]);
  });

  it("gets no more jobs after several end before their workers connect", () => {
    const bench = new Bench();
    let out = bench.do({ type: "scale", requestId: 1, jobs: 4 });
    const refs = bench.submit(out);
    for (const ref of refs) bench.setStatus(ref, { state: "running" });
    bench.nowMs += 2_000;
    bench.poll();
    bench.statuses.clear();
    bench.nowMs += 2_000;
    out = bench.poll();
    expect(out.notifications).toMatchObject([{ type: "error", code: "JOBS_FAILED" }]);
  });

  it("may report that a job has ended without a reason", () => {
    const { bench, refs } = running(4);
    for (const ref of refs) bench.setStatus(ref, { state: "ended", outcome: null });
    bench.nowMs += 10_000;
    const out = bench.poll();
    expect(out.notifications.filter(({ type }) => type === "error")).toEqual([]);
    expect(out.submit).toEqual([{ submission: 1, count: 4 }]);
    const fresh = bench.submit(out);
    for (const ref of fresh) bench.setStatus(ref, { state: "ended", outcome: null });
    bench.nowMs += 1_000;
    expect(bench.poll().notifications).toMatchObject([{ type: "error", code: "JOBS_FAILED" }]);
  });

  it("need not report end times, which follow from the requested walltime", () => {
    const { bench, refs } = running(1, { walltimeMs: 3_600_000 });
    const [ref] = refs as [JobRef];
    bench.setStatus(ref, { startMs: bench.nowMs });
    bench.poll();
    bench.nowMs += 3_500_000;
    expect(bench.poll().submit).toEqual([{ submission: 1, count: 1 }]);
  });
});
