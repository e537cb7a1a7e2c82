// A detached run passes from the submitting process to its supervisor. Both are paused or killed at every
// step of that, while a map in another folder looks for abandoned runs.
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { AcmeCommand } from "../harness/acme-command.js";
import { itInSoak } from "../soak-mode.js";

/** Pauses before a file of the hand-over is published or removed, and before the supervisor starts. */
const pausing = `
const fs = require("node:fs");
function pause() {
  if (!fs.existsSync("pausing")) return;
  const mark = "paused-" + process.pid + "-" + process.hrtime.bigint();
  fs.writeFileSync(mark, "");
  while (fs.existsSync(mark)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
}
const isSupervisor = process.argv.includes("supervisor");
if (require("node:worker_threads").isMainThread && (isSupervisor || process.argv.includes("--detach"))) {
  if (isSupervisor) pause();
  for (const [owner, suffix] of [[fs.promises, ""], [fs, "Sync"]]) {
    for (const name of ["link", "rename", "rm"].map((name) => name + suffix)) {
      const original = owner[name];
      owner[name] = (...args) => {
        if (args.some((path) => /detached(\\/run-.*)?\\.json$/.test(path))) pause();
        return original(...args);
      };
    }
  }
  require("node:module").syncBuiltinESMExports();
}`;

const map = (folder: string) => ["map", "-c", "echo {0}", "-i", "7", "-o", folder, "--local"];

function project() {
  const cwd = mkdtempSync(join(tmpdir(), "acme-hand-over-"));
  const root = join(cwd, "home/detached");
  writeFileSync(join(cwd, "pausing.cjs"), pausing);
  writeFileSync(join(cwd, "pausing"), "");
  const env = { ACME_HOME: join(cwd, "home"), NODE_OPTIONS: `--require ${cwd}/pausing.cjs` };
  const acme = new AcmeCommand(cwd, env);
  onTestFinished(async () => {
    await acme.run("cancel", "out");
    rmSync(cwd, { recursive: true, force: true });
  });
  const marks = () => readdirSync(cwd).filter((name) => name.startsWith("paused-"));

  /** Submits a run, and calls `atStep` with the id of each process that pauses. @returns how often */
  async function submit(atStep: (pid: number, step: number) => Promise<void>): Promise<number> {
    let isSubmitting = true;
    void acme.run(...map("out"), "--detach").then(() => {
      isSubmitting = false;
    });
    let step = 0;
    for (; isSubmitting; await sleep(5)) {
      for (const mark of marks()) {
        await atStep(Number(mark.split("-")[1]), step++);
        rmSync(join(cwd, mark));
      }
    }
    for (const name of ["pausing", ...marks()]) rmSync(join(cwd, name));
    return step;
  }

  /** The private folders that hold a submission's environment. */
  const privateFolders = () =>
    readdirSync(root)
      .map((name) => join(root, name))
      .filter((folder) => existsSync(join(folder, "request.json")));
  return { acme, submit, privateFolders };
}

/** Whether the newest token has not been released. */
function isOwned(folder: string): boolean {
  const tokens = readdirSync(folder).filter((name) => name.startsWith("owner-"));
  return !JSON.parse(readFileSync(join(folder, tokens.sort().at(-1) ?? ""), "utf8")).released;
}

async function expectResult(acme: AcmeCommand): Promise<void> {
  expect((await acme.run("results", "out", "--wait")).exitCode).toBe(0);
  expect(await acme.describe("out")).toMatchObject({ done: 1 });
}

it("has an owner at every step", async () => {
  const { acme, submit, privateFolders } = project();
  const owned: boolean[] = [];
  await submit(async () => {
    for (const folder of privateFolders()) owned.push(isOwned(folder));
  });
  expect(owned.length).toBeGreaterThan(4);
  expect(owned).not.toContain(false);
  await expectResult(acme);
});

itInSoak("survives another map at every step", { timeout: 300_000 }, async () => {
  const { acme, submit } = project();
  await submit(async () => {
    expect((await acme.run(...map("other"))).exitCode).toBe(0);
  });
  await expectResult(acme);
});

itInSoak("can be repeated after a kill at every step", { timeout: 600_000 }, async () => {
  for (let fatalStep = 0, stepCount = 1; fatalStep < stepCount; fatalStep++) {
    const { acme, submit, privateFolders } = project();
    const reached = await submit(async (pid, step) => {
      if (step === fatalStep) process.kill(pid, "SIGKILL");
    });
    if (reached > fatalStep) stepCount = fatalStep + 2;
    await acme.run("results", "out", "--wait");
    expect(await acme.run(...map("out"))).toMatchObject({ exitCode: 0 });
    await expectResult(acme);
    await expect.poll(privateFolders).toEqual([]);
  }
});
