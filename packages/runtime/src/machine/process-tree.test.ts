// The memory of descendants counts, also of those that a thread started. They are those of a process of
// its own: this one may have others, which earlier tests have ended and the system has not.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, it } from "vitest";
import { ProcessTree } from "./process-tree.js";

const hungry =
  "const a = Buffer.alloc(150e6, 1); console.log(process.pid); setInterval(() => a, 1000)";
const inThread = `require("node:child_process").spawn(process.execPath, ["-e", ${JSON.stringify(hungry)}],
  { stdio: ["ignore", "inherit", "inherit"] })`;
const parent = `new (require("node:worker_threads").Worker)(${JSON.stringify(inThread)}, { eval: true })`;

it.each(["measure", "measureByPs"] as const)(
  "%s finds a child process of a thread",
  async (way) => {
    const root = spawn(process.execPath, ["-e", parent], { stdio: ["ignore", "pipe", "inherit"] });
    const pid = Number(String(await once(root.stdout, "data")));
    try {
      const { largest, treeBytes } = await new ProcessTree(root.pid as number)[way](0);
      expect(largest).toMatchObject({ pid });
      expect(largest?.bytes).toBeGreaterThan(150e6);
      expect(treeBytes).toBeGreaterThanOrEqual(largest?.bytes ?? 0);
    } finally {
      process.kill(pid, "SIGKILL");
      root.kill("SIGKILL");
    }
    // The system takes a moment to free what a killed process had.
    const left = async () => (await new ProcessTree(pid)[way](0)).treeBytes;
    await expect.poll(left, { timeout: 10_000 }).toBe(0);
  },
);
