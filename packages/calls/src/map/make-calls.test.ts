// Running the calls of one task: each has its own outcome, time limits hold, and nothing leaks.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promiseHooks } from "node:v8";
import { AcmeError } from "@acme/protocol";
import { decodeError, decodeValue, encodeError } from "@acme/serialize";
import { expect, test } from "vitest";
import type { ResultStore } from "./call-job.js";
import { type CallsReport, reportIn, reportOrThrow } from "./calls-report.js";
import { runTaskCalls } from "./make-calls.js";
import { writeResults } from "./write-results.js";

const layout = { ownCount: 1, arguments: [{ from: "own", at: 0 } as const] };

function run(fn: (x: never) => unknown, xs: readonly unknown[], timeLimitMs?: number) {
  const rows = xs.map((x, i) => [i + 10, x] as const);
  return runTaskCalls({ fn: fn as never, calls: layout, timeLimitMs }, { attempt: 1, rows }, []);
}

const messages = ({ failures }: CallsReport) =>
  failures.map(({ at, error }) => `${at}: ${decodeError(error).message}`);

test("each call has its own value, its own failure and its own time", async () => {
  const report = await run(
    async (x: number) => {
      if (x === 2) throw new RangeError("two");
      return x * 10;
    },
    [1, 2, 3],
  );
  expect(report.values).toEqual([10, null, 30]);
  expect(messages(report)).toEqual(["1: two"]);
  expect(decodeError(report.failures[0]!.error)).toBeInstanceOf(RangeError);
  expect(report.durationsMs).toHaveLength(3);
});

test("a result that cannot be serialized fails only its own call", async () => {
  const values = [{ a: [1] }, new WeakMap(), new Map([["k", 1]]), undefined];
  const report = await run((at: number) => values[at], [0, 1, 2, 3]);
  expect(messages(report)).toEqual([expect.stringMatching(/^1: .*weak collection/)]);
  const encoded = report.encoded.map(({ at, frames }) => [at, decodeValue(frames)]);
  expect(encoded).toEqual([
    [0, values[0]],
    [2, values[2]],
  ]);
  expect(report.values[3]).toBeUndefined();
});

test("generators are collected as for any task", async () => {
  const report = await run(
    function* (x: number) {
      yield x;
      yield x + 1;
    },
    [5],
  );
  expect(report.values).toEqual([[5, 6]]);
});

test("the time limit ends infinite loops and promises that never settle", async () => {
  const stuck = (how: string): unknown => {
    if (how === "loop") for (;;);
    if (how === "promise") return new Promise(() => {});
    if (how === "atomics") Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    return how;
  };
  const report = await run(stuck, ["loop", "quick", "promise", "atomics", "last"], 100);
  expect(report.values).toEqual([null, "quick", null, null, "last"]);
  expect(messages(report)).toEqual(
    [0, 2, 3].map((at) => expect.stringContaining(`${at}: the call`)),
  );
  expect(decodeError(report.failures[0]!.error)).toMatchObject({ code: "CALL_TIMEOUT" });
});

test("a task with failed calls throws an error that carries its report", async () => {
  const picky = (x: number) => {
    if (x < 5) throw new RangeError(`${x} is too little`);
    return x;
  };
  expect(messages(await reportOrThrow(run(picky, [4, 5]), true))).toHaveLength(1);
  await expect(reportOrThrow(run(picky, [4, 5, 6]))).rejects.toThrow("(1 of 3 calls failed)");
  await expect(reportOrThrow(run(picky, [4]))).rejects.toThrow(/4 is too little$/);
  const error = await reportOrThrow(run(picky, [3, 4]), true).catch((e: unknown) => e);
  expect(error).toMatchObject({
    code: "CALLS_FAILED",
    message: "RangeError: 3 is too little (2 of 2 calls failed)",
  });
  const arrived = reportIn(decodeError(encodeError(error).frames)) as CallsReport;
  expect(messages(arrived)).toEqual(["0: 3 is too little", "1: 4 is too little"]);
  expect(arrived.durationsMs).toHaveLength(2);
  expect(reportIn(new Error("something else"))).toBeUndefined();
});

/** Keeps what it is given until there are two, and cannot keep 30. */
class TwoByTwo implements ResultStore {
  readonly flushed: number[][] = [];
  #waiting: number[] = [];

  find(index: number): unknown {
    return index === 13 ? "found" : undefined;
  }

  put(_index: number, value: unknown): undefined {
    this.#waiting.push(value as number);
  }

  get isDue(): boolean {
    return this.#waiting.length === 2;
  }

  async flush(): Promise<PromiseSettledResult<unknown>[]> {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.flushed.push(waiting);
    return Promise.allSettled(
      waiting.map(async (value) => {
        if (value === 30) throw new Error("no room");
        return `safe ${value}`;
      }),
    );
  }
}

function runInto(store: ResultStore, fn: (x: number) => unknown) {
  const rows = [0, 1, 2, 3, 4].map((x) => [x + 10, x] as const);
  return runTaskCalls({ fn: fn as never, calls: layout }, { attempt: 1, rows }, [], store);
}

test("results that are flushed together each get their own outcome", async () => {
  const store = new TwoByTwo();
  const report = await runInto(store, (x) => {
    if (x === 1) throw new RangeError("one");
    return x === 2 ? 30 : x;
  });
  expect(store.flushed).toEqual([[0, 30], [4]]);
  expect(report.values).toEqual(["safe 0", null, null, "found", "safe 4"]);
  expect(messages(report).sort()).toEqual(["1: one", "2: no room"]);
});

test("a synchronous call creates few promises, which async hooks make expensive", async () => {
  const payload = mkdtempSync(join(tmpdir(), "acme-promises-"));
  const origin = { runId: "run", codeHash: "code", fsync: true, seed: 0 };
  const job = {
    fn: (x: number) => x,
    calls: layout,
    name: "f",
    payload,
    origin,
    layout: null,
    dtype: null,
  };
  const rows = Array.from({ length: 200 }, (_, x) => [x, x] as const);
  let promises = 0;
  const stop = promiseHooks.onInit(() => void promises++);
  try {
    const { values } = await writeResults(job, { attempt: 1, rows });
    expect(values).toMatchObject(rows.map(([i]) => ({ file: `f_${i}.h5` })));
    expect(promises / rows.length).toBeLessThan(10);
  } finally {
    stop();
    rmSync(payload, { recursive: true });
  }
});

class Elsewhere extends AcmeError {
  readonly code = "RESCHEDULE";
}

test("a task that ends early still flushes its finished results", async () => {
  const store = new TwoByTwo();
  const running = runInto(store, (x) => {
    if (x === 1) throw new Elsewhere("elsewhere");
    return x;
  });
  await expect(running).rejects.toThrow("elsewhere");
  expect(store.flushed).toEqual([[0]]);
});
