// A map whose folder runs out of space or inodes stops with that cause, and resumes once there is
// room.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { expect, onTestFinished, test } from "vitest";
import { AcmeCommand } from "../harness/acme-command.js";
import { firstInCi, itInSoak } from "../soak-mode.js";
import { SmallDisk } from "./small-disk.js";

const calls = 200;
const source = `
import { appendFileSync } from "node:fs";
export function f(x) {
  appendFileSync("began", x + "\\n");
  return [x * 2, new Float64Array(4000)];
}`;

test.for(
  firstInCi(1, [
    ["bytes of a packed run", "size=1m", ["--pack"]],
    ["files of a detached run", "nr_inodes=60", ["--detach"]],
  ] as const),
)("stops if the %s do not fit", { timeout: 120_000 }, async ([, limit, flags], context) => {
  await using disk = await SmallDisk.make(context, "64m");
  await execa("mount", ["-o", `remount,${limit}`, disk.path]);
  const cwd = mkdtempSync(join(tmpdir(), "acme-full-"));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  const acme = new AcmeCommand(cwd, { ACME_HOME: join(cwd, "home") });
  writeFileSync(join(cwd, "f.mjs"), source);
  const out = join(disk.path, "out");
  const map = ["map", "f.mjs#f", "-i", `0:${calls}`, "-o", out, "--local", "--retries", "3"];
  const started = await acme.run(...map, ...flags);
  const ended = flags[0] === "--detach" ? await acme.run("results", out, "--wait") : started;
  expect(ended.stderr).toMatch(/the run has stopped because the disk .* \(ENOSPC\)/);
  expect(ended.exitCode).toBe(1);
  const { done, failed } = await acme.describe(out);
  expect([done > 0, failed]).toEqual([true, 0]);
  await execa("mount", ["-o", "remount,size=64m,nr_inodes=1000", disk.path]);
  rmSync(join(cwd, "began"));
  expect((await acme.run("resume", out)).exitCode).toBe(0);
  expect(acme.lines("began")).toHaveLength(calls - done);
  const values = (await acme.table(out)).map((row) => row.result_0);
  expect(values).toEqual(Array.from({ length: calls }, (_, x) => x * 2));
});

test("does not compute all remaining calls in vain", { timeout: 120_000 }, async (context) => {
  await using disk = await SmallDisk.make(context, "64m");
  const cwd = mkdtempSync(join(tmpdir(), "acme-full-"));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  const acme = new AcmeCommand(cwd, { ACME_HOME: join(cwd, "home") });
  // Results of this size get an early copy, whose space is then freed. Somebody else fills that.
  const filling = `
import { appendFileSync, statfsSync } from "node:fs";
export async function f(x) {
  const disk = ${JSON.stringify(disk.path)};
  appendFileSync("began", x + "\\n");
  await new Promise((go) => setTimeout(go, 300));
  const spareBytes = statfsSync(disk).bavail * statfsSync(disk).bsize - 200e3;
  if (x >= 5 && spareBytes > 0) appendFileSync(disk + "/other", Buffer.alloc(spareBytes));
  return new Float64Array(2 ** 14 * 3).fill(x);
}`;
  writeFileSync(join(cwd, "f.mjs"), filling);
  // With a fixed size, all calls are sent at once, as on a cluster.
  const worker = ["--local", "--workers", "1", "--mem", "1GB"];
  const map = await acme.run("map", "f.mjs#f", "-i", "0:24", "-o", `${disk.path}/out`, ...worker);
  expect(map.stderr).toMatch(/the run has stopped because the disk .* \(ENOSPC\)/);
  expect(acme.lines("began")).not.toContain("23");
});

itInSoak("stops and resumes without room for a packed run's container", async (context) => {
  await using disk = await SmallDisk.make(context, "10m");
  const cwd = mkdtempSync(join(tmpdir(), "acme-full-"));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  const acme = new AcmeCommand(cwd, { ACME_HOME: join(cwd, "home") });
  writeFileSync(join(cwd, "f.mjs"), source);
  const out = join(disk.path, "out");
  const map = await acme.run("map", "f.mjs#f", "-i", `0:${calls}`, "-o", out, "--local", "--pack");
  expect(map.stderr).toMatch(/is full.*acme\S* resume \S+$/);
  expect(map.stderr).not.toContain("results are in");
  expect((await acme.run("results", out)).stderr).toContain("the container is missing");
  const tidied = await acme.run("results", out, "--tidy");
  expect(tidied.stderr).toMatch(/^acme: not enough disk space .* needs room for all results$/);
});

itInSoak("a call that lacks space gets that of the container's early copy", async (context) => {
  await using disk = await SmallDisk.make(context, "40m");
  const cwd = mkdtempSync(join(tmpdir(), "acme-full-"));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  const acme = new AcmeCommand(cwd, { ACME_HOME: join(cwd, "home") });
  // The last call needs a scratch file that fits only beside one copy of the other results.
  const scratching = `
import { appendFileSync, existsSync, rmSync, statfsSync, writeFileSync } from "node:fs";
export async function f(x) {
  const disk = ${JSON.stringify(disk.path)};
  const freeBytes = () => statfsSync(disk).bavail * statfsSync(disk).bsize;
  appendFileSync("began", x + "\\n");
  if (x === 3) {
    while (freeBytes() > 30e6 && !existsSync("waited")) await new Promise((go) => setTimeout(go, 20));
    writeFileSync("waited", "");
    try {
      writeFileSync(disk + "/scratch", Buffer.alloc(32e6));
    } finally {
      rmSync(disk + "/scratch");
    }
  }
  return new Float64Array(2 ** 18).fill(x);
}`;
  writeFileSync(join(cwd, "f.mjs"), scratching);
  const out = join(disk.path, "out");
  const map = await acme.run("map", "f.mjs#f", "-i", "0:4", "-o", out, "--local");
  expect(map.exitCode, map.stderr).toBe(0);
  expect(acme.lines("began").sort()).toEqual(["0", "1", "2", "3", "3"]);
});
