// Cleaning up must not delete what another process owns, has queued or is about to use.
import { randomUUID } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import {
  findRun,
  isOwned,
  OwnerToken,
  type RunPaths,
  readResults,
  runPaths,
  tidyRun,
  withOwnership,
} from "@acme/runs";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { claimIdleRun } from "../control/claim-idle.js";
import { cleanup } from "../control/cleanup.js";
import { tidy } from "../control/upkeep.js";
import { runHere } from "../fixtures/run-here.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { writeRecord } from "../status/records.js";
import { keptClusterFor } from "../status/submission.js";
import { makeObjectsFolder } from "./planning/objects-folder.js";

const defaultName = "ACME_20260131-142501-123456";
const lost = { code: "RUN_FOLDER_LOST" };

/** Makes the current owner look like a suspended process on another host. */
function silenceOwner({ records }: RunPaths): void {
  for (const name of readdirSync(records).filter((one) => one.startsWith("owner-"))) {
    const path = join(records, name);
    const token = JSON.parse(readFileSync(path, "utf8"));
    writeFileSync(path, JSON.stringify({ ...token, host: "far" }));
    utimesSync(path, 0, 0);
  }
}

function contents(folder: string): Record<string, string> {
  const names = readdirSync(folder, { recursive: true, encoding: "utf8" });
  const files = names.filter((name) => statSync(join(folder, name)).isFile());
  return Object.fromEntries(files.map((name) => [name, readFileSync(join(folder, name), "hex")]));
}

/** Records a detached run whose supervisor is alive and which has no coordinator yet. */
async function queue({ folder, records, name }: RunPaths) {
  const id = randomUUID();
  const kept = keptClusterFor(id);
  mkdirSync(kept.folder, { recursive: true });
  const supervisor = await OwnerToken.claim(kept.folder);
  onTestFinished(async () => {
    await supervisor.abandon();
    rmSync(kept.folder, { recursive: true, force: true });
  });
  const place = { folder, records, name, host: hostname() };
  await writeRecord(place, "", { ...place, id, kept, batchSystem: undefined, inJob: true });
}

describe("cleanup", () => {
  function emptyRun(name: string) {
    const folder = temporaryFolder();
    const paths = runPaths(join(folder, defaultName), { name, isGuest: name === "second" });
    mkdirSync(paths.records, { recursive: true });
    return { paths, run: paths.folder, clean: () => cleanup({ olderThanDays: 0, folder }) };
  }

  it.each(["first", "second"])("keeps a folder while its %s function runs", async (name) => {
    const { paths, run, clean } = emptyRun(name);
    const owner = await OwnerToken.claim(paths.records);
    expect(await clean()).toEqual({ removed: [], kept: [run] });
    await owner.release();
    expect(await clean()).toEqual({ removed: [run], kept: [] });
    expect(readdirSync(join(run, ".."))).toEqual([]);
  });

  it.each(["first", "second"])("keeps a folder while its %s function is queued", async (name) => {
    const { paths, run, clean } = emptyRun(name);
    await queue(paths);
    expect(await clean()).toEqual({ removed: [], kept: [run] });
    await writeRecord(paths, "-end", { state: "cancelled" });
    expect(await clean()).toEqual({ removed: [run], kept: [] });
  });

  it("keeps a folder in which a notebook is writing its pickles", async () => {
    const { run, clean } = emptyRun("first");
    const place = await makeObjectsFolder({ function: "f", outputDir: run } as never);
    expect(await clean()).toEqual({ removed: [], kept: [run] });
    await place.release();
    expect(existsSync(run)).toBe(false);
  });

  it("finishes an interrupted deletion, and no other folder of that suffix", async () => {
    const folder = temporaryFolder();
    for (const name of [defaultName, "mine"]) mkdirSync(join(folder, `${name}.deleting`));
    await cleanup({ olderThanDays: 30, folder });
    expect(readdirSync(folder)).toEqual(["mine.deleting"]);
  });
});

it("does not claim a run that was queued just after it was found idle", async () => {
  const { paths } = await findRun((await runHere([1])).folder);
  await expect(claimIdleRun(paths, queue)).rejects.toMatchObject({ code: "RUN_DETACHED" });
  expect(await isOwned(paths.records)).toBe(false);
});

describe("a tidy that is suspended and displaced", () => {
  const update = (outputDir: string, output: "files" | "packed") =>
    runHere([1, 2, 30], { outputDir, output, resume: { update: true } });

  it.each([
    ["files", undefined],
    ["files", "linked"],
    ["packed", undefined],
  ] as const)("changes nothing of an update (%s, %s)", async (output, container) => {
    const { folder } = await runHere([1, 2], { output, container });
    let updated = {};
    const tidying = withOwnership(await findRun(folder), claimIdleRun, async (state, owner) => {
      // Read the container before the update, as a tidy does that is suspended a moment later.
      await state.held();
      silenceOwner(state.storedRun.paths);
      await update(folder, output);
      updated = contents(folder);
      return tidyRun(state, owner);
    });
    await expect(tidying).rejects.toMatchObject(lost);
    expect(contents(folder)).toEqual(updated);
    const rows = await (await readResults(folder)).rows();
    expect(rows.map((row) => row.result_0)).toEqual([1, 2, 30]);
  });

  it("stops between two deletions", async () => {
    const { folder } = await runHere([1, 2, 3, 4, 5, 6]);
    const { paths } = await findRun(folder);
    const outcome = tidy(folder).catch((error: unknown) => error);
    while (readdirSync(paths.payload).length === 6) await nextTurn();
    // A new owner's first step is to delete the token.
    for (const name of readdirSync(paths.records)) {
      if (name.startsWith("owner-")) rmSync(join(paths.records, name));
    }
    expect(await outcome).toMatchObject(lost);
    expect(readdirSync(paths.payload)).toHaveLength(5);
  });

  it("does not replace the container", async () => {
    const { folder, container } = await runHere([1, 2], { container: "linked" });
    const { paths } = await findRun(folder);
    const before = readFileSync(container);
    const { check } = OwnerToken.prototype;
    // Displace it at the last moment: the new container is written, but does not have its name yet.
    const spy = vi.spyOn(OwnerToken.prototype, "check").mockImplementation(function (
      this: OwnerToken,
    ) {
      const isWritten = readdirSync(folder).some((name) => name.startsWith(".f.h5."));
      if (isWritten) rmSync(join(paths.records, "owner-2.json"), { force: true });
      return check.call(this);
    });
    onTestFinished(() => spy.mockRestore());
    await expect(tidy(folder)).rejects.toMatchObject(lost);
    expect(readFileSync(container)).toEqual(before);
  });
});

it("refuses tidy from when a notebook writes its pickles until its map ends", async () => {
  const { folder: outputDir } = await runHere([1, 2]);
  const place = await makeObjectsFolder({ function: "f", outputDir } as never);
  await expect(tidy(outputDir)).rejects.toMatchObject({ code: "RUN_IN_USE" });
  await runHere([1, 2], { outputDir });
  await place.release();
  expect(await tidy(outputDir)).toMatchObject({ removed: 2 });
});
