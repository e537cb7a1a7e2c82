// The output and the error of one call, in runs that have ended and in one that is under way.
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { CurrentCall } from "@acme/calls";
import { appendLog, getLogPacks } from "@acme/runs/write";
import { expect, test } from "vitest";
import { runHere } from "../fixtures/run-here.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { zipInputs } from "../inputs/inputs.js";
import { each } from "../inputs/markers.js";
import type { ComputeMapOptions } from "../options/compute-options.js";
import { debugCall } from "../run/debug-call.js";
import { RunSession } from "../session/run-session.js";
import { readCallLog } from "./call-log.js";

function reading(folder: string, id: number, follow = false) {
  const pieces: string[] = [];
  const onOutput = (text: string) => void pieces.push(text);
  const outcome = readCallLog(folder, id, { follow, onOutput, onWaiting: () => onOutput("…") });
  return { pieces, outcome };
}

/** A session of the run that `runHere` makes of two values. */
async function begin(options: ComputeMapOptions, args: readonly unknown[] = [[0, 1]]) {
  const fn = function f(x: never, y: never) {
    return [x, y];
  };
  const session = await RunSession.open({ fn, inputs: zipInputs(fn, args), options });
  await session.begin({ origin: "this process", scheduler: "" });
  return session;
}

test("an error has its stack for as long as any record has it", async () => {
  const error = Object.assign(new RangeError("far"), { stack: "RangeError: far\n    at fit" });
  const { folder } = await runHere([1, error]);
  const failed = { state: "failed", host: "node7", attempt: 1, error: error.stack };
  expect(await reading(folder, 1).outcome).toEqual(failed);
  const earlier = { name: "Error", message: "earlier", stack: "Error: earlier" };
  writeFileSync(join(folder, ".acme/errors/f_1.json"), JSON.stringify(earlier));
  expect(await reading(folder, 1).outcome).toEqual(failed);
  rmSync(join(folder, "failures.json"));
  expect(await reading(folder, 1, true).outcome).toEqual({ ...failed, error: "RangeError: far" });
  await expect(reading(folder, 2).outcome).rejects.toThrow(/has no call 2: .* from 0 to 1$/);
});

test("following waits for the new attempt of a call that had failed, and splits no character", async () => {
  const options = { outputDir: temporaryFolder(), output: "packed" } as const;
  await runHere([1, new Error("first")], options);
  const session = await begin(options);
  const print = (bytes: Buffer) =>
    appendLog(getLogPacks(session.job, session.paths.logs)!, 1, bytes);
  const { pieces, outcome } = reading(options.outputDir, 1, true);
  await expect.poll(() => pieces).toEqual(["…"]);
  print(Buffer.from("aé").subarray(0, 2));
  await expect.poll(() => pieces).toEqual(["…", "a"]);
  print(Buffer.from("aé").subarray(2));
  const where = { host: "", worker: "", jobId: "", logTail: "" };
  session.recordFailure({ index: 1, args: [], attempts: 1, error: new Error("second"), ...where });
  expect((await outcome).error).toMatch(/^Error: second/);
  expect(pieces).toEqual(["…", "a", "é"]);
  await session.close("failed", 2);
});

test("following ends with a run that stops before the call", async () => {
  const outputDir = temporaryFolder();
  const session = await begin({ outputDir });
  expect((await reading(outputDir, 0).outcome).state).toBe("pending");
  const { pieces, outcome } = reading(outputDir, 0, true);
  await expect.poll(() => pieces).toEqual(["…"]);
  await session.close("cancelled", 2);
  expect(await outcome).toEqual({ state: "missing" });
});

test.for(["files", "packed"] as const)(
  "%s: the log distinguishes attempts and resumes",
  async (output) => {
    const outputDir = temporaryFolder();
    const session = await begin({ outputDir, output });
    const { logs, name } = session.paths;
    mkdirSync(logs, { recursive: true });
    for (const [at, attempt] of [1, 2, 1].entries()) {
      // A thread has one pack for each path, so these are three packs, as of three workers.
      const packs = getLogPacks({ ...session.job, revision: at }, logs + "/.".repeat(at));
      const rules = { name, seed: 0, outputDir, logs, logPacks: packs, isShown: false };
      const call = new CurrentCall(rules, { index: 0, attempt, timeLimitMs: undefined });
      call.log("early");
      call.close();
      call.log("late");
    }
    await session.close("cancelled", 2);
    const { pieces, outcome } = reading(outputDir, 0);
    await outcome;
    const one = "early\nlate\n";
    expect(pieces).toEqual([`${one}--- attempt 2 ---\n${one}--- started again ---\n${one}`]);
  },
);

test("a call whose inputs came from a generator has a log, but cannot be debugged", async () => {
  const outputDir = temporaryFolder();
  await (await begin({ outputDir }, [each(() => [0, 1])])).close("cancelled", 2);
  expect(await reading(outputDir, 1).outcome).toEqual({ state: "missing" });
  const terminal = { tell: () => {}, handOverTerminal: () => AbortSignal.abort() };
  await expect(debugCall(outputDir, 1, terminal)).rejects.toThrow(/its inputs were not stored/);
});
