// Ctrl-C and SIGTERM sent to a program with a map. Finished results are kept, the exit code shows
// the signal, and nothing is left behind.
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { type Dataset, File, ready } from "h5wasm/node";
import { beforeEach, expect, onTestFinished, test } from "vitest";
import { needsProc } from "../skip-with-reason.js";
import { firstInCi, itInSoak } from "../soak-mode.js";

beforeEach(needsProc);

const program = fileURLToPath(new URL("./fixtures/interrupted.mjs", import.meta.url));

/**
 * The program once its first calls are done, or its folder is as wanted; found again by a mark in its
 * environment.
 */
async function begun(how = "", isReady: (outputDir: string) => boolean = () => false) {
  const folder = mkdtempSync(join(tmpdir(), "interrupted-"));
  const outputDir = join(folder, "out");
  const mark = `ACME_TEST_MARK=${folder}`;
  onTestFinished(() => {
    for (const pid of processesWith(mark)) process.kill(pid, "SIGKILL");
    rmSync(folder, { recursive: true, force: true });
  });
  const running = execa("node", [program, outputDir, how], {
    env: { ACME_TEST_MARK: folder },
    reject: false,
    all: true,
    timeout: 90_000,
  });
  await new Promise<void>((resolve) => {
    running.stdout.on("data", (text) => String(text).includes("begun") && resolve());
    const poll = setInterval(() => isReady(outputDir) && resolve(), 5);
    void running.then(() => resolve()).finally(() => clearInterval(poll));
  });
  return { running, outputDir, mark };
}

function processesWith(mark: string): number[] {
  const pids = readdirSync("/proc").map(Number).filter(Number.isInteger);
  return pids.filter((pid) => {
    try {
      return readFileSync(`/proc/${pid}/environ`, "latin1").split("\0").includes(mark);
    } catch {
      return false;
    }
  });
}

test.each(
  firstInCi(1, [
    ["SIGINT", 130, "Ctrl-C"],
    ["SIGTERM", 143, "SIGTERM"],
    ["SIGHUP", 129, "SIGHUP"],
  ] as const),
)("%s cancels, keeps finished results, and exits with %i", async (signal, code, name) => {
  const { running, outputDir, mark } = await begun();
  expect(processesWith(mark).length).toBeGreaterThan(1);
  running.kill(signal);
  const { exitCode, all } = await running;
  expect(exitCode).toBe(code);
  expect(all).toContain(`${name}: cancelling`);
  expect(all).toContain("4 of 20 calls of map are done");
  expect(all).toContain(outputDir);
  expect(readdirSync(join(outputDir, "map_payload")).sort()).toEqual(
    [0, 1, 2, 3].map((i) => `map_${i}.h5`),
  );
  await expect.poll(() => processesWith(mark), { timeout: 10_000 }).toEqual([]);
});

test.each([
  ["nohup", '["1","2"]'],
  // The same streams without it, which only there can be told apart.
  ["", process.arch === "x64" ? "SIGHUP: cancelling" : '["1","2"]'],
])("respects nohup on SIGHUP to `%s node map.mjs >out`", async (nohup, output) => {
  const folder = mkdtempSync(join(tmpdir(), "nohup-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const text = `const { command, ParallelMap } = await import(${JSON.stringify(import.meta.resolve("@acme/client"))});
    const hangsUp = command("sh", ["-c", "kill -s HUP -- -" + process.pid + "; sleep 0.2; echo {0}"]);
    const options = { output: "memory", nWorkers: 1, progress: false };
    console.log(JSON.stringify(await new ParallelMap(hangsUp, [1, 2]).compute(options)));`;
  writeFileSync(join(folder, "map.mjs"), text);
  await execa("sh", ["-c", `exec ${nohup} node map.mjs >out 2>&1`], {
    cwd: folder,
    detached: true,
    reject: false,
  });
  expect(readFileSync(join(folder, "out"), "utf8")).toContain(output);
});

itInSoak(
  "calls that finish during cancellation are counted and stored in the container",
  async () => {
    const { running, outputDir } = await begun("short");
    running.kill("SIGINT");
    const [{ all }] = await Promise.all([running, ready]);
    const results = readdirSync(join(outputDir, "map_payload"));
    expect(all).toMatch(new RegExp(`acme: ${results.length} of 20 calls of map (is|are) done`));
    expect(completedIn(join(outputDir, "map.h5"))).toEqual(
      Array.from({ length: 20 }, (_, i) => results.includes(`map_${i}.h5`)),
    );
  },
);

function completedIn(container: string): boolean[] {
  const file = new File(container, "r");
  const { value } = file.get("completed") as Dataset;
  file.close();
  return Array.from(value as ArrayLike<number>, Boolean);
}

itInSoak("an interrupt before the first call leaves no run to resume", async () => {
  const { running, outputDir } = await begun("", (folder) => {
    return existsSync(join(folder, ".acme", "run.json"));
  });
  running.kill("SIGINT");
  const { all } = await running;
  expect(all).toContain("0 of 20 calls of map are done");
  expect(all).not.toContain("to resume");
  expect(existsSync(join(outputDir, ".acme", "run.json"))).toBe(false);
});

test("a second Ctrl-C exits at once, even if calls never yield", async () => {
  const { running, outputDir, mark } = await begun("stuck");
  running.kill("SIGINT");
  await delay(50);
  running.kill("SIGINT");
  expect((await running).exitCode).toBe(130);
  expect(existsSync(join(outputDir, "map_payload", "map_3.h5"))).toBe(true);
  expect(existsSync(join(outputDir, "map_payload", "map_4.h5"))).toBe(false);
  await expect.poll(() => processesWith(mark), { timeout: 20_000 }).toEqual([]);
});

itInSoak("does not interfere with a program's own Ctrl-C handler", async () => {
  const { running, mark } = await begun("own-handler");
  const heard = new Promise<void>((resolve) => {
    running.stdout.on("data", (text) => String(text).includes("mine") && resolve());
  });
  running.kill("SIGINT");
  await heard;
  await delay(500);
  expect(processesWith(mark).length).toBeGreaterThan(1);
  running.kill("SIGKILL");
  const { stdout, all } = await running;
  expect(stdout).toContain("mine");
  expect(all).not.toContain("cancelling");
  await expect.poll(() => processesWith(mark), { timeout: 30_000 }).toEqual([]);
});
