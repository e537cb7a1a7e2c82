// Adopting jobs that existed before this process, and leaving jobs to the next one.
import { describe, expect, it } from "vitest";
import type { JobStatus } from "../drivers/driver.js";
import { Bench } from "./fixtures/bench.js";
import { newOutbox, type ReconcileEvent, type ReconcileOutbox } from "./outbox.js";
import { jobs, newState } from "./state.js";
import { step } from "./step.js";

const refs = [0, 1].map((index) => ({ jobId: "7", index }));
const found = refs.map((ref) => ({ ref }));
const runs = (ref: JobStatus["ref"]): JobStatus => ({
  ref,
  state: "running",
  outcome: null,
  word: "RUNNING",
  reason: "",
  isHopeless: false,
  isPreempted: false,
  exitCode: null,
  signal: null,
  nodes: "n1",
  startMs: 1,
  endMs: null,
  restarts: 0,
  comment: "",
});
const sight = { address: "tls://a", status: "running", occupancyS: 0, storedBytes: 0 };

function bench() {
  const state = newState({ processes: 1 });
  const at = (nowMs: number, ...events: ReconcileEvent[]): ReconcileOutbox => {
    const out = newOutbox();
    step(state, events, nowMs, out);
    return out;
  };
  const phases = () => jobs(state).now.map(({ phase }) => phase);
  return { state, at, phases };
}

it("sends the scheduler a new forecast", () => {
  const { at } = bench();
  at(1_000, { type: "adopt", jobs: 1, found: found.slice(0, 1) });
  const bySlot = new Map([["7_0", [sight]]]);
  const out = at(2_000, { type: "workers", bySlot });
  expect(out.forecast).toEqual({ coming: 0, why: "", never: false });
});

it("polls adopted jobs, and replaces those that have ended", () => {
  const { at, phases } = bench();
  const first = at(1_000, { type: "adopt", jobs: 2, found });
  expect([first.poll, first.submit]).toEqual([true, []]);
  const bySlot = new Map([["7_0", [sight]]]);
  const statuses = [runs(refs[0] as (typeof refs)[0])];
  const asked = { type: "polled", askedMs: 1_500, statuses } as const;
  at(2_000, { type: "workers", bySlot }, asked);
  expect(phases()).toEqual(["up"]);
  expect(at(5_000).submit).toEqual([{ submission: 1, count: 1 }]);
});

it("detaches once nothing is in progress, and starts nothing new", () => {
  const { at } = bench();
  const [{ submission } = { submission: -1 }] = at(1_000, {
    type: "scale",
    requestId: 1,
    jobs: 2,
  }).submit;
  expect(at(1_100, { type: "detach", requestId: 2 }).replies).toEqual([]);
  const out = at(1_200, { type: "submitted", submission, refs });
  expect(out.replies).toContainEqual({ requestId: 2, type: "done" });
  const gone = at(60_000, { type: "polled", askedMs: 59_000, statuses: [] });
  expect([gone.submit, gone.replies]).toEqual([[], []]);
});

it("continues as before if the detach request is aborted", () => {
  const { at } = bench();
  at(1_000, { type: "scale", requestId: 1, jobs: 1 }, { type: "detach", requestId: 2 });
  const out = at(1_100, { type: "request-gone", requestId: 2 });
  expect(out.submit).toEqual([{ submission: 0, count: 1 }]);
});

it("does not detach while closing", () => {
  const { at } = bench();
  at(1_000, { type: "adopt", jobs: 1, found: found.slice(0, 1) });
  at(1_100, { type: "close", requestId: 1, drain: false });
  expect(at(1_200, { type: "detach", requestId: 2 }).replies).toEqual([
    { requestId: 2, type: "failed", code: "CLOSED", message: "the cluster is being closed" },
  ]);
});

describe("a submission without an answer", () => {
  const tag = "acme:x";
  const busy = { type: "submit-failed", why: "busy", message: "Socket timed out" } as const;

  function unanswered() {
    const bench = new Bench({ tag, nonWorkerJobs: ["5_0"] });
    bench.setStatus({ jobId: "5", index: 0 }, { state: "running", comment: tag });
    bench.do({ type: "scale", requestId: 1, jobs: 2 });
    const out = bench.do({ ...busy, submission: 0 });
    expect([out.replies, out.submit]).toEqual([[], []]);
    return bench;
  }

  const appear = (bench: Bench, jobId: string) => {
    for (const index of [0, 1]) bench.setStatus({ jobId, index }, { comment: tag });
  };

  it("is repeated if its jobs are not in the queue", () => {
    const bench = unanswered();
    expect(bench.wait(10_000)).toMatchObject({ poll: true, submit: [] });
    expect(bench.poll().submit).toEqual([{ submission: 1, count: 2 }]);
  });

  it("is not repeated if its jobs appear, which are adopted", () => {
    const bench = unanswered();
    bench.wait(10_000);
    appear(bench, "12");
    const out = bench.poll();
    expect(out.submit).toEqual([]);
    expect(out.replies).toEqual([{ requestId: 1, type: "done" }]);
    expect(bench.phases()).toEqual(["queued", "queued"]);
  });

  it("cancels surplus jobs that appear after it was repeated", () => {
    const bench = unanswered();
    bench.wait(10_000);
    const refs = bench.submit(bench.poll());
    bench.nowMs += 2_000;
    bench.runs(refs);
    bench.nowMs += 30_000;
    appear(bench, "99");
    expect(bench.poll().cancel.map(({ jobId }) => jobId)).toEqual(["99", "99"]);
  });

  it("leaves no jobs if the cluster closes before the outcome is known", () => {
    const bench = unanswered();
    expect(bench.do({ type: "close", requestId: 2, drain: false }).finished).toBe(false);
    expect(bench.wait(10_000)).toMatchObject({ finished: false, poll: true });
    appear(bench, "12");
    expect(bench.poll().cancel).toHaveLength(2);
    for (const index of [0, 1]) bench.statuses.delete(`12_${index}`);
    bench.nowMs += 1_000;
    expect(bench.poll().finished).toBe(true);
  });
});
