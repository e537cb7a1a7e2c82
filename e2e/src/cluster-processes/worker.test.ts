// `acme-worker` without a scheduler, with one that refuses it, disappears or returns, and after its
// nanny has died.
import { readFileSync, writeFileSync } from "node:fs";
import { beforeEach, expect, it, onTestFinished } from "vitest";
import { needsProc } from "../skip-with-reason.js";
import { itInSoak } from "../soak-mode.js";
import {
  ask,
  childrenOf,
  command,
  contactIn,
  freePort,
  processesWith,
  type Running,
  startMs,
  TestFolder,
  workersAt,
} from "./processes.js";

beforeEach(needsProc);

function schedulerAt(port: number): { scheduler: Running; address: string } {
  const scheduler = command("scheduler", ["--port", `${port}`, "--no-dashboard"]);
  return { scheduler, address: `tls://127.0.0.1:${port}` };
}

const registered = (address: string, count: number) =>
  expect.poll(async () => (await workersAt(address)).length, { timeout: startMs }).toBe(count);

it("waits for a scheduler that starts later, and exits when that closes", async () => {
  const port = await freePort();
  const worker = command("worker", [`127.0.0.1:${port}`, "--nworkers", "2", "--nthreads", "1"]);
  await expect.poll(() => worker.pid).toBeDefined();
  await new Promise((resolve) => setTimeout(resolve, 2500));
  const { scheduler, address } = schedulerAt(port);
  await registered(address, 2);
  scheduler.kill("SIGTERM");
  expect((await scheduler).exitCode).toBe(0);
  const { exitCode, stderr } = await worker;
  expect(exitCode).toBe(0);
  expect(stderr).toMatch(/waiting for a scheduler: There are no credentials/);
});

itInSoak("exits completely with its scheduler, even while a worker is restarting", async () => {
  const { scheduler, address } = schedulerAt(await freePort());
  const flags = ["--nworkers", "2", "--nthreads", "1", "--death-timeout", "10m"];
  const worker = command("worker", [address, ...flags]);
  onTestFinished(() => void worker.kill("SIGTERM"));
  await registered(address, 2);
  const [absent = 0, present] = childrenOf(worker.pid as number);
  // Stopped first, so that it never hears of the end, however fast its successor starts.
  process.kill(absent, "SIGSTOP");
  scheduler.kill("SIGTERM");
  const isGone = () => !childrenOf(worker.pid as number).includes(present as number);
  await expect.poll(isGone, { timeout: startMs }).toBe(true);
  process.kill(absent, "SIGKILL");
  // Or a supervisor would never start the other one again.
  expect((await worker).exitCode).toBe(0);
  await scheduler;
});

it("keeps its other workers running when one is retired", async () => {
  const { scheduler, address } = schedulerAt(await freePort());
  const worker = command("worker", [address, "--nworkers", "2", "--nthreads", "1"]);
  await registered(address, 2);
  const [retired, other] = await workersAt(address);
  const request = { op: "retire_workers", workers: [retired], close_workers: true };
  await ask(address, request);
  await expect.poll(() => childrenOf(worker.pid as number), { timeout: startMs }).toHaveLength(1);
  await new Promise((resolve) => setTimeout(resolve, 500));
  expect(await workersAt(address)).toEqual([other]);
  scheduler.kill("SIGTERM");
  await Promise.all([scheduler, worker]);
});

itInSoak(
  "waits for a contact file, and registers again with a scheduler that was killed",
  async () => {
    using folder = new TestFolder();
    const file = folder.file("scheduler.json");
    const worker = command("worker", ["--scheduler-file", file, "--nthreads", "1"]);
    const port = await freePort();
    const first = schedulerAt(port);
    await new Promise((resolve) => setTimeout(resolve, 500));
    writeFileSync(file, JSON.stringify({ address: first.address }));
    await registered(first.address, 1);
    const before = await workersAt(first.address);
    first.scheduler.kill("SIGKILL");
    await first.scheduler;
    const second = schedulerAt(port);
    await registered(second.address, 1);
    expect(await workersAt(second.address)).toEqual(before);
    worker.kill("SIGTERM");
    expect((await worker).exitCode).toBe(0);
    expect(contactIn(file)?.address).toBe(first.address);
    second.scheduler.kill("SIGTERM");
    await second.scheduler;
  },
);

it("exits with a distinct code after --death-timeout", async () => {
  const port = await freePort();
  const args = [`127.0.0.1:${port}`, "--death-timeout", "500ms"];
  for (const more of [[], ["--no-nanny"]]) {
    const { exitCode, stderr } = await command("worker", [...args, ...more]);
    expect(exitCode).toBe(75);
    expect(stderr).toMatch(/There are no credentials for tls:\/\/127\.0\.0\.1:\d+/);
  }
  using folder = new TestFolder();
  const file = folder.file("none.json");
  const lost = await command("worker", ["--scheduler-file", file, "--death-timeout", "300ms"]);
  expect([lost.exitCode, lost.stderr]).toEqual([75, expect.stringMatching(/No contact file at/)]);
});

itInSoak("reports once that its name is taken, and exits", async () => {
  const { scheduler, address } = schedulerAt(await freePort());
  const first = command("worker", [address, "--name", "same", "--nthreads", "1"]);
  await registered(address, 1);
  for (const more of [[], ["--no-nanny"]]) {
    const second = await command("worker", [address, "--name", "same", ...more]);
    expect(second.exitCode).toBe(78);
    expect(second.stderr.match(/the name same is taken/g)).toHaveLength(1);
  }
  scheduler.kill("SIGTERM");
  await Promise.all([scheduler, first]);
});

it("leaves no worker process behind when its nanny is killed", async () => {
  const mark = `--name=orphan-${process.pid}`;
  const { scheduler, address } = schedulerAt(await freePort());
  const args = [address, mark, "--nworkers", "2", "--nthreads", "1"];
  process.env.ACME_TEST_MARK = mark;
  const worker = command("worker", args);
  delete process.env.ACME_TEST_MARK;
  await registered(address, 2);
  expect(processesWith(mark)).toHaveLength(3);
  worker.kill("SIGKILL");
  await worker;
  await expect.poll(() => processesWith(mark), { timeout: 10_000 }).toEqual([]);
  scheduler.kill("SIGTERM");
  await scheduler;
});

it("exits on a signal while waiting for a scheduler", async () => {
  const waiting = ["127.0.0.1:1", "--nthreads", "1"];
  for (const args of [waiting, [...waiting, "--no-nanny"], ["--scheduler-file", "/none.json"]]) {
    const worker = command("worker", args);
    // Node has no handler of its own for SIGHUP, the lowest bit: the command has installed its handlers.
    const status = () => readFileSync(`/proc/${worker.pid}/status`, "utf8");
    await expect.poll(status, { timeout: 60_000 }).toMatch(/SigCgt:\s*\w*[13579bdf]\n/);
    await new Promise((resolve) => setTimeout(resolve, 1000));
    worker.kill("SIGTERM");
    expect((await worker).exitCode).toBe(0);
  }
});

itInSoak("refuses to start two workers on one fixed port", async () => {
  const { scheduler, address } = schedulerAt(await freePort());
  const nannyPort = `${await freePort()}`;
  const first = command("worker", [address, "--nanny-port", nannyPort, "--nthreads", "1"]);
  await registered(address, 1);
  const second = await command("worker", [address, "--nanny-port", nannyPort]);
  expect([second.exitCode, second.stderr]).toEqual([1, expect.stringMatching(/port is taken/)]);
  scheduler.kill("SIGTERM");
  await Promise.all([scheduler, first]);
});
