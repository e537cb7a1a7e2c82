// The CPU time and peak memory of calls whose true figures are known: in the table, the container and the advice.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ParallelMap } from "@acme/client";
import { execa } from "execa";
import { afterAll, expect, it } from "vitest";
import { AcmeCommand } from "../harness/acme-command.js";
import { firstInCi, itInSoak } from "../soak-mode.js";

const acme = new AcmeCommand(mkdtempSync(join(tmpdir(), "acme-usage-")), {});
afterAll(() => rmSync(acme.cwd, { recursive: true }));

writeFileSync(
  join(acme.cwd, "work.py"),
  `import multiprocessing, time
def work(mb):
    start = time.process_time()
    held = b"x" * (int(mb) * 10**6)
    while time.process_time() < start + 1: pass
    time.sleep(1)
    return len(held)
def pair(mb):
    with multiprocessing.get_context("fork").Pool(2) as pool:
        return sum(pool.map(work, [mb, mb], 1))
`,
);

const between = (least: number, most: number) =>
  expect.toSatisfy((value: number) => value >= least && value <= most);

it.each(
  firstInCi(1, [
    ["a Python function with a pool", ["work.py#pair"], 2],
    ["a Python function", ["work.py#work"], 1],
    ["a program with a pool", ["-c", 'python3 -c "import work; work.pair({0})"'], 2],
  ]),
)("measures each call of %s separately", async (title, what, processes) => {
  const folder = title.replaceAll(" ", "-");
  const one = ["--local", "-w", "1", "--cpus-per-call", "2", "-o", folder];
  const { stderr } = await acme.run("map", ...what, "-i", "300,50", ...one);
  const usage = (mb: number) => ({
    cpu_seconds: between(processes - 0.05, processes + 0.9),
    peak_bytes: between(processes * mb * 1e6, (processes * mb + 80) * 1e6),
  });
  const rows = await acme.table(folder);
  expect(rows).toMatchObject([usage(300), usage(50)]);
  expect(stderr).not.toContain("memory");
  const { advice, container } = await acme.describe(folder);
  expect(advice).toMatch(/max \d+ MB \(call 0\); next time --mem-per-call [4-9]00MB/);
  if (processes === 1) expect(advice).toMatch(/sat idle: --cpus-per-call 1/);
  const dumped = await execa("h5dump", ["-m", "%.0f", "-d", "usage/peak_bytes", `${container}`]);
  expect(dumped.stdout).toContain(`(1): ${rows[1]?.peak_bytes}`);
});

itInSoak("reports a JavaScript function's CPU time as that of its thread", async () => {
  const source = `export default async (busy) => {
    if (busy) for (let i = 0, x = 0; i < 5e8 || x < 0; i++) x += i % 3;
    await new Promise((resolve) => setTimeout(resolve, 1000));
  };`;
  writeFileSync(join(acme.cwd, "work.mjs"), source);
  await acme.run("map", "work.mjs", "-i", "1,0", "--local", "-w", "1", "-o", "js");
  expect(await acme.table("js")).toMatchObject([
    { cpu_seconds: between(0.15, 10), peak_bytes: between(2e7, 3e8) },
    { cpu_seconds: between(0, 0.05) },
  ]);
  expect((await acme.describe("js")).advice).toContain("memory (of the worker process");
});

itInSoak("counts the child processes of a function in its estimate", async () => {
  const run = (mb: number) => {
    const code = `const held = Buffer.alloc(${mb}e6, 1); setTimeout(() => held, 2000)`;
    process.getBuiltinModule("node:child_process").execFileSync(process.execPath, ["-e", code]);
  };
  const { memoryPerTask } = await new ParallelMap(run, [400]).estimate();
  expect(memoryPerTask).toEqual(between(400e6, 700e6));
});
