// Resuming a run in this process: what counts as done, what is refused, and what is tidied.
import {
  appendFileSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { runPaths } from "@acme/runs";
import { expect, test } from "vitest";
import { endAsEarlierRun } from "../fixtures/earlier-run.js";
import { storeResult } from "../fixtures/store-result.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { zipInputs } from "../inputs/inputs.js";
import { range } from "../inputs/ranges.js";
import { describeRun } from "../status/describe-run.js";
import { restoreRun } from "../stored/restore-run.js";
import { serializeCode } from "../stored/stored-code.js";
import { RunSession } from "./run-session.js";

type F = (x: number, y?: unknown) => unknown;

function double(x: number, _all?: unknown): unknown {
  return x === 3 ? { not: "hdf5" } : Float64Array.of(x, 2 * x);
}

async function begin(outputDir: string, fn: F = double, args: unknown[] = [[0, 1, 2, 3, 4]]) {
  const inputs = zipInputs(fn as never, args);
  const files = await RunSession.open({ fn, inputs, options: { outputDir } });
  await files.accept();
  const compute = async (...indexes: number[]) => {
    for (const i of indexes) {
      const written = await storeResult(files.job, i, fn(inputs.row(i)[0] as number));
      files.recordResult(i, written, { worker: "w", ms: 1 });
    }
  };
  const end = () => files.close("done", inputs.count);
  return { files, compute, end };
}

const missing = ({ done }: RunSession) => range(5).filter((i) => !done.has(i));

test("a second session computes only the missing calls", async () => {
  const outputDir = temporaryFolder();
  const first = await begin(outputDir);
  expect(missing(first.files)).toEqual([0, 1, 2, 3, 4]);
  await first.compute(1, 3);
  await first.end();
  const second = await begin(outputDir);
  expect(missing(second.files)).toEqual([0, 2, 4]);
  expect(second.files).toMatchObject({ isNew: false, session: 1 });
  await second.compute(0, 2, 4);
  await second.end();
  const third = await begin(outputDir);
  expect(missing(third.files)).toEqual([]);
  expect(third.files.container.results.map((result) => result?.file)).toEqual(
    [0, 1, 2, 3, 4].map((i) => (i === 3 ? "double_3.msgpack" : `double_${i}.h5`)),
  );
  await third.end();
});

test("an earlier version's run that stored everything as float64 resumes as float64", async () => {
  const outputDir = temporaryFolder();
  const session = async (resultDtype: string | undefined, i: number) => {
    const inputs = zipInputs(double as never, [[0, 1]]);
    const options = { outputDir, resultShape: [null, 2], resultDtype };
    const files = await RunSession.open({ fn: double, inputs, options });
    try {
      await files.accept();
      files.recordResult(i, await storeResult(files.job, i, Float32Array.of(i, 1)));
    } finally {
      await files.close("done", 2);
    }
    return files.container.results.flatMap((result) => (result ? [result.dtype ?? "float64"] : []));
  };
  expect(await session("float64", 0)).toEqual(["float64"]);
  expect(await session(undefined, 1)).toEqual(["float64", "float64"]);
  await expect(session("float32", 1)).rejects.toThrow("resultDtype has changed");
});

test("result files, not the journal, decide which calls are done", async () => {
  const outputDir = temporaryFolder();
  const { journal: manifest } = runPaths(outputDir, { name: "double" });
  const first = await begin(outputDir);
  await first.compute(0, 1, 2, 3);
  await first.end();
  rmSync(join(outputDir, "double.h5"));
  const payload = join(outputDir, "double_payload");
  truncateSync(join(payload, "double_0.h5"), 100);
  writeFileSync(join(payload, ".double_4.h5.host.1.0.tmp"), "half");
  const tops = [".double.h5.host.1.0.tmp", ".provenance.json.host.1.0.tmp", ".g.h5.host.1.0.tmp"];
  for (const name of tops) writeFileSync(join(outputDir, name), "half");
  const lines = readFileSync(manifest, "utf8").split("\n");
  // Nothing of 1 and 3, half a line of 2, and a result that is not there.
  const kept = lines.filter((line) => !/"i":[123],/.test(line));
  const torn = lines.find((line) => line.includes('"i":2,'))?.slice(0, 60);
  const lie = lines
    .find((line) => line.includes('"i":2,'))
    ?.replace(/_2|"i":2/g, (x) => x.replace("2", "4"));
  writeFileSync(manifest, [...kept, lie, torn].join("\n"));
  const second = await begin(outputDir);
  expect(missing(second.files)).toEqual([0, 4]);
  // The last is of another function, whose process may live.
  expect(readdirSync(outputDir).filter((name) => name.endsWith(".tmp"))).toEqual(tops.slice(2));
  expect(second.files.done.get(2)).toMatchObject({ shapes: [[2]] });
  const visible = readdirSync(payload).filter((name) => name !== ".double.next-1");
  expect(visible.sort()).toEqual(["double_1.h5", "double_2.h5", "double_3.msgpack"]);
  await second.compute(0, 4);
  await second.end();
  const adopted = readFileSync(manifest, "utf8")
    .split("\n")
    .filter((line) => line.includes('"adopted":true'));
  expect(adopted).toHaveLength(3);
  const third = await begin(outputDir);
  expect(missing(third.files)).toEqual([]);
  await third.end();
});

test("other inputs are refused, and the first that differs is named", async () => {
  const outputDir = temporaryFolder();
  const first = await begin(outputDir, double, [[0, 1, 2, 3, 4], { a: 1 }]);
  await first.compute(0);
  await first.end();
  const other = (args: unknown[]) => begin(outputDir, double, args);
  await expect(other([[0, 1, 7, 3, 9], { a: 1 }])).rejects.toMatchObject({
    code: "INPUTS_CHANGED",
    index: 2,
    message: expect.stringContaining("call 2 has other arguments"),
  });
  await expect(other([[0, 1], { a: 1 }])).rejects.toThrow("5 calls then, 2 now");
  await expect(other([[0, 1, 2, 3, 4], { a: 2 }])).rejects.toThrow(
    "the shared arguments have changed",
  );
  await (await other([[0, 1, 2, 3, 4], { a: 1 }])).end();
});

test("refuses a changed function unless it is accepted, and records each result's version", async () => {
  const outputDir = temporaryFolder();
  const named = (fn: F) => Object.defineProperty(fn, "name", { value: "f" });
  const first = await begin(
    outputDir,
    named((x) => x),
  );
  await first.compute(0);
  await first.end();
  const fixed = named((x) => x + 0);
  await expect(begin(outputDir, fixed)).rejects.toMatchObject({
    code: "CODE_CHANGED",
    message: expect.stringMatching(/its source was edited.* accept /s),
  });
  const inputs = zipInputs(fixed as never, [[0, 1, 2, 3, 4]]);
  const options = { outputDir, resume: { acceptNewCode: true } };
  const second = await RunSession.open({ fn: fixed, inputs, options });
  expect(missing(second)).toEqual([1, 2, 3, 4]);
  const hashes = [second.done.get(0)?.codeHash, second.origin.codeHash];
  expect(new Set(hashes).size).toBe(2);
  await second.close("cancelled", 5);
  const third = await begin(outputDir, fixed);
  expect(third.files.done.get(0)?.codeHash).toBe(hashes[0]);
  await third.end();
});

test("the error names the captured variable that changed", async () => {
  const outputDir = temporaryFolder();
  const begun = (started: Date, factor: Float64Array, same = { a: [new Date(0)] }) =>
    begin(outputDir, function f(x) {
      return started.getTime() * (factor[0] ?? 0) * same.a.length * x;
    });
  const first = await begun(new Date(1), new Float64Array(500));
  await first.compute(0);
  await first.end();
  const changed = (name: string) =>
    `of f (the captured variable '${name}' has a different value). Give`;
  await expect(begun(new Date(2), new Float64Array(500))).rejects.toThrow(changed("started"));
  await expect(begun(new Date(1), new Float64Array(500).fill(1))).rejects.toThrow(
    changed("factor"),
  );
  await (await begun(new Date(1), new Float64Array(500))).end();
});

test("a run with the former code hash resumes, and records the current hash", async () => {
  const outputDir = temporaryFolder();
  const usesModules = (x: number) => zipInputs.length + x;
  const first = await begin(outputDir, usesModules);
  const run = () => JSON.parse(readFileSync(first.files.paths.run, "utf8"));
  const { hash, formerHash = hash, frames } = await serializeCode(usesModules);
  expect(formerHash).not.toBe(hash);
  await endAsEarlierRun(first.files, 2, { sha256: formerHash, frames });
  const second = await begin(outputDir, usesModules);
  expect(missing(second.files)).toEqual([1, 2, 3, 4]);
  expect(second.files.done.get(0)?.codeHash).toBe(formerHash);
  await second.end();
  expect(run().code).toMatchObject([{ sha256: formerHash, stored: hash }]);
});

test("refuses a run whose owner is alive, and takes over one whose owner is dead", async () => {
  const outputDir = temporaryFolder();
  const first = await begin(outputDir);
  await expect(begin(outputDir)).rejects.toMatchObject({ code: "RUN_IN_USE", pid: process.pid });
  const path = join(outputDir, ".acme", "owner-1.json");
  const token = JSON.parse(readFileSync(path, "utf8")) as Record<string, unknown>;
  // A process that was given the id of one that is dead, and one of another host, silent for long.
  writeFileSync(path, JSON.stringify({ ...token, birth: `${token.birth}1` }));
  const second = await begin(outputDir);
  await first.end();
  expect(first.files.lost.reason).toMatchObject({
    code: "RUN_FOLDER_LOST",
    message: expect.stringContaining("another process has taken the run over"),
  });
  await second.end();
});

test("only one of several concurrent sessions becomes the owner", async () => {
  const outputDir = temporaryFolder();
  await (await begin(outputDir)).end();
  const tries = await Promise.allSettled(Array.from({ length: 8 }, () => begin(outputDir)));
  const won = tries.filter(({ status }) => status === "fulfilled");
  expect(won).toHaveLength(1);
  for (const one of tries) {
    if (one.status === "rejected") expect(one.reason).toMatchObject({ code: "RUN_IN_USE" });
    else await one.value.end();
  }
});

test("functions that share a folder have records of their own", async () => {
  const outputDir = temporaryFolder();
  const triple = (x: number) => 3 * x;
  const first = await begin(outputDir);
  const second = await begin(outputDir, triple);
  await first.compute(0);
  await second.compute(0, 1);
  await first.end();
  await second.end();
  const again = [await begin(outputDir), await begin(outputDir, triple)];
  expect(again.map(({ files }) => missing(files).join())).toEqual(["1,2,3,4", "2,3,4"]);
  for (const { end } of again) await end();
  await expect(restoreRun(outputDir, {})).rejects.toThrow("holds runs of double, triple");
  const ways = 'say which, as in { name: "double" } or --name double';
  await expect(restoreRun(outputDir, {})).rejects.toThrow(ways);
  expect((await restoreRun(outputDir, { name: "triple" })).fn(2 as never)).toBe(6);
  expect([first.files.nameInFolder, second.files.nameInFolder]).toEqual([undefined, "triple"]);
});

test("functions that share a folder have separate failure files", async () => {
  const outputDir = temporaryFolder();
  const run = async (fn: F, error?: Error) => {
    const { files, end } = await begin(outputDir, fn);
    const where = { attempts: 1, worker: "w", host: "h", jobId: "", logTail: "" };
    if (error !== undefined) files.recordFailure({ index: 2, args: [2], error, ...where });
    await end();
    return readdirSync(outputDir).filter((name) => name.startsWith("failures"));
  };
  const plot = (x: number) => x;
  expect(await run(double, new Error("no fit"))).toEqual(["failures.json"]);
  expect(await run(plot)).toEqual(["failures.json"]);
  expect(await run(plot, new Error("no ink"))).toEqual(["failures.json", "failures_plot.json"]);
  const reported = readFileSync(join(outputDir, "failures_plot.json"), "utf8");
  expect(JSON.parse(reported)).toMatchObject({ function: "plot", failed: 1 });
  expect((await describeRun(outputDir, { name: "plot" })).failuresFile).toMatch(/failures_plot/);
  expect(await run(double)).toEqual(["failures_plot.json"]);
});

test("function and inputs come back from the folder", async () => {
  const outputDir = temporaryFolder();
  const first = await begin(outputDir, double, [[0, 1, 2, 3, 4], new Map([["a", 1n]])]);
  await first.compute(2);
  await first.end();
  const { fn, inputs, options } = await restoreRun(outputDir, {});
  expect(fn(4 as never)).toEqual(Float64Array.of(4, 8));
  expect(inputs.row(3)).toEqual([3]);
  expect(inputs.shared).toEqual([new Map([["a", 1n]])]);
  const files = await RunSession.open({ fn, inputs, options });
  expect(missing(files)).toEqual([0, 1, 3, 4]);
  await files.close("done", 5);
});

test("a missing folder and a folder without a run give different errors", async () => {
  const folder = temporaryFolder();
  await expect(restoreRun(folder, {})).rejects.toThrow("holds no run");
  await expect(restoreRun(join(folder, "x"), {})).rejects.toThrow("there is no such folder");
});

test("without fsync, recomputes results that the journal does not confirm", async () => {
  const outputDir = temporaryFolder();
  const inputs = zipInputs(double as never, [[0, 1, 2]]);
  const options = { outputDir, fsync: false };
  const files = await RunSession.open({ fn: double, inputs, options });
  for (const i of [0, 1, 2]) {
    const written = await storeResult(files.job, i, double(i));
    if (i < 2) files.recordResult(i, written);
  }
  await files.close("cancelled", 3);
  const damaged = join(outputDir, "double_payload", "double_1.h5");
  const bytes = readFileSync(damaged);
  bytes.fill(0, 48, 64);
  writeFileSync(damaged, bytes);
  // It has a copy of the result.
  rmSync(join(outputDir, "double.h5"));
  const again = await RunSession.open({ fn: double, inputs, options });
  expect(missing(again)).toEqual([1, 2, 3, 4]);
  await again.close("cancelled", 3);
});

test("provenance.json records every session", async () => {
  const outputDir = temporaryFolder();
  const first = await begin(outputDir);
  await first.files.begin({ scheduler: "tls://here:1", origin: "a test" });
  await first.compute(0);
  const where = { attempts: 1, worker: "w", host: "node7", jobId: "", logTail: "" };
  first.files.recordFailure({ index: 1, args: [1], error: new RangeError("too far"), ...where });
  await first.end();
  const second = await begin(outputDir);
  await second.files.begin({ scheduler: "tls://here:2" });
  await second.compute(1);
  await second.end();
  const reported = JSON.parse(readFileSync(join(outputDir, "provenance.json"), "utf8"));
  expect(reported).toMatchObject({
    function: "double",
    count: 5,
    seed: first.files.origin.seed,
    inputs: { sha256: expect.stringMatching(/^[0-9a-f]{64}$/) },
    sessions: [
      {
        session: 1,
        scheduler: "tls://here:1",
        found: 0,
        calls: { computed: 1, failed: 1, hosts: ["node7"] },
      },
      { session: 2, scheduler: "tls://here:2", found: 1, calls: { computed: 1, failed: 0 } },
    ],
  });
  expect(readdirSync(join(outputDir, ".acme", "errors"))).toEqual([]);
});

test("reads the valid part of a journal that another process appended to", async () => {
  const outputDir = temporaryFolder();
  const first = await begin(outputDir);
  await first.compute(0, 1);
  await first.end();
  const { journal: manifest } = runPaths(outputDir, { name: "double" });
  appendFileSync(
    manifest,
    'null\n{"state":"done","i":"x"}\n{"state":"done","i":1,"file":3}\n[]\n{"sta',
  );
  const second = await begin(outputDir);
  expect(missing(second.files)).toEqual([2, 3, 4]);
  await second.end();
});
