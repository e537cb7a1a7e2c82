// A packed map of printing calls that is killed twice and updated once, for a small test and a large one.
// It does not know how many files are too many.
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { readResults } from "@acme/client";
import { execa } from "execa";
import { expect } from "vitest";
import { type AcmeCommand, program } from "../harness/acme-command.js";

const source = (factor: number) => `
import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
export async function f(x) {
  console.log("call", x, "times ${factor}");
  // The run cannot end before it is killed.
  while (x % 100 === 99 && existsSync("holds." + x)) await sleep(20);
  return x * ${factor};
}`;

function filesIn(folder: string): number {
  try {
    return readdirSync(folder, { recursive: true }).length;
  } catch {
    // It is not there yet, or a folder in it has just gone.
    return 0;
  }
}

function doneLines(folder: string): number {
  const journal = join(folder, ".acme/manifest.ndjson");
  if (!statSync(journal, { throwIfNoEntry: false })) return 0;
  return readFileSync(journal, "latin1").split('"state":"done"').length - 1;
}

/** @param calls - a multiple of 100 @returns the most files that the run folder has had */
export async function killTwiceAndUpdate(acme: AcmeCommand, calls: number): Promise<number> {
  const { cwd } = acme;
  const folder = join(cwd, "out");
  const map = ["map", "f.mjs#f", "-i", `0:${calls}`, "-o", "out", "--pack", "--local", "-w", "2"];
  const env = { ACME_HOME: join(cwd, "home") };
  let most = 0;
  const watching = setInterval(() => {
    most = Math.max(most, filesIn(folder));
  }, 50);
  const killAt = async (lines: number, words: readonly string[]) => {
    const options = {
      cwd,
      env,
      detached: true,
      reject: false,
      stdio: "ignore",
      timeout: 600_000,
    } as const;
    const running = execa(process.execPath, [program, ...words], options);
    try {
      while (running.exitCode === null && !running.killed && doneLines(folder) <= lines)
        await sleep(50);
      expect(running.exitCode).toBeNull();
    } finally {
      if (running.exitCode === null) process.kill(-(running.pid as number), "SIGKILL");
      await running;
    }
  };
  const finish = async (words: readonly string[]) => {
    rmSync(join(cwd, `holds.${calls - 1}`));
    await execa(process.execPath, [program, ...words], { cwd, env });
  };
  try {
    writeFileSync(join(cwd, "f.mjs"), source(2));
    writeFileSync(join(cwd, `holds.${calls - 1}`), "");
    await killAt(calls / 3, map);
    await finish(["resume", "out"]);
    await expectAll(folder, calls, 2);
    writeFileSync(join(cwd, "f.mjs"), source(3));
    writeFileSync(join(cwd, `holds.${calls - 1}`), "");
    await killAt(calls + calls / 3, [...map, "--update"]);
    await finish(map);
    await expectAll(folder, calls, 3);
    await execa(process.execPath, [program, "results", "out", "--verify"], { cwd, env });
    await execa(process.execPath, [program, "results", "out", "--tidy"], { cwd, env });
    // The values are read from the container now.
    await expectAll(folder, calls, 3);
  } finally {
    clearInterval(watching);
  }
  return most;
}

async function expectAll(folder: string, calls: number, factor: number): Promise<void> {
  const results = await readResults<{ x: number; result_0: number }>(folder);
  const wrong: number[] = [];
  for await (const { call, x, result_0: value } of results) {
    const isLogged = (await results.log(call)).endsWith(`call ${x} times ${factor}\n`);
    if (value !== x * factor || !isLogged) wrong.push(call);
  }
  expect([results.count, wrong.slice(0, 10)]).toEqual([calls, []]);
}
