// Batch systems announce a stop with USR1 and a kill with USR2. In none of our long-running
// programs may these open Node's debugger, which has no authentication.
import { chmodSync, copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { execa } from "execa";
import { beforeEach, expect, it } from "vitest";
import { needsProc } from "../skip-with-reason.js";
import { command, startMs, TestFolder } from "./processes.js";

beforeEach(needsProc);

const require = createRequire(import.meta.url);
const openingMs = 500;

/** Node itself leaves USR2 alone, so it is heeded once the program has begun. */
function heedsUsr2(pid: number): boolean {
  const caught = /^SigCgt:\s*(\w+)$/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1];
  return (BigInt(`0x${caught}`) & (1n << 11n)) !== 0n;
}

/** Waits for a scheduler that never comes. */
function worker(folder: TestFolder) {
  return command("worker", ["--scheduler-file", folder.file("none.json")]);
}

function runner(folder: TestFolder) {
  const path = folder.file("program.mjs");
  const from = JSON.stringify(import.meta.resolve("@acme/acme"));
  const options = JSON.stringify({ client: false, host: "127.0.0.1" });
  const body = `import { SLURMRunner } from ${from};\nawait SLURMRunner.run(${options});`;
  writeFileSync(path, body);
  const ids = { SLURM_JOB_ID: "1", SLURM_STEP_ID: "0", SLURM_PROCID: "0", SLURM_NTASKS: "2" };
  return execa(process.execPath, [path], { cwd: folder.path, env: ids, all: true, reject: false });
}

/** With an ssh that never says anything. */
function connecting(folder: TestFolder) {
  writeFileSync(folder.file("ssh"), "#!/bin/sh\nexec sleep 60\n");
  chmodSync(folder.file("ssh"), 0o700);
  const env = { PATH: `${folder.path}:${process.env.PATH}` };
  return command("acme", ["connect", "somewhere", "far"], [], { env });
}

function watchdog() {
  const root = dirname(require.resolve("@acme/jobqueue/package.json"));
  const program = join(root, "dist/bundle/watchdog-main.js");
  return execa(process.execPath, [program], { all: true, reject: false });
}

it.each([
  ["acme-scheduler", () => command("scheduler", ["--port", "0", "--no-dashboard"]), 0],
  ["a runner's scheduler", runner, 0],
  ["acme-worker", worker, undefined],
  ["acme connect", connecting, undefined],
  ["the watchdog", watchdog, undefined],
] as const)("%s opens no debugger", async (_name, start, exitCode) => {
  using folder = new TestFolder();
  const running = start(folder);
  await expect.poll(() => heedsUsr2(running.pid as number), { timeout: startMs }).toBe(true);
  running.kill("SIGUSR1");
  await sleep(openingMs);
  running.kill("SIGUSR2");
  running.stdin?.end();
  const ended = await running;
  expect(ended.all).not.toMatch(/debugger|inspector/i);
  if (exitCode !== undefined) expect(ended.exitCode).toBe(exitCode);
});

/** What a command loads from a slow disk: says that it begins, and keeps the thread for a while. */
const slow = `import { writeSync } from "node:fs";
writeSync(1, "loading\\n");
for (const endMs = Date.now() + ${openingMs}; Date.now() < endMs; );
`;

it.each(["acme/bin/acme.js", "scheduler/bin/acme-scheduler.js", "worker/bin/acme-worker.js"])(
  "%s opens no debugger while loading",
  async (path) => {
    using folder = new TestFolder();
    const [name = "", ...rest] = path.split("/");
    const root = dirname(require.resolve(`@acme/${name}/package.json`));
    for (const one of ["bin", "dist/bundle"]) mkdirSync(folder.file(one), { recursive: true });
    writeFileSync(folder.file("package.json"), '{ "type": "module" }');
    writeFileSync(folder.file("dist/bundle/cli.js"), slow);
    copyFileSync(join(root, ...rest), folder.file("bin/command.js"));
    const running = execa(process.execPath, [folder.file("bin/command.js")], { all: true });
    for await (const line of running) {
      if (line === "loading") running.kill("SIGUSR1");
    }
    expect((await running).all).toBe("loading");
  },
);
