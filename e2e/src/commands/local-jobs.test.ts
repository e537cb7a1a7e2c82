// A cluster of jobs without a batch system: processes of this machine, with all that holds for others.
import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { Client } from "@acme/client";
import { LocalJobCluster } from "@acme/jobqueue";
import { expect, it } from "vitest";

const isThere = (jobId: string): boolean => {
  const lines = execFileSync("ps", ["-A", "-o", "pgid=,stat="], { encoding: "utf8" }).split("\n");
  return lines.some((line) => line.trim().startsWith(`${jobId} `) && !line.includes("Z"));
};

it("starts processes, replaces one that was killed, and leaves none", async () => {
  const options = { cores: 1, memory: "400 MB", logLevel: "silent" } as const;
  const prologue = ["export GREETING=hello", "echo prepared"];
  const cluster = await LocalJobCluster.start({ ...options, jobScriptPrologue: prologue });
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

it("leaves no process of a program that has asked for what its batch system does not have", async () => {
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
