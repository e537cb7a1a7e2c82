// Quick calls are batched into one task, invisibly: each has the result, the failure and the log
// that it would have alone.
import {
  appendFileSync,
  existsSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { ParallelMap, range } from "@acme/client";
import { beforeEach, expect, it } from "vitest";
import { needsProc } from "../skip-with-reason.js";
import { mapSite, temporaryFolder } from "./fixtures/map-site.js";

beforeEach(needsProc);

const site = mapSite();
const calls = 300;
const all = [...Array(calls).keys()];
const inMemory = () => ({ ...site.here(), output: "memory" }) as const;

const length = 5_000;
const scratches = [new Float64Array(length), Buffer.alloc(length)];
const fill = (x: number, { scratch }: { scratch: Float64Array | Buffer }) => scratch.fill(x % 256);

it.for(scratches)("keeps a result whose buffer the next call overwrites (%#)", async (scratch) => {
  const map = new ParallelMap(fill, range(calls), { scratch });
  const expected = all.map((x) => x % 256);
  const values = await map.compute(inMemory());
  expect(values.map((value) => value[0])).toEqual(expected);
  const { data } = await map.compute({ ...inMemory(), resultShape: [null, length] });
  expect(all.map((x) => data[x * length])).toEqual(expected);
});

/** A function whose call 150 returns what a module makes that this process has not loaded. */
function usingModule(text: string) {
  const path = join(temporaryFolder(), "late.mjs");
  writeFileSync(path, text);
  const url = pathToFileURL(path).href;
  return async (x: number) => (x === 150 ? new (await import(url)).Point(x) : x);
}

const point = "export class Point { constructor(x) { this.x = x } twice() { return 2 * this.x } }";

it("returns an instance whose class has to be loaded first", async () => {
  const values = await new ParallelMap(usingModule(point), range(calls)).compute(inMemory());
  expect(values[150].twice()).toBe(300);
});

it("fails only the call whose result the client cannot deserialize", async () => {
  const fn = usingModule(`if (process.pid === ${process.pid}) throw new Error("no"); ${point}`);
  const run = new ParallelMap(fn, range(calls)).run({ ...inMemory(), onError: "continue" });
  const failed = [];
  for await (const call of run) if (call.status === "failed") failed.push(call);
  expect(failed).toMatchObject([{ index: 150, error: { code: "MODULE_FAILED" } }]);
  expect(run.report.done).toBe(calls - 1);
});

it("logs output that calls print after they finish, and keeps no file open", async () => {
  const outputDir = temporaryFolder();
  function late(x: number) {
    if (x % 2 === 0) process.stdout.write("early\n");
    setTimeout(() => process.stdout.write("late\n"), 20);
    return x;
  }
  await new ParallelMap(late, range(calls)).compute({ ...site.here(), outputDir });
  const log = (x: number) => readFileSync(join(outputDir, `.acme/logs/late_${x}.log`), "utf8");
  const expected = all.map((x) => (x % 2 === 0 ? "early\nlate\n" : "late\n"));
  await expect.poll(() => all.map(log)).toEqual(expected);
  const openFiles = (pid: number) =>
    readdirSync(`/proc/${pid}/fd`).map((fd) => readlinkSync(`/proc/${pid}/fd/${fd}`));
  await expect
    .poll(() =>
      site.cluster.workerPids.flatMap(openFiles).filter((path) => path.startsWith(outputDir)),
    )
    .toEqual([]);
});

it.for(["memory", "files"] as const)(
  "reports a slow call among quick ones before the next slow one ends (%s)",
  async (output) => {
    const folder = temporaryFolder();
    const [made, reported] = [join(folder, "made"), join(folder, "told")];
    async function uneven(x: number) {
      appendFileSync(made, `${x} `);
      if (x === 150) await sleep(600);
      while (x === 151 && !existsSync(reported)) await sleep(10);
      if (x === 149) throw new Error("before the slow one");
      return x;
    }
    const where = output === "files" ? { outputDir: join(folder, "out") } : {};
    const signal = AbortSignal.timeout(30_000);
    const run = new ParallelMap(uneven, range(calls)).run({
      ...site.here(),
      ...where,
      output,
      signal,
      onError: "continue",
    });
    for await (const call of run) {
      if (call.index === 150) writeFileSync(reported, "");
      if ("value" in call) expect(call.value).toBe(call.index);
    }
    expect(run.report).toMatchObject({ done: calls - 1, failed: 1, retried: 0 });
    const numbers = readFileSync(made, "utf8").trim().split(" ").map(Number);
    expect(numbers.sort((a, b) => a - b)).toEqual(all);
  },
);
