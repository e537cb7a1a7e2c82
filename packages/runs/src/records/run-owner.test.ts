// An owner that was suspended may wake up after another has taken its run over, and must then write nothing.

import { spawnSync } from "node:child_process";
import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterEach, beforeEach, expect, it } from "vitest";
import { Journal } from "./journal.js";
import { readHeartbeat } from "./owner-files.js";
import { isOwned, OwnerToken } from "./run-owner.js";

let folder: string;
const tokens: OwnerToken[] = [];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "acme-owner-"));
});
afterEach(async () => {
  for (const token of tokens.splice(0)) await token.abandon();
  rmSync(folder, { recursive: true, force: true });
});

async function claim(job: string | undefined, endedJob?: string): Promise<OwnerToken> {
  const token = await OwnerToken.claim(folder, { job, endedJob });
  tokens.push(token);
  return token;
}

async function fallSilent(token: OwnerToken): Promise<void> {
  await token.abandon();
  utimesSync(join(folder, "owner-1.json"), 1, 1);
}

const began = (session: number) => ({ state: "began", t: 0, session, code: "" }) as const;

it("is handed over to a successor without a moment in which it has no owner", async () => {
  let owner = await claim(undefined);
  const stranger = OwnerToken.claim(folder, { predecessor: "another" });
  await expect(stranger).rejects.toMatchObject({ code: "RUN_IN_USE" });
  let isHandingOver = true;
  const watch = async () => {
    while (isHandingOver) expect(await isOwned(folder)).toBe(true);
  };
  const handOver = async () => {
    for (let count = 0; count < 50; count++) {
      owner = await OwnerToken.claim(folder, { predecessor: owner.id });
      tokens.push(owner);
    }
    isHandingOver = false;
  };
  await Promise.all([watch(), watch(), handOver()]);
});

it("is taken from a job only if that job has ended, or has been silent", async () => {
  const first = await claim("1_0");
  await expect(claim("1_1")).rejects.toMatchObject({ code: "RUN_IN_USE" });
  await expect(claim("1_1", "1_2")).rejects.toMatchObject({ code: "RUN_IN_USE" });
  const second = await claim("1_1", "1_0");
  expect([first.check(), second.check(), second.hasDisplaced]).toEqual(["taken", "held", false]);
  expect(await readHeartbeat(folder)).toMatchObject({ job: "1_1" });
  await second.release();
  expect(await readHeartbeat(folder)).toEqual({ owner: 2, beat: null });
});

it("is never taken from a live local process outside a batch job", async () => {
  await fallSilent(await claim(undefined));
  await expect(claim("1_1")).rejects.toMatchObject({ code: "RUN_IN_USE" });
});

it("waits for a local owner whose program has ended, but not for one whose program runs", async () => {
  const first = await claim(undefined);
  const path = join(folder, "owner-1.json");
  const token = JSON.parse(readFileSync(path, "utf8"));
  writeFileSync(path, JSON.stringify({ ...token, program: process.ppid }));
  await expect(claim(undefined)).rejects.toMatchObject({ code: "RUN_IN_USE" });

  writeFileSync(path, JSON.stringify({ ...token, program: spawnSync("true").pid }));
  const second = claim(undefined);
  expect(await Promise.race([second, sleep(200, "waits")])).toBe("waits");
  expect(await isOwned(folder)).toBe(true);
  writeFileSync(path, JSON.stringify({ ...token, released: true }));
  expect([(await second).check(), first.check()]).toEqual(["held", "taken"]);
});

it("keeps what a displaced owner writes out of the journal", async () => {
  const path = join(folder, "manifest.ndjson");
  const first = await claim("1_0");
  const before = await Journal.open(path, first);
  before.addNow(began(1));
  // A write that had passed the check when the job was suspended.
  await using underWay = await open(path, "a");
  await fallSilent(first);
  const after = await Journal.open(path, await claim("1_1"));
  after.addNow(began(2));

  await underWay.write(`${JSON.stringify(began(3))}\n`);
  expect(() => before.addNow(began(4))).toThrow(/taken the run over/);
  await Promise.all([before.close(), after.close()]);
  const lines = readFileSync(path, "utf8").split("\n").filter(Boolean);
  expect(lines.map((line) => JSON.parse(line).session)).toEqual([1, 2]);
});

it("reports a moved folder as gone, not as taken over", async () => {
  const token = await claim("1_0");
  renameSync(folder, `${folder}-moved`);
  folder = `${folder}-moved`;
  expect(token.check()).toBe("gone");
});

it("does not mistake the token in a recreated folder for its own", async () => {
  const old = await claim(undefined);
  rmSync(folder, { recursive: true });
  mkdirSync(folder);
  const fresh = await claim(undefined);
  expect([old.check(), fresh.check()]).toEqual(["gone", "held"]);
  await expect(old.refresh()).rejects.toThrow(/holds another run/);
  await expect(old.release()).rejects.toThrow(/holds another run/);
  await expect(claim(undefined)).rejects.toMatchObject({ code: "RUN_IN_USE" });
});

it("relies on the heartbeat of an owner in another PID namespace", async () => {
  const first = await claim(undefined);
  const path = join(folder, "owner-1.json");
  // No process of Linux has this id.
  const inContainer = { pid: 2 ** 22 + 1, pidNamespace: "pid:[1]" };
  writeFileSync(
    path,
    JSON.stringify({ ...JSON.parse(readFileSync(path, "utf8")), ...inContainer }),
  );
  await expect(claim(undefined)).rejects.toMatchObject({ code: "RUN_IN_USE" });
  await fallSilent(first);
  expect((await claim(undefined)).hasDisplaced).toBe(true);
});
