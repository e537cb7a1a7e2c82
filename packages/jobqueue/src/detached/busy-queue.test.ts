// Detached runs on a simulated busy cluster: whatever the site's rules and the mishaps, they finish, with one
// coordinator at a time, few submissions and no job left. ACME_TEST_SEED and ACME_TEST_RUNS choose other runs.
import { describe, expect, it, vi } from "vitest";
import {
  arrayFinishMs,
  hour,
  minute,
  randomNumbers,
  type Site,
} from "./fixtures/simulated-queue.js";
import { type Mishap, type Scenario, SimulatedRun } from "./fixtures/simulated-run.js";

const { ACME_TEST_SEED: firstSeed = 1, ACME_TEST_RUNS: runs = 200 } = process.env;
const seeds = Array.from({ length: Number(runs) }, (_, at) => 1_000 * Number(firstSeed) + 10 * at);
/** Each run takes about 50 ms, so only the comparison with an array has them all by default. */
const fewer = process.env.ACME_TEST_RUNS === undefined ? seeds.slice(0, 50) : seeds;
vi.setConfig({ testTimeout: 600_000 });

const unlimited = Number.POSITIVE_INFINITY;

const quiet: Site = {
  waitMs: 2_000,
  walltimeMs: 30 * minute,
  maxRunning: unlimited,
  maxSubmitted: unlimited,
  nodesMaySubmit: true,
  unanswered: 0,
};

const calls = (count: number, ms: number) => new Array<number>(count).fill(ms);
const play = (scenario: Partial<Scenario>, site: Partial<Site> = {}) =>
  new SimulatedRun({
    seed: 1,
    callsMs: calls(12, 10 * minute),
    workers: 3,
    ...scenario,
    site: { ...quiet, ...site },
  }).play();

function chooser(seed: number) {
  const random = randomNumbers(seed + 5);
  return { random, pick: <T>(...values: T[]) => values[Math.floor(random() * values.length)] as T };
}

function busyScenario(seed: number): Scenario {
  const { random, pick } = chooser(seed);
  const walltimeMs = pick(0.5, 1, 2) * hour;
  const site = {
    ...quiet,
    walltimeMs,
    waitMs: pick(1, 2, 4) * hour,
    maxRunning: pick(1, 2, 4, unlimited),
  };
  const longestMs = walltimeMs * pick(0.05, 0.2, 0.6);
  const callsMs = calls(pick(4, 10, 20), 0).map(() =>
    Math.round(longestMs * (0.3 + 0.7 * random())),
  );
  return { seed, site, callsMs, workers: callsMs.length };
}

function troubledScenario(seed: number): Scenario {
  const { random, pick } = chooser(seed + 1);
  const { site, callsMs } = busyScenario(seed);
  const mishap = () =>
    pick<Mishap>(
      "preempted",
      "node-lost",
      "all-nodes-lost",
      "suspended",
      "others-suspended",
      "extended",
      "crash",
    );
  const fromMs = 1 + random() * 4 * hour;
  const rules = {
    waitMs: pick(2_000, 10 * minute, site.waitMs),
    maxSubmitted: pick(1, 2, 3, unlimited, unlimited),
    nodesMaySubmit: pick(true, true, false),
    unanswered: pick(0, 0.3),
    ...(random() < 0.4 && {
      closed: [fromMs, fromMs + 40 * minute, pick("too-many", "busy", "refused")] as const,
    }),
  };
  // Elsewhere only the background process can submit the next job.
  const mayBeAlone =
    rules.nodesMaySubmit && rules.maxSubmitted > 3 && !rules.closed && !rules.unanswered;
  return {
    seed,
    callsMs,
    site: { ...site, ...rules },
    workers: pick(1, 2, 4),
    lagMs: pick(0, 0, 3_000, 30_000),
    hasSupervisor: !mayBeAlone,
    mishaps: calls(pick(0, 1, 3), 0).map(
      () => [minute + random() * 20 * minute, mishap()] as const,
    ),
  };
}

function expectOrderly(run: SimulatedRun, state: string, label = ""): void {
  const found = { state: run.outcome?.state, left: run.queue.alive, violations: run.violations };
  expect(found, label).toEqual({ state, left: [], violations: [] });
  if (state === "done") expect(run.finished, label).toEqual(run.callsMs.map(() => 1));
}

it("finishes under every mix of site rules and mishaps", () => {
  for (const seed of fewer) {
    const scenario = troubledScenario(seed);
    const run = new SimulatedRun(scenario).play();
    const label = JSON.stringify(scenario);
    expectOrderly(run, "done", label);
    const { callsMs, workers, mishaps = [] } = scenario;
    // A job for each call and a standby for each job, and as many again for the workers that a mishap takes.
    expect(run.queue.jobs.size, label).toBeLessThanOrEqual(
      2 * (callsMs.length + workers * (1 + mishaps.length)),
    );
    expect(run.queue.attempts, label).toBeLessThan(50 + run.nowMs / (minute / 2));
  }
});

/** How much later than an array the runs have all their results, in queue waits. */
function delays(
  from: readonly number[],
  mostWorkers: number,
): { readonly median: number; readonly worst: number } {
  const all = from.map(busyScenario).map(({ site, seed, callsMs }) => {
    const workers = Math.min(mostWorkers, callsMs.length);
    const run = new SimulatedRun({ site, seed, callsMs, workers }).play();
    expectOrderly(run, "done", `seed ${seed}`);
    return ((run.computedMs as number) - arrayFinishMs(site, seed, callsMs, workers)) / site.waitMs;
  });
  all.sort((a, b) => a - b);
  return { median: all[all.length >> 1] as number, worst: all.at(-1) as number };
}

