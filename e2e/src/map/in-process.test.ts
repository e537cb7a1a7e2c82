// A local map of a program or a Python function runs its scheduler and workers in the process of the map. That must
// leave the process as it was, and must not weaken any limit or protection.
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Client, command, ParallelMap } from "@acme/client";
import { execa } from "execa";
import { expect, it } from "vitest";
import { repositoryRoot } from "../code-rules/repository.js";
import { temporaryFolder } from "./fixtures/map-site.js";

const here = { local: true, progress: false, output: "memory", handleSignals: false } as const;

const script = (text: string) => command("sh", ["-c", text.replaceAll(/[{}]/g, "$&$&"), "{0}"]);

const read = (path: string) => (existsSync(path) ? readFileSync(path, "utf8") : "");

function allChildren(): number[] {
  const lists = readdirSync("/proc/self/task").map((id) => read(`/proc/self/task/${id}/children`));
  return lists.join(" ").split(" ").filter(Boolean).map(Number);
}

/** Test files share this process, and earlier ones may have left a service such as esbuild's. */
const ofOthers = new Set(allChildren());

/** Returns the commands of the children that these tests have started, by pid. */
function children(): Map<number, string> {
  const pids = allChildren().filter((pid) => !ofOthers.has(pid));
  return new Map(pids.map((pid) => [pid, read(`/proc/${pid}/cmdline`)]));
}

async function begun(folder: string): Promise<number> {
  await expect.poll(() => read(join(folder, "begun")), { timeout: 30_000 }).toMatch(/\n$/);
  return Number(read(join(folder, "begun")));
}

it("starts the programs itself, with the variables of their slots, and leaves nothing behind", async () => {
  const before = [{ ...process.env }, [...process.argv], process.stdout.write];
  const values = await new ParallelMap(script('echo "$PPID $MKL_NUM_THREADS"'), [1, 2, 3]).compute({
    ...here,
    cpusPerCall: 1,
  });
  expect(values.map((value) => String(value).trim())).toEqual(Array(3).fill(`${process.pid} 1`));
  expect([{ ...process.env }, process.argv, process.stdout.write]).toEqual(before);
  await expect.poll(() => [...children().values()]).toEqual([]);
});

it("kills only the call that exceeds its worker's memory, however large the program is", async () => {
  const ballast = Buffer.alloc(150e6, 1);
  const hog = `${process.execPath} -e 'globalThis.kept = Buffer.alloc(2e8, 1); setTimeout(() => {}, 6e4)'`;
  const folder = temporaryFolder();
  const text = `cd ${folder}; [ "$0" = hog ] && exec ${hog}; sleep 1.5; touch done`;
  const options = { ...here, nWorkers: 2, memPerWorker: "100 MB" };
  const computing = new ParallelMap(script(text), ["hog", "modest"]).compute(options);
  await expect(computing).rejects.toThrow(/1 of 2 calls[\s\S]*SIGKILL/);
  expect([existsSync(join(folder, "done")), ballast[0]]).toEqual([true, 1]);
});

it("runs a program again that a signal to the whole job has cut short", async () => {
  const folder = temporaryFolder();
  const simulation = `cd "$0"; [ -e begun ] && { echo whole; exit; }
trap 'echo half; exit 0' USR2; echo $$ > begun; while :; do sleep 0.05; done`;
  const computing = new ParallelMap(script(simulation), [folder]).compute(here);
  await begun(folder);
  for (const pid of children().keys()) process.kill(pid, "SIGUSR2");
  expect(String(await computing).trim()).toBe("whole");
});

it("does not blame a call for the time in which the program blocks the thread", async () => {
  const folder = temporaryFolder();
  const text = 'cd "$0"; echo $$ > begun; until [ -e go ]; do sleep 0.02; done; echo in time';
  const computing = new ParallelMap(script(text), [folder]).compute({ ...here, timeLimitMs: 1000 });
  await begun(folder);
  writeFileSync(join(folder, "go"), "");
  // A block in this phase of the event loop is followed by the timers, before any output is read.
  setImmediate(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1500));
  expect(String(await computing).trim()).toBe("in time");
});

it("can be reached by other programs, and ends its calls when it is killed", async () => {
  const cwd = temporaryFolder();
  writeFileSync(join(cwd, "call.sh"), "echo $$ > begun; sleep 60");
  const acme = (...words: string[]) =>
    execa(process.execPath, [join(repositoryRoot, "packages/acme/bin/acme.js"), ...words], {
      cwd,
      reject: false,
    });
  const map = acme("map", "-c", "sh call.sh {0}", "-i", "0:1", "--local", "-o", "out");
  try {
    const pid = await begun(cwd);
    const [address = ""] = /tls:[^"]+/.exec(read(join(cwd, "out/provenance.json"))) ?? [];
    const status = async () => (await acme("status", address)).stdout;
    await expect.poll(status, { timeout: 30_000 }).toMatch(/^http:/);
    expect((await fetch(await status(), { redirect: "manual" })).status).toBeLessThan(400);
    await using client = await Client.connect(address);
    expect(await client.ncores()).toHaveProperty("size", 1);
    map.kill("SIGKILL");
    await expect.poll(() => read(`/proc/${pid}/cmdline`), { timeout: 30_000 }).toBe("");
  } finally {
    map.kill("SIGKILL");
  }
});
