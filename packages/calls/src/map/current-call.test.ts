// The context of a call, and where its output goes.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { seed31Of, seedOf } from "@acme/runtime/values";
import { decodeError } from "@acme/serialize";
import { expect, test } from "vitest";
import { callLimits } from "../limits.js";
import { seedSourceFromKey } from "../seeds.js";
import { getTaskContext } from "../task-context.js";
import { type ContextRules, CurrentCall } from "./current-call.js";
import { temporaryFolder } from "./fixtures/temporary-folder.js";
import { runTaskCalls } from "./make-calls.js";

const rules: ContextRules = { name: "f", seed: 7, outputDir: "/out", logs: null, isShown: false };
const callOf = (index: number, more: Partial<ContextRules> = {}) =>
  new CurrentCall({ ...rules, ...more }, { index, attempt: 1, timeLimitMs: undefined });

test("every call has a distinct, reproducible seed", () => {
  const seeds = Array.from({ length: 100_000 }, (_, i) => seedOf(7, i));
  expect(new Set(seeds).size).toBe(seeds.length);
  expect(seeds.every((seed) => Number.isInteger(seed) && seed >= 0 && seed < 2 ** 32)).toBe(true);
  expect(seedOf(7, 3)).toBe(seeds[3]);
  expect(seedOf(8, 3)).not.toBe(seeds[3]);
  // Neighbours have nothing in common: half of all bits differ.
  let bits = 0;
  for (let i = 1; i < 1_000; i++) {
    for (let rest = (seeds[i]! ^ seeds[i - 1]!) >>> 0; rest > 0; rest >>>= 1) bits += rest & 1;
  }
  expect(bits / 999).toBeGreaterThan(15);
  expect(bits / 999).toBeLessThan(17);
});

test("seeds match those of earlier releases", () => {
  expect([seedOf(7, 0), seedOf(7, 3), seedOf(2 ** 32 - 1, 99_999)]).toEqual([
    1303805657, 1944741002, 3175594684,
  ]);
});

test("seeds of 31 bits fit signed integers, and differ for all calls of a run", () => {
  const seeds = Array.from({ length: 300_000 }, (_, i) => seed31Of(2 ** 32 - 5, i));
  expect(new Set(seeds).size).toBe(seeds.length);
  expect(seeds.every((seed) => Number.isInteger(seed) && seed >= 0 && seed < 2 ** 31)).toBe(true);
});

test("the key of a task gives its number and the seed of its map", () => {
  const run = "f-0b0f5c1e-5a4e-4f7e-9d57-123456789012";
  expect(seedSourceFromKey(`${run}-17`)).toEqual({
    runSeed: seedSourceFromKey(run).runSeed,
    index: 17,
  });
  expect(seedSourceFromKey(run).index).toBe(0);
  expect(seedSourceFromKey(run.replace("0b", "0c")).runSeed).not.toBe(
    seedSourceFromKey(run).runSeed,
  );
});

test("concurrent calls each see their own context, even after an await", async () => {
  const readContext = async () => {
    const before = getTaskContext().taskId;
    await new Promise((done) => setTimeout(done, 20 - before));
    const { taskId, seed, outputDir, attempt } = getTaskContext();
    return [before, taskId, seed, outputDir, attempt];
  };
  const all = await Promise.all([3, 4, 5].map((index) => callOf(index).run(readContext)));
  expect(all).toEqual([3, 4, 5].map((i) => [i, i, seedOf(7, i), "/out", 1]));
});

test("outside a map, a function gets the context of a first call", () => {
  expect(getTaskContext()).toMatchObject({ taskId: 0, seed: 0, attempt: 1, outputDir: undefined });
  expect(getTaskContext().signal.aborted).toBe(false);
});

test("a value returned after the time limit is discarded", async () => {
  const fn = async () => {
    const { signal } = getTaskContext();
    await new Promise((done) => signal.addEventListener("abort", done));
    return "half";
  };
  const job = { fn, calls: { ownCount: 0, arguments: [] }, timeLimitMs: 20 };
  const report = await runTaskCalls(job, { attempt: 1, rows: [[0], [1], [2]] }, []);
  expect(report.values).toEqual([null, null, null]);
  expect(decodeError(report.failures[0]!.error)).toMatchObject({ code: "CALL_TIMEOUT" });
});

test("each call has a size-limited log file, whose end is kept for the report", async () => {
  const logs = join(temporaryFolder(), "logs");
  const call = callOf(2, { logs, isShown: true });
  call.run(() => {
    getTaskContext().log("%s of %d", "line", 1, { a: [1] });
    getTaskContext().log("x".repeat(callLimits.logBytes));
    getTaskContext().log("the end");
  });
  call.close();
  expect(readdirSync(logs)).toEqual(["f_2.log"]);
  const text = readFileSync(join(logs, "f_2.log"), "utf8");
  expect(text).toMatch(/^line of 1 \{ a: \[ 1 \] \}\n/);
  expect(text).toMatch(/more than \d+ bytes are not kept\n$/);
  expect(text.length).toBeLessThan(callLimits.logBytes);
  expect(call.logTail).toMatch(/x\nthe end\n$/);
  expect(call.logTail.length).toBe(callLimits.logTailChars);
  expect(call.shownLog.length).toBe(callLimits.logShownChars);
});

test("the report has each call's output, and the log tail of a failed call", async () => {
  const calls = { ownCount: 1, arguments: [{ from: "own", at: 0 } as const] };
  const fn = (x: number) => {
    getTaskContext().log(`began ${x}`);
    if (x === 6) throw new Error("six");
    return x;
  };
  const job = { fn: fn as never, calls, context: { ...rules, isShown: true } };
  const sent = { attempt: 2, rows: [[0, 5] as const, [1, 6] as const] };
  const report = await runTaskCalls(job, sent, []);
  expect(report.failures).toMatchObject([{ at: 1, logTail: "began 6\n" }]);
  expect(report.logs).toEqual([
    { at: 0, text: "began 5\n" },
    { at: 1, text: "began 6\n" },
  ]);
});
