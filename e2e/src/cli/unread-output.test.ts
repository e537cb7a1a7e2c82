// Commands whose output is closed early, as in `acme list | head -1`, or goes to a full disk.
import { once } from "node:events";
import { Client } from "@acme/client";
import { expect, it, onTestFinished } from "vitest";
import { ask, command, freePort, TestFolder } from "../cluster-processes/processes.js";

it("exits quietly when its output pipe is closed", async () => {
  const help = command("acme", ["map", "--help"], [], { buffer: false });
  help.stdout?.destroy();
  const { exitCode, signal } = await help;
  expect([exitCode, signal]).toEqual([0, undefined]);
});

it("a scheduler keeps running after its output pipe is closed", async () => {
  const port = await freePort();
  const flags = [
    "--port",
    `${port}`,
    "--name",
    "unheard",
    "--no-dashboard",
    "--log-level",
    "debug",
  ];
  const scheduler = command("scheduler", flags, [], { buffer: false });
  onTestFinished(async () => {
    scheduler.kill("SIGTERM");
    await scheduler;
  });
  await once(scheduler.stderr as NonNullable<typeof scheduler.stderr>, "data");
  scheduler.stdout?.destroy();
  scheduler.stderr?.destroy();
  scheduler.all?.destroy();
  const address = `tls://127.0.0.1:${port}`;
  // Each connection is a line of its log.
  for (let i = 0; i < 3; i++) {
    await expect.poll(() => ask(address, { op: "identity" }).catch(() => null)).not.toBeNull();
  }
});

it("fails when its results cannot be written", async () => {
  const { exitCode, stderr } = await command("acme", ["list", "--json"], [], { full: "stdout" });
  expect(exitCode).toBe(1);
  expect(stderr).toMatch(/standard output cannot be written.*no space left/);
});

it("runs tasks that print although no log can be written", async () => {
  using folder = new TestFolder();
  const name = `full-${process.pid}`;
  const place = ["--name", name, "--port", "0", "--no-dashboard"];
  const shape = ["--cluster", name, "--nworkers", "1", "--local-directory", folder.path];
  const parts = [
    command("scheduler", place, [], { full: "stderr" }),
    command("worker", shape, [], { full: "stderr" }),
  ];
  onTestFinished(async () => {
    for (const part of parts) part.kill();
    await Promise.all(parts);
  });
  await using client = await Client.connect({ name }, { timeoutMs: 30_000 });
  const prints = async (x: number) => {
    console.log("working");
    await new Promise((resolve) => setTimeout(resolve, 200));
    return x + 1;
  };
  expect(await client.submit(prints, [1]).result({ timeoutMs: 30_000 })).toBe(2);
});
