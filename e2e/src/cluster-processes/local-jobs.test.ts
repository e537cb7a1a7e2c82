// A job cluster without a batch system: its jobs are local processes, and behave like other jobs.
import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, LocalCluster } from "@acme/client";
import { LocalJobCluster } from "@acme/jobqueue";
import { expect, it } from "vitest";

const small = { cores: 1, memory: "400 MB", logLevel: "silent" } as const;

const isThere = (jobId: string): boolean => {
  const lines = execFileSync("ps", ["-A", "-o", "pgid=,stat="], { encoding: "utf8" }).split("\n");
  return lines.some((line) => line.trim().startsWith(`${jobId} `) && !line.includes("Z"));
};

it("starts processes, replaces one that was killed, and leaves none", async () => {
  const prologue = ["export GREETING=hello", "echo prepared"];
  const cluster = await LocalJobCluster.start({ ...small, jobScriptPrologue: prologue });
  const live = () => cluster.jobs().filter(({ phase }) => phase !== "over");
  await cluster.scale(2);
  await cluster.waitForWorkers(2);
  const [victim, other] = live();
  const client = await Client.connect(cluster);
  expect(await client.submit(() => process.env.GREETING, []).result()).toBe("hello");
  expect((await cluster.logs()).get(victim?.name as string)).toMatch(/^prepared/);

  process.kill(-Number(victim?.ref?.jobId), "SIGKILL");
  await expect.poll(() => live().map(({ name }) => name)).not.toContain(victim?.name);
  await cluster.waitForWorkers(2);
  const ids = live().map(({ ref }) => ref?.jobId as string);
  expect(ids).toContain(other?.ref?.jobId);
  await client.close();
  await cluster.close();
  expect(ids.filter(isThere)).toEqual([]);
});

it("leaves no process after an option that the batch system does not support", async () => {
  const program = `
    const { HTCondorCluster } = await import(${JSON.stringify(import.meta.resolve("@acme/jobqueue"))});
    await HTCondorCluster.start({ cores: 1, queue: "short" }).catch(({ code }) => console.log(code));
  `;
  const words = ["--input-type=module", "--eval", program];
  // Its watchdog has a session of its own, but the same environment.
  const mark = randomUUID();
  const options = { encoding: "utf8", timeout: 30_000, env: { ...process.env, mark } } as const;
  expect(execFileSync(process.execPath, words, options)).toBe("JOB_OPTION\n");
  const processes = () => execFileSync("ps", ["axeww"], { encoding: "utf8", maxBuffer: 2 ** 26 });
  await expect.poll(() => processes().includes(mark), { interval: 250 }).toBe(false);
});

it("a job's background processes end with the job, but survive its suspension", async () => {
  await using cluster = await LocalJobCluster.start({
    ...small,
    jobScriptPrologue: ["sleep 60 &"],
  });
  await cluster.scale(1);
  await cluster.waitForWorkers(1);
  const jobId = cluster.jobs()[0]?.ref?.jobId as string;
  process.kill(Number(jobId), "SIGSTOP");
  await sleep(300);
  const members = execFileSync("pgrep", ["-l", "-g", jobId], { encoding: "utf8" });
  process.kill(Number(jobId), "SIGCONT");
  expect(members).toContain("sleep");
  await cluster.scale(0);
  await expect.poll(() => isThere(jobId), { timeout: 10_000 }).toBe(false);
});

it("scales down beside idle external workers, and does not scale up for their tasks", async () => {
  await using others = await LocalCluster.start({
    nWorkers: 2,
    threadsPerWorker: 1,
    security: false,
  });
  await using client = await Client.connect(others);
  const scheduler = { address: others.schedulerAddress };
  await using cluster = await LocalJobCluster.start({ ...small, scheduler, security: false });
  await client.waitForWorkers(2);
  await cluster.scale(1);
  await cluster.waitForWorkers(1);
  cluster.adapt({ intervalMs: 100, cooldownMs: 0, maximum: 4 });
  const phases = () => cluster.jobs().map(({ phase }) => phase);
  await expect.poll(phases, { timeout: 15_000 }).toEqual(["over"]);
  await client.gather(client.map((ms: number) => sleep(ms), [[1_000, 1_000]]));
  expect(phases()).toEqual(["over"]);
});

it("reports a failing prologue line once, and keeps the logs", async () => {
  const jobScriptPrologue = ["grep -q none /dev/null", "source ./misspelt/bin/activate"];
  const cluster = await LocalJobCluster.start({ ...small, jobScriptPrologue });
  const warnings: string[] = [];
  cluster.on("log", ({ level, text }) => level === "warn" && warnings.push(text));
  await cluster.scale(1);
  await cluster.waitForWorkers(1);
  await cluster.close();
  expect(warnings).toEqual([
    expect.stringContaining("exit code 1: source ./misspelt/bin/activate"),
  ]);
  const logs = warnings[0]?.split("its output is in ")[1] as string;
  expect(execFileSync("grep", ["-rh", "misspelt", logs], { encoding: "utf8" })).toContain(
    "No such",
  );
  rmSync(logs, { recursive: true });
});