it("is no later than an array in the median, and never more than one queue wait", async ({
  annotate,
}) => {
  const { median, worst } = delays(seeds, 100);
  await annotate(`median ${median.toFixed(2)}, worst ${worst.toFixed(2)} queue waits later`);
  expect(median).toBeLessThanOrEqual(0);
  expect(worst).toBeLessThanOrEqual(1);
});

// The array has queued all its jobs at once, while the run queues new ones whenever its four reach their time limit.
it("is no later than a throttled array in the median if it is limited to four workers", async ({
  annotate,
}) => {
  const { median, worst } = delays(fewer, 4);
  await annotate(`median ${median.toFixed(2)}, worst ${worst.toFixed(2)} queue waits later`);
  expect(median).toBeLessThanOrEqual(0);
});

describe("without its background process", () => {
  it.each<[string, Partial<Site>, Partial<Scenario>]>([
    ["one running job", { maxRunning: 1 }, {}],
    ["two submitted jobs", { maxSubmitted: 2 }, {}],
    [
      "two submitted jobs that are busy until their end",
      { maxSubmitted: 2 },
      { callsMs: calls(6, 17 * minute) },
    ],
    ["waits longer than the walltime", { waitMs: 4 * hour }, {}],
    [
      "all nodes lost twice",
      {},
      {
        mishaps: [
          [minute, "all-nodes-lost"],
          [minute, "all-nodes-lost"],
        ],
      },
    ],
  ])("finishes with %s", (_, site, scenario) => {
    expectOrderly(play({ hasSupervisor: false, ...scenario }, site), "done");
  });
});

describe("when the batch system decides how long jobs run", () => {
  const expectOnce = (run: SimulatedRun) => {
    expectOrderly(run, "done");
    expect(run.started).toEqual(run.callsMs.map(() => 1));
  };
  /** Of the jobs that have run, in milliseconds. */
  const billed = ({ queue }: SimulatedRun) =>
    [...queue.jobs.values()].reduce(
      (sum, job) => sum + (job.startMs && job.endedMs - job.startMs),
      0,
    );

  it("finishes calls that outlast the walltime in jobs that were extended", () => {
    expectOnce(play({ callsMs: calls(3, 70 * minute), mishaps: [[20 * minute, "extended"]] }));
  });

  it.each(["suspended", "others-suspended"] as const)("starts no call twice: %s", (mishap) => {
    expectOnce(play({ callsMs: calls(5, 20 * minute), mishaps: [[5 * minute, mishap]] }));
  });

  it.each([2, 6])(
    "finishes %i calls that end after the warning, at the cost of an array",
    (count) => {
      const run = play({ callsMs: calls(count, 170_000), workers: 2 }, { walltimeMs: 3 * minute });
      expectOnce(run);
      expect(billed(run)).toBeLessThan(1.1 * count * 170_000);
    },
  );

  it.each([false, true])(
    "waits for a day while the limit is too low (refusing: %s)",
    (enforcesLimit) => {
      const run = play({}, { lowered: [minute, 24 * hour], enforcesLimit });
      expectOnce(run);
      expect(run.computedMs).toBeGreaterThan(24 * hour);
    },
  );
});

it.each([2_000, hour])(
  "is rarely refused by a quota of three jobs that wait for %i ms",
  (waitMs) => {
    const run = play({ callsMs: calls(9, 20 * minute), workers: 9 }, { maxSubmitted: 3, waitMs });
    expectOrderly(run, "done");
    const accepted = new Set([...run.queue.jobs.values()].map(({ ref }) => ref.jobId)).size;
    expect(run.queue.attempts - accepted).toBeLessThan(10 + run.nowMs / (10 * minute));
  },
);

it("waits for hours while other jobs of the user fill the quota", () => {
  expectOrderly(play({}, { closed: [1, 9 * hour, "too-many"] }), "done");
});

it("outlasts a quarter of an hour in which every job fails", () => {
  expectOrderly(play({ broken: [20 * minute, 35 * minute] }), "done");
});

it("dies after five rounds of jobs that fail, with growing pauses", () => {
  const run = play({ broken: [0, unlimited] });
  expectOrderly(run, "died");
  expect(run.queue.jobs.size).toBe(3 * 6);
  expect(run.outcome?.atMs).toBeGreaterThan(20 * minute);
});

it("dies after five rounds of jobs that are preempted before a call ends", () => {
  const run = play({ workers: 1, mishaps: calls(99, 0).map(() => [minute, "preempted"] as const) });
  expectOrderly(run, "died");
  expect(run.queue.jobs.size).toBe(6);
});

it("dies if the batch system refuses its jobs permanently", () => {
  expectOrderly(play({}, { closed: [1, unlimited, "refused"] }), "died");
});

it("submits nothing once it is cancelled", () => {
  for (const seed of fewer) {
    const scenario = troubledScenario(seed);
    const run = new SimulatedRun({
      ...scenario,
      mishaps: [[(seed % 7) * 10_000, "cancel"]],
    }).play();
    expectOrderly(run, "cancelled", JSON.stringify(scenario));
    expect(run.queue.jobs.size).toBe(run.jobsAtCancel);
  }
});
