// A short fuzzing run for every commit, with fixed seeds. The long run, `node e2e/dist/soak/main.js
// fuzz`, tries new seeds.
import { expect, it } from "vitest";
import { firstInCi } from "../soak-mode.js";
import { fuzzPacked } from "./packed.js";
import { fuzzProcesses } from "./run.js";
import { fuzzSchedulerCore } from "./scheduler-core.js";
import { fuzzWorkerCore } from "./worker-core.js";

const seeds = [1, 2, 3, 4, 5, 6];
/** Ops that a run has not sent; none may be in all of them. */
const missed: (readonly string[])[] = [];

it.each(seeds)("the scheduler's core keeps its invariants, seed %i", (seed) => {
  const { accepted, refused, counts } = fuzzSchedulerCore(seed, 1_500);
  expect(accepted).toBeGreaterThan(500);
  expect(refused).toBeGreaterThan(100);
  missed.push(counts.missing(["scheduler rpc", "client stream", "worker stream"]));
});

it("sends every op to the scheduler's core", () => {
  expect(missed.length).toBe(seeds.length);
  expect(inAll(missed.splice(0))).toEqual([]);
});

it.each(seeds)("the worker's core keeps its invariants, seed %i", (seed) => {
  const { accepted, refused, counts } = fuzzWorkerCore(seed, 600);
  expect(accepted).toBeGreaterThan(200);
  expect(refused).toBeGreaterThan(50);
  missed.push(counts.missing(["worker rpc", "scheduler stream"]));
});

it("sends every op to the worker's core", () => {
  expect(inAll(missed)).toEqual([]);
});

const inAll = (lists: readonly (readonly string[])[]): string[] =>
  (lists[0] ?? []).filter((one) => lists.every((list) => list.includes(one)));

it.each(firstInCi(1, [103_521_789, 1]))("decoders reject corrupt input, seed %i", async (seed) => {
  const report = await fuzzPacked({ seed, inputs: 5_000 });
  expect(report.alarms).toEqual([]);
  expect(report.unclear).toEqual({});
  expect(report.opened).toBeGreaterThan(1_000);
  expect(report.refused).toBeGreaterThan(1_000);
});

const known = { seed: 7, calmMs: 1_500 };

const modes = [
  { ...known, mode: "beside", inputs: 6_000, validate: false },
  { ...known, mode: "harsh", inputs: 3_000, validate: true, seed: 8 },
] as const;

it.each(firstInCi(1, modes))(
  "real processes survive $inputs inputs, $mode, seed $seed",
  async (options) => {
    const report = await fuzzProcesses(options);
    expect(report.alarms).toEqual([]);
    expect(report.wrong).toEqual([]);
    expect(report.exitCodes).toEqual({ scheduler: 0, worker: 0 });
    expect(report.spoilt).toBeGreaterThan(report.inputs / 2);
    expect(report.memoryMB["scheduler heap"]?.end).toBeGreaterThan(5);
    // Its bounded histories may take about 20 MB, depending on how the sessions interleave.
    expect(report.memoryMB["scheduler heap"]?.growth).toBeLessThan(25);
    expect(report.missingOps.filter((op) => options.mode === "harsh" || !isHarmful(op))).toEqual(
      [],
    );
  },
);

/** Not sent beside a good client. */
const isHarmful = (name: string): boolean => /restart|nanny rpc|worker rpc: terminate/.test(name);
