// Real faults of folders and results. Each gives a clear error, and affects nothing else.
import { existsSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { Client, LocalCluster, ParallelMap, range, verify } from "@acme/client";
import { execa } from "execa";
import { expect, test } from "vitest";
import {
  command,
  contactIn,
  startMs,
  TestFolder,
  workersAt,
} from "../cluster-processes/processes.js";
import { SmallDisk } from "../resilience/small-disk.js";
import { skipWithReason } from "../skip-with-reason.js";
import { itInSoak } from "../soak-mode.js";
import { mapSite, removeFolder, temporaryFolder } from "./fixtures/map-site.js";

const site = mapSite();

const { here } = site;

test("a full disk stops the run, which resumes once there is space", async (context) => {
  await using disk = await SmallDisk.make(context, "2m");
  const outputDir = join(disk.path, "out");
  const large = (i: number) => new Float64Array(12_500).fill(i);
  const pmap = new ParallelMap(large, range(40));
  await expect(pmap.compute({ ...here(), outputDir })).rejects.toMatchObject({
    code: "DISK_FULL",
    systemCode: "ENOSPC",
  });
  const there = readdirSync(join(outputDir, "large_payload"));
  expect(there.length).toBeGreaterThan(5);
  expect(there.filter((name) => name.endsWith(".tmp"))).toEqual([]);
  await disk.grow("20m");
  const paths = await pmap.compute({ ...here(), outputDir });
  expect(paths.filter((path) => existsSync(path))).toHaveLength(40);
  expect((await verify(outputDir)).problems).toEqual([]);
});

test("a refused log file leaves nothing behind, and the next attempt starts", async () => {
  const folder = temporaryFolder();
  const options = { ...here(), outputDir: join(folder, "out") };
  const pmap = new ParallelMap((x: number) => x, [1, 2]);
  await expect(pmap.compute({ ...options, logfile: folder })).rejects.toThrow("name a file");
  expect(readdirSync(folder)).toEqual([]);
  expect(await pmap.compute(options)).toHaveLength(2);
});

test("a container that cannot be finished fails the run, but hides no earlier error", async () => {
  const outputDir = join(temporaryFolder(), "out");
  const same = (x: number) => x;
  const container = join(outputDir, "same.h5");
  const block = () => {
    rmSync(container, { recursive: true, force: true });
    mkdirSync(join(container, "in the way"), { recursive: true });
  };
  const compute = (onProgress?: () => void) =>
    new ParallelMap(same, [1, 2])
      .compute({ ...here(), outputDir, ...(onProgress && { onProgress }) })
      .finally(() => onProgress && rmSync(container, { recursive: true }));
  await expect(compute(block)).rejects.toThrow(container);
  const blockAndThrow = () => {
    block();
    throw new Error("no terminal");
  };
  await expect(compute(blockAndThrow)).rejects.toThrow("no terminal");
  expect(await compute()).toHaveLength(2);
  expect((await verify(outputDir)).problems).toEqual([]);
});

test("unlocks the run when onProgress throws for already stored results", async () => {
  const options = { ...here(), outputDir: join(temporaryFolder(), "out") };
  const pmap = new ParallelMap((x: number) => x, [1, 2]);
  await pmap.compute(options);
  const onProgress = () => {
    throw new Error("no terminal");
  };
  await expect(pmap.compute({ ...options, onProgress })).rejects.toThrow("no terminal");
  expect(await pmap.compute(options)).toHaveLength(2);
});

test("deleting the run folder stops the run quickly", async () => {
  const outputDir = join(temporaryFolder(), "out");
  const slow = async (i: number) => {
    await new Promise((resolve) => setTimeout(resolve, 50));
    return i;
  };
  const run = new ParallelMap(slow, range(400)).run({ ...here(), outputDir, onError: "continue" });
  let calls = 0;
  const reading = (async () => {
    for await (const _ of run) if (++calls === 5) removeFolder(outputDir);
  })();
  await expect(reading).rejects.toMatchObject({
    code: "RUN_FOLDER_LOST",
    message: expect.stringContaining("deleted or moved"),
  });
  expect(calls).toBeLessThan(400);
});

test("a moved folder does not reappear when a call prints", async () => {
  const parent = temporaryFolder();
  const outputDir = join(parent, "out");
  const move = (folder: string) => {
    process.getBuiltinModule("node:fs").renameSync(folder, `${folder}-moved`);
    console.log("converged");
    return 1;
  };
  const computing = new ParallelMap(move, [outputDir]).compute({ ...here(), outputDir });
  await expect(computing).rejects.toThrow(/deleted or moved|check that its folder exists/);
  expect(readdirSync(parent)).toEqual(["out-moved"]);
});

test("refuses a read-only folder before anything starts", async (context) => {
  if (process.getuid?.() !== 0) skipWithReason(context, "becoming another user needs root", "");
  const folder = temporaryFolder();
  const code = `
    import { ParallelMap } from "@acme/client";
    const outputDir = ${JSON.stringify(folder)};
    await new ParallelMap((x) => x, [1]).compute({ outputDir }).catch((e) => {
      console.log(e.code, e.message);
    });`;
  const { stdout } = await execa("node", ["--input-type=module", "-e", code], {
    uid: 65_534,
    gid: 65_534,
    cwd: join(import.meta.dirname, "../.."),
    env: { HOME: "/nonexistent", ACME_HOME: "/nonexistent" },
  });
  expect(stdout).toMatch(/^OUTPUT_FOLDER /);
  expect(stdout).toContain(folder);
});

test("detects a folder that a worker cannot access before the first call", async (context) => {
  const outputDir = join(temporaryFolder(), "out");
  mkdirSync(outputDir);
  using site = new TestFolder();
  const file = site.file("scheduler.json");
  const scheduler = command("scheduler", [
    "--port",
    "0",
    "--no-dashboard",
    "--scheduler-file",
    file,
  ]);
  await expect.poll(() => contactIn(file)?.address, { timeout: startMs }).toBeDefined();
  const address = contactIn(file)?.address as string;
  // A mount namespace of its own, where another file system lies over the folder, is another node.
  const worker = execa(
    "unshare",
    ["-m", "sh", "-c", `mount -t tmpfs tmpfs "$0" && exec "$@"`, outputDir].concat([
      ...["node", join(import.meta.dirname, "../../../packages/worker/bin/acme-worker.js")],
      ...["--scheduler-file", file, "--nthreads", "1"],
    ]),
    { reject: false, all: true, env: { NO_COLOR: "1" } },
  );
  try {
    const registered = async () => (await workersAt(address)).length;
    await Promise.race([worker, expect.poll(registered, { timeout: startMs }).toBe(1)]);
    if ((await registered()) !== 1) skipWithReason(context, "a mount namespace needs root", "");
    const far = await Client.connect({ schedulerFile: file });
    const never = () => {
      throw new Error("this call was made");
    };
    const pmap = ParallelMap.times(3, never);
    await expect(pmap.compute({ client: far, progress: false, outputDir })).rejects.toMatchObject({
      code: "FOLDER_NOT_SHARED",
      hosts: [hostname()],
      message: expect.stringContaining("does not see the folder"),
    });
    expect(readdirSync(outputDir)).toEqual([]);
    await far.close();
  } finally {
    worker.kill("SIGTERM");
    await worker;
    scheduler.kill("SIGTERM");
    await scheduler;
  }
});

test("a result that cannot be stored fails only its own call", async () => {
  const outputDir = join(temporaryFolder(), "out");
  const odd = (i: number) => (i === 3 ? { map: new WeakMap() } : i);
  const failure = await new ParallelMap(odd, range(6))
    .compute({ ...here(), outputDir })
    .catch((error: unknown) => error);
  expect(failure).toMatchObject({ code: "MAP_FAILED", failedIndexes: [3] });
  expect((failure as Error).message).toContain("the result of call 3 cannot be stored");
  expect(readdirSync(join(outputDir, "odd_payload"))).toHaveLength(5);
});

itInSoak("a worker that runs out of memory fails only the responsible call", async () => {
  const outputDir = join(temporaryFolder(), "out");
  const limited = { memoryLimit: "300MB", logLevel: "silent" } as const;
  await using small = await LocalCluster.start({ nWorkers: 2, threadsPerWorker: 1, ...limited });
  await using own = await Client.connect(small);
  const hungry = async (i: number) => {
    const eaten: Buffer[] = [];
    while (i === 4 && eaten.length < 4_000) {
      eaten.push(Buffer.alloc(1 << 20, 1));
      if (eaten.length % 50 === 0) await new Promise((resolve) => setTimeout(resolve, 20));
    }
    return i;
  };
  const failure = await new ParallelMap(hungry, range(20))
    .compute({ client: own, progress: false, outputDir })
    .catch((error: unknown) => error);
  expect(failure).toMatchObject({ code: "MAP_FAILED", failedIndexes: [4] });
  expect((failure as Error).message).toMatch(/memory|killed/i);
  expect(readdirSync(join(outputDir, "hungry_payload"))).toHaveLength(19);
  expect((await verify(outputDir)).problems.map(({ problem }) => problem)).toEqual(["missing"]);
});
