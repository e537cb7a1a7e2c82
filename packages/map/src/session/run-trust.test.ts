// Run folders that another user has written: nothing in them can affect files outside, and they
// remain that user's.
import { randomUUID } from "node:crypto";
import * as fs from "node:fs";
import { hostname, userInfo } from "node:os";
import { dirname, join } from "node:path";
import { entryIn, writeFrames } from "@acme/runs";
import { encodeValue } from "@acme/serialize";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { cancelRun, waitForRun } from "../control/end-run.js";
import { tidy, updateContainer } from "../control/upkeep.js";
import { runHere } from "../fixtures/run-here.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { debugCall } from "../run/debug-call.js";
import { describeRun } from "../status/describe-run.js";
import { keptClusterFor } from "../status/submission.js";

let top: string;
let out: string;
let thesis: string;

const record = (name: string) => join(out, ".acme", name);
const resume = (outputDir = out) => runHere([1, 2], { outputDir });
const refusal = (code: string) => expect.objectContaining({ code });

function put(path: string, value: unknown): void {
  fs.mkdirSync(dirname(path), { recursive: true });
  fs.writeFileSync(path, JSON.stringify(value));
}

/** Leaves the records of a detached run whose processes were all killed. */
function died(request: object = {}) {
  const id = randomUUID();
  const place = { folder: out, records: join(out, ".acme"), name: "f" };
  const run = { id, kept: keptClusterFor(id), ...place, inJob: false, host: hostname() };
  put(record("detached.json"), run);
  put(join(run.kept.folder, "request.json"), { ...run, cwd: top, env: {}, ...request });
  return run;
}

beforeEach(async () => {
  top = temporaryFolder();
  [out, thesis] = [join(top, "out"), join(top, "thesis")];
  vi.stubEnv("ACME_HOME", join(top, "home"));
  put(join(thesis, "f_0.h5"), "mine");
  await resume();
  return () => expect(fs.readFileSync(join(thesis, "f_0.h5"), "utf8")).toBe('"mine"');
});
afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

const endings = {
  waiting: () => waitForRun(out),
  cancelling: () => cancelRun(out),
  resuming: () => resume(),
};

describe.each(Object.entries(endings))("%s", (_, end) => {
  it("deletes and runs nothing that the record of a detached run names", async () => {
    const run = died();
    fs.rmSync(run.kept.folder, { recursive: true });
    put(join(top, "home/clusters/default/key"), "");
    put(join(thesis, "request.json"), { ...run, cwd: top, thenCommand: "echo > ran" });
    put(record("detached.json"), { ...run, kept: { name: "", folder: thesis } });
    await end();
    expect(fs.readdirSync(top).sort()).toEqual(["home", "out", "thesis"]);
    expect(fs.readdirSync(join(top, "home/clusters"))).toEqual(["default"]);
  });

  it("leaves another run of the user alone, whose id the record claims", async () => {
    const other = join(top, "other");
    const run = died({ folder: other, records: join(other, ".acme") });
    put(join(other, ".acme/detached.json"), run);
    await end().catch((error) => expect(error.code).toBe("NO_RUN"));
    expect(fs.existsSync(run.kept.folder)).toBe(true);
  });

  it("removes the environment of a run that died, after its command has run", async () => {
    const { kept } = died({ thenCommand: "echo > ran" });
    await end();
    expect([fs.existsSync(kept.folder), fs.existsSync(join(top, "ran"))]).toEqual([false, true]);
  });

  it("removes the environment of a run that was killed after it recorded its end", async () => {
    const { kept } = died();
    put(record("detached-end.json"), { state: "done" });
    await end();
    expect(fs.existsSync(kept.folder)).toBe(false);
  });
});

it("the next map removes the environment of a dead run whose folder is gone", async () => {
  const { kept } = died();
  await resume(join(top, "second"));
  expect(fs.existsSync(kept.folder)).toBe(true);
  fs.rmSync(out, { recursive: true });
  await resume(join(top, "third"));
  expect(fs.existsSync(kept.folder)).toBe(false);
});

it("refuses a revision or a number of a call that is a path", async () => {
  const path = "0/../../../thesis";
  const { frames } = await encodeValue({ ids: [path, 1], removed: [] });
  await writeFrames(record("calls.msgpack"), frames, { replace: true });
  await expect(tidy(out)).rejects.toThrow(/number of a call is not valid/);
  const run = JSON.parse(fs.readFileSync(record("run.json"), "utf8"));
  put(record("run.json"), { ...run, revision: path });
  await expect(tidy(out)).rejects.toThrow(/revision .* not valid/);
});

it("ignores lines of the journal that name a path", () => {
  const line = (more: object) =>
    entryIn(JSON.stringify({ state: "done", i: 0, file: "f_0.h5", bytes: 1, ...more }));
  expect(line({ apart: ["f_0.result_1.msgpack"] })).toBeDefined();
  for (const bad of [{ file: "../x" }, { apart: ["../x"] }, { apart: [".."] }, { apart: "x" }]) {
    expect(line(bad)).toBeUndefined();
  }
});

it.each([
  ["f_payload", ""],
  ["f_payload/.f.next-1", ""],
  [".acme/errors", ""],
  [".acme/logs/f_0.log", "f_0.h5"],
  [".acme/manifest.ndjson", "f_0.h5"],
  [".acme/coordinator.log", "f_0.h5"],
  ["failures.json", "f_0.h5"],
  ["ACME_f_20300101-000000.log", "f_0.h5"],
])("changes nothing through a link at %s", async (name, target) => {
  const path = join(out, name);
  fs.rmSync(path, { recursive: true, force: true });
  fs.mkdirSync(dirname(path), { recursive: true });
  fs.symlinkSync(join(thesis, target), path);
  await expect(tidy(out)).rejects.toEqual(refusal("RUN_FOLDER_LINK"));
  await expect(resume()).rejects.toEqual(refusal("RUN_FOLDER_LINK"));
  expect(await updateContainer(out)).toBe(false);
});

it("works in a run folder that is itself a link", async () => {
  fs.symlinkSync(out, join(top, "link"));
  await resume(join(top, "link"));
  expect((await tidy(join(top, "link"))).removed).toBe(2);
});

it("another user sees the run's owner, and cannot cancel the run", async () => {
  died();
  const { uid, username: owner } = userInfo();
  vi.spyOn(process, "getuid").mockReturnValue(uid + 1);
  vi.stubEnv("ACME_HOME", join(top, "their-home"));
  const before = fs.readdirSync(record("."));
  expect(await describeRun(out)).toMatchObject({ owner, detached: { state: "unknown" } });
  await expect(cancelRun(out)).rejects.toMatchObject({ code: "OTHER_USERS_RUN", owner });
  await expect(resume()).rejects.toMatchObject({ code: "OTHER_USERS_RUN", owner });
  const terminal = { tell: () => {}, handOverTerminal: () => AbortSignal.abort() };
  await expect(debugCall(out, 0, terminal)).rejects.toMatchObject({ code: "OTHER_USERS_RUN" });
  expect(fs.readdirSync(record("."))).toEqual(before);
});
