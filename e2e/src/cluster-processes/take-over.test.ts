// A new scheduler takes over from a running one. Workers and clients move to it with all their
// work, and the old one exits.
import { readFileSync, writeFileSync } from "node:fs";
import { Client, Lock, secede } from "@acme/client";
import { expect, it, onTestFinished } from "vitest";
import { itInSoak } from "../soak-mode.js";
import { command, startMs, TestFolder } from "./processes.js";

const start = (name: string, ...flags: string[]) =>
  command("scheduler", ["--name", name, "--port", "0", "--no-dashboard", ...flags]);

/** Of unlike lengths, so that with many slots some end at every moment of a move. */
const note = async (x: number, path: string) => {
  const { appendFileSync } = await import("node:fs");
  appendFileSync(path, `${x}\n`);
  await new Promise((resolve) => setTimeout(resolve, 150 + ((x * 37) % 300)));
  return x * 2;
};

it("a takeover keeps all work, computes nothing twice, and stops the old scheduler", async () => {
  using folder = new TestFolder();
  let scheduler = start("moves");
  const client = await Client.connect({ name: "moves" }, { timeoutMs: startMs });
  const worker = command("worker", ["--cluster", "moves", "--nworkers", "2", "--nthreads", "8"]);
  onTestFinished(async () => {
    await client.close();
    scheduler.kill("SIGTERM");
    await Promise.all([scheduler, worker]);
  });
  await client.waitForWorkers(2);
  const ledger = folder.file("ledger");
  const begun = () => readFileSync(ledger, "utf8").trim().split("\n").map(Number);
  const numbers = Array.from({ length: 360 }, (_, i) => i);
  const results = client.gather(client.map(note, [numbers], { args: [ledger] }));

  // Workers learn how many they are from a heartbeat, so each scheduler works for a second at least.
  let before = 0;
  for (let move = 0; move < 2; move++) {
    const enough = Math.min(before + 64, numbers.length);
    await expect.poll(() => begun().length).toBeGreaterThanOrEqual(enough);
    const former = scheduler;
    scheduler = start("moves", "--take-over");
    expect((await former).exitCode).toBe(0);
    before = begun().length;
  }
  expect(await results).toEqual(numbers.map((x) => x * 2));
  expect(begun().sort((a, b) => a - b)).toEqual(numbers);
  expect(await client.submit((x: number) => x + 1, [1]).result()).toBe(2);
}, 90_000);

/** Leaves the only slot, and ends when a file is there. */
const waitsAside = async (x: number, ledger: string, door: string) => {
  const { appendFileSync, existsSync } = await import("node:fs");
  secede();
  appendFileSync(ledger, `${x}\n`);
  while (!existsSync(door)) await new Promise((resolve) => setTimeout(resolve, 20));
  return x;
};

itInSoak(
  "tasks that have seceded keep running after a takeover",
  async () => {
    using folder = new TestFolder();
    let scheduler = start("aside");
    const client = await Client.connect({ name: "aside" }, { timeoutMs: startMs });
    const worker = command("worker", ["--cluster", "aside", "--nthreads", "1"]);
    onTestFinished(async () => {
      await client.close();
      scheduler.kill("SIGTERM");
      await Promise.all([scheduler, worker]);
    });
    const [ledger, door] = [folder.file("ledger"), folder.file("door")];
    const begun = () => readFileSync(ledger, "utf8").trim().split("\n").map(Number).sort();
    const numbers = [0, 1, 2, 3];
    const waiting = client.map(waitsAside, [numbers], { args: [ledger, door] });
    await expect.poll(begun, { timeout: startMs }).toEqual(numbers);
    const former = scheduler;
    scheduler = start("aside", "--take-over");
    await former;
    // These would wait in the scheduler's queue if it took the slot for occupied.
    const others = client.map((x: number) => x, [numbers]);
    expect(await client.gather(others)).toEqual(numbers);
    writeFileSync(door, "");
    expect(await client.gather(waiting)).toEqual(numbers);
    expect(begun()).toEqual(numbers);
  },
  90_000,
);

itInSoak(
  "a lock stays with its holder when the scheduler is restarted by hand",
  async () => {
    const connect = () =>
      Client.connect({ name: "locked" }, { timeoutMs: startMs, onLog: () => {} });
    const first = start("locked");
    const holder = await connect();
    const held = new Lock("one at a time", holder);
    await held.acquire();
    first.kill("SIGTERM");
    expect((await first).exitCode).toBe(0);

    const second = start("locked");
    const newcomer = await connect();
    onTestFinished(async () => {
      await Promise.all([holder.close(), newcomer.close()]);
      second.kill("SIGTERM");
      await second;
    });
    const wanted = new Lock("one at a time", newcomer);
    expect(await wanted.acquire({ timeoutMs: 3_000 })).toBe(false);
    await held.release();
    expect(await wanted.acquire({ timeoutMs: 10_000 })).toBe(true);
    await wanted.release();
  },
  90_000,
);
