// Programs as they are started during development and in production: watched, under node's test runner,
// beside libraries that patch node, in `node:cluster`, and with a log on a full disk.
import { writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { expect, it } from "vitest";
import { TestFolder } from "../cluster-processes/processes.js";
import { itInSoak } from "../soak-mode.js";

const fixture = (name: string) => fileURLToPath(new URL(`fixtures/${name}`, import.meta.url));
const program = fixture("one-of-each.mjs");
const right = "got 7 3 2";
const node = (args: readonly string[], cwd: string) =>
  execa(process.execPath, args, { cwd, timeout: 60_000, reject: false, all: true });

itInSoak(
  "works under --watch, where node reports modules on the channels of its children",
  async () => {
    using folder = new TestFolder();
    const watcher = node(["--watch", program], folder.path);
    const lines = [];
    for await (const line of watcher) {
      lines.push(line);
      if (/Completed|Failed/.test(line)) watcher.kill();
    }
    expect(lines).toContain(right);
  },
);

it("works with a preload that patches node, and node options with separate values", async () => {
  using folder = new TestFolder();
  const options = ["--test-name-pattern", "some", "--require", fixture("meddles.cjs")];
  const { stdout, all } = await node([...options, program], folder.path);
  expect(stdout, all).toBe(right);
});

itInSoak("computes although its progress cannot be written", async () => {
  using folder = new TestFolder();
  const words = ["-c", '"$0" "$1" 2> /dev/full', process.execPath, program];
  const { stdout } = await execa("sh", words, { cwd: folder.path, timeout: 60_000 });
  expect(stdout).toBe(right);
});

itInSoak("uses separate ports in each process of node:cluster", async () => {
  using folder = new TestFolder();
  const { stdout, all } = await node([fixture("node-cluster.mjs")], folder.path);
  expect(new Set(stdout.match(/tls:\S+/g)).size, all).toBe(2);
});

it("fails quickly with the reason if no worker can start", async () => {
  using folder = new TestFolder();
  writeFileSync(folder.file("bad.cjs"), 'if (process.send) throw new Error("not in a child");');
  const { exitCode, stderr } = await node(["--require", "./bad.cjs", program], folder.path);
  expect(exitCode).toBe(1);
  expect(stderr).toContain("not in a child");
  expect(stderr).toContain("no worker of the local cluster could start");
});
