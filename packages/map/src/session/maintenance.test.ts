// The container of a killed run lags behind its files until the run is next inspected. Other
// containers are left unchanged.
import { existsSync, readFileSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { writeFrames } from "@acme/runs";
import { encodeValue } from "@acme/serialize";
import { expect, test, vi } from "vitest";
import { updateContainer } from "../control/upkeep.js";
import { runH5py } from "../fixtures/h5py.js";
import { storeResult } from "../fixtures/store-result.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { zipInputs } from "../inputs/inputs.js";
import { describeRun } from "../status/describe-run.js";
import { RunSession } from "./run-session.js";

const square = (x: number): number => x * x;

const completed = `result = h5py.File(paths[0], "r")["completed"][()].tolist()`;

async function begun(outputDir: string): Promise<RunSession> {
  const inputs = zipInputs(square as never, [[0, 1, 2, 3]]);
  const files = await RunSession.open({ fn: square, inputs, options: { outputDir } });
  await files.begin({ scheduler: "tls://here:1" });
  return files;
}

/** As if the process had been killed, whose id another one has now. */
function forgetOwner(outputDir: string): void {
  const path = join(outputDir, ".acme", "owner-1.json");
  const token = JSON.parse(readFileSync(path, "utf8")) as Record<string, unknown>;
  writeFileSync(path, JSON.stringify({ ...token, birth: `${token.birth}1` }));
}

test("a container is brought up to date once its process is dead", async (context) => {
  const outputDir = temporaryFolder();
  const files = await begun(outputDir);
  const container = files.container.path as string;
  await storeResult(files.job, 0, square(0));
  expect(await updateContainer(outputDir)).toBe(false);
  forgetOwner(outputDir);
  expect(await updateContainer(outputDir)).toBe(true);
  await storeResult(files.job, 2, square(2));
  // A file system may give both the same time.
  const before = new Date(Date.now() - 1000);
  for (const path of [container, join(outputDir, "square_payload")])
    utimesSync(path, before, before);
  expect(await updateContainer(outputDir)).toBe(true);
  expect(runH5py(context, completed, container)).toEqual([true, false, true, false]);
  expect(await updateContainer(outputDir)).toBe(false);
  await files.close("cancelled", 4);
});

test("the container of a cleanly closed run is not updated", async () => {
  const outputDir = temporaryFolder();
  const files = await begun(outputDir);
  await files.close("cancelled", 4);
  const { mtimeMs } = statSync(files.container.path as string);
  await storeResult(files.job, 1, 1);
  expect(await updateContainer(outputDir)).toBe(false);
  expect(statSync(files.container.path as string).mtimeMs).toBe(mtimeMs);
});

/** A run that was killed, and in which one file is none. */
async function killed(outputDir: string): Promise<RunSession> {
  const files = await begun(outputDir);
  await storeResult(files.job, 0, 0);
  writeFileSync(join(outputDir, "square_payload", "square_2.h5"), "half");
  forgetOwner(outputDir);
  return files;
}

test("updating the container deletes no result file", async () => {
  const outputDir = temporaryFolder();
  const files = await killed(outputDir);
  expect(await updateContainer(outputDir)).toBe(true);
  expect(existsSync(join(outputDir, "square_payload", "square_2.h5"))).toBe(true);
  await files.close("cancelled", 4);
});

test("another user's run is left unchanged", async () => {
  const outputDir = temporaryFolder();
  const files = await killed(outputDir);
  const other = vi.spyOn(process, "getuid").mockReturnValue(process.getuid?.() === 7 ? 8 : 7);
  expect(await updateContainer(outputDir)).toBe(false);
  other.mockRestore();
  expect(await updateContainer(outputDir)).toBe(true);
  await files.close("cancelled", 4);
});

test("updating the container refuses to load a function stored in the attributes", async () => {
  const outputDir = temporaryFolder();
  const files = await killed(outputDir);
  const { frames } = await encodeValue({ note: () => "run by whoever looks" });
  await writeFrames(join(outputDir, ".acme", "attributes.msgpack"), frames, { replace: true });
  await expect(updateContainer(outputDir)).rejects.toMatchObject({ code: "BAD_DOCUMENT" });
  await files.close("cancelled", 4);
});

test("a run whose name points outside its folder is rejected", async () => {
  const outputDir = temporaryFolder();
  const files = await begun(outputDir);
  const path = join(outputDir, ".acme", "run.json");
  const run = JSON.parse(readFileSync(path, "utf8")) as Record<string, unknown>;
  writeFileSync(path, JSON.stringify({ ...run, name: "../elsewhere/square" }));
  await expect(updateContainer(outputDir)).rejects.toMatchObject({ code: "NO_RUN" });
  await files.close("cancelled", 4);
});

test("describeRun reports the owning process and the number of non-HDF5 results", async () => {
  const outputDir = temporaryFolder();
  const files = await begun(outputDir);
  await storeResult(files.job, 0, 0);
  await storeResult(files.job, 1, { peaks: [1] });
  const computedBy = { host: hostname(), pid: process.pid };
  expect(await describeRun(outputDir)).toMatchObject({ done: 2, notHdf5: 1, computedBy });
  await files.close("cancelled", 4);
  expect(await describeRun(outputDir)).toMatchObject({ notHdf5: 1, computedBy: null });
});

test("a call that returns undefined does not count as a non-HDF5 result", async () => {
  const outputDir = temporaryFolder();
  const files = await begun(outputDir);
  files.recordResult(0, await storeResult(files.job, 0, undefined));
  await files.close("cancelled", 4);
  expect(await describeRun(outputDir)).toMatchObject({ done: 1, notHdf5: 0 });
});
