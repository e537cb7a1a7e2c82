// The `acme-scheduler` command: how it starts, which files it writes, and that it always exits.
import { existsSync, readFileSync } from "node:fs";
import { createServer } from "node:net";
import { connect } from "@acme/comm";
import { accessByAddress } from "@acme/credentials";
import { beforeEach, expect, it } from "vitest";
import { needsProc } from "../skip-with-reason.js";
import { itInSoak } from "../soak-mode.js";
import { ask, childrenOf, command, contactIn, startMs, TestFolder } from "./processes.js";

beforeEach(needsProc);

async function started(folder: TestFolder, ...args: string[]) {
  const file = folder.file("scheduler.json");
  const scheduler = command("scheduler", [
    ...["--port", "0", "--no-dashboard", "--scheduler-file", file],
    ...args,
  ]);
  await expect.poll(() => contactIn(file), { timeout: startMs }).toBeDefined();
  return { scheduler, file, address: contactIn(file)?.address as string };
}

it("writes its files, and on SIGTERM removes them and exits with 0", async () => {
  using folder = new TestFolder();
  const pidFile = folder.file("pid");
  const { scheduler, file } = await started(folder, "--pid-file", pidFile);
  expect(Number(readFileSync(pidFile, "utf8"))).toBe(scheduler.pid);
  expect(contactIn(file)?.pid).toBe(scheduler.pid);
  scheduler.kill("SIGTERM");
  const { exitCode, stdout, stderr } = await scheduler;
  expect([exitCode, stdout]).toEqual([0, ""]);
  expect(stderr).toMatch(/Scheduler at: tls:\/\/127\.0\.0\.1:\d+/);
  expect([existsSync(file), existsSync(pidFile)]).toEqual([false, false]);
});

// The child has one more word for the command then; whether that is dead by then is a matter of luck.
itInSoak("prints no error when killed just as its contact file appears", async () => {
  using folder = new TestFolder();
  const env = { ACME_HOME: folder.path };
  for (let i = 0; i < 8; i++) {
    const file = folder.file(`clusters/killed-${i}/scheduler.json`);
    const scheduler = command("scheduler", ["--port", "0", "--name", `killed-${i}`], [], { env });
    const deadlineMs = performance.now() + startMs;
    while (!existsSync(file) && performance.now() < deadlineMs);
    scheduler.kill("SIGKILL");
    expect((await scheduler).stderr).not.toContain("Error");
    expect(existsSync(file)).toBe(true);
  }
});

it("exits on `terminate` although a connection is open", async () => {
  using folder = new TestFolder();
  const { scheduler, address } = await started(folder);
  const held = await connect(address, accessByAddress(address));
  expect(await ask(address, { op: "terminate" })).toBe("OK");
  expect((await scheduler).exitCode).toBe(0);
  await held.closed;
});

it("exits when idle", async () => {
  using folder = new TestFolder();
  const { scheduler } = await started(folder, "--idle-timeout", "500ms");
  const { exitCode, stderr } = await scheduler;
  expect(exitCode).toBe(0);
  expect(stderr).toMatch(/idle for 0\.5 s/);
});

it("exits with the reason if it cannot start", async () => {
  using folder = new TestFolder();
  const { scheduler, address } = await started(folder);
  const port = new URL(address.replace("tls:", "http:")).port;
  const second = await command("scheduler", ["--port", port, "--no-dashboard"]);
  expect(second.exitCode).toBe(1);
  expect(second.stderr).toMatch(/the port is taken/);
  const nowhere = folder.file("no/such/folder.json");
  const third = await command("scheduler", [
    ...["--port", "0", "--no-dashboard", "--scheduler-file", nowhere],
  ]);
  expect(third.exitCode).toBe(1);
  expect(third.stderr).toMatch(/Cannot write the contact file/);
  scheduler.kill("SIGTERM");
  await scheduler;
});

it("falls back to a free port if the default is taken, and logs that", async () => {
  using folder = new TestFolder();
  const others = createServer();
  // Somebody on this machine may have it already.
  others.on("error", () => {});
  others.listen(8786, "127.0.0.1");
  const file = folder.file("scheduler.json");
  const scheduler = command("scheduler", ["--no-dashboard", "--scheduler-file", file]);
  const hasBegunOrEnded = () => contactIn(file) !== undefined || scheduler.exitCode !== null;
  let port: string | undefined;
  try {
    await expect.poll(hasBegunOrEnded, { timeout: startMs }).toBe(true);
    port = /\d+$/.exec(contactIn(file)?.address ?? "")?.[0];
  } finally {
    scheduler.kill("SIGTERM");
    others.close();
  }
  const { stderr } = await scheduler;
  expect(port, stderr).toBeDefined();
  expect(port).not.toBe("8786");
  expect(stderr).toContain(`port 8786 is taken, so this scheduler has port ${port}; use --port`);
  expect(stderr).toContain(`Scheduler at: tls://127.0.0.1:${port}`);
});

itInSoak("exits with 1 and a message on an internal error", async () => {
  const mistake = `import { isMainThread } from "node:worker_threads";
    if (!isMainThread) setTimeout(() => { throw new TypeError("a mistake") }, 1000);`;
  const preload = `--import=data:text/javascript,${encodeURIComponent(mistake)}`;
  const scheduler = await command("scheduler", ["--port", "0", "--no-dashboard"], [preload]);
  expect(scheduler.exitCode).toBe(1);
  expect(scheduler.stderr).toMatch(/Scheduler ended: its thread failed: a mistake/);
});

it("exits at once on a second request to stop", async () => {
  using folder = new TestFolder();
  const { scheduler } = await started(folder);
  scheduler.kill("SIGINT");
  scheduler.kill("SIGINT");
  expect([0, 130]).toContain((await scheduler).exitCode);
});

it("treats Ctrl-C, which reaches all its processes, as one request", async () => {
  using folder = new TestFolder();
  const { scheduler, file } = await started(folder);
  const pid = scheduler.pid as number;
  for (const one of [...childrenOf(pid), pid]) process.kill(one, "SIGINT");
  expect((await scheduler).exitCode).toBe(0);
  expect(existsSync(file)).toBe(false);
});
