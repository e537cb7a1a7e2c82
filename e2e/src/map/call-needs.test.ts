// `acme map` on this machine, with calls that declare their resource requirements.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { afterEach, beforeEach, expect, it } from "vitest";
import { firstInCi, itInSoak } from "../soak-mode.js";

const program = fileURLToPath(new URL("../../../packages/acme/bin/acme.js", import.meta.url));
const cpus = availableParallelism();
let cwd: string;

beforeEach(() => {
  cwd = mkdtempSync(join(tmpdir(), "acme-needs-"));
  const lines = [
    "echo + >> events; sleep 0.3; echo - >> events",
    'test -e "fails.$1" && exit 1',
    'echo "$OMP_NUM_THREADS $CUDA_VISIBLE_DEVICES" | tee -a seen',
  ];
  writeFileSync(join(cwd, "call.sh"), lines.join("\n"));
});
afterEach(() => rmSync(cwd, { recursive: true }));

const acme = (words: string[], CUDA_VISIBLE_DEVICES = "") =>
  execa(process.execPath, [program, ...words], {
    cwd,
    reject: false,
    env: { CUDA_VISIBLE_DEVICES, OMP_NUM_THREADS: "1" },
  });
const map = ["map", "-c", "sh call.sh {0}", "-i", "0:3", "--local", "-o", "out"];
const linesOf = (file: string) => readFileSync(join(cwd, file), "utf8").trim().split(/ *\n/);

it("runs one call at a time if each needs all CPUs, with all its GPUs, also when resumed", async () => {
  writeFileSync(join(cwd, "fails.1"), "");
  const needs = ["--cpus-per-call", `${cpus}`, "--gpus-per-call", "2", "--mem-per-call", "100MB"];
  const first = await acme([...map, ...needs, "--walltime", "1:00:00"], "3,5,6");
  expect(first.exitCode).toBe(1);
  expect(first.stderr).toMatch(/ignored, .*: --walltime/);
  rmSync(join(cwd, "fails.1"));
  const second = await acme(["resume", "out"], "3,5,6");
  expect([second.exitCode, second.stderr]).toEqual([0, expect.stringContaining("--mem-per-call")]);
  expect(linesOf("events").join("")).toBe("+-+-+-+-");
  expect(linesOf("seen")).toEqual(new Array(3).fill(`${cpus} 3,5`));
});

itInSoak("resumes without GPUs with --gpus-per-call 0", async () => {
  writeFileSync(join(cwd, "fails.1"), "");
  await acme([...map, "--gpus-per-call", "1"], "3");
  rmSync(join(cwd, "fails.1"));
  expect((await acme(["resume", "out", "--gpus-per-call", "0"])).exitCode).toBe(0);
  expect(linesOf("seen")).toEqual(["1 3", "1 3", "1"]);
});

it("runs one call at a time with one worker", async () => {
  const { stderr } = await acme([...map, "-w", "1", "--mem", "1GB"]);
  expect(linesOf("events").join("")).toBe("+-+-+-");
  expect(stderr).not.toContain("WARNING");
});

it.each(
  firstInCi(1, [
    [["--gpus-per-call", "1"], /needs 1 GPU, and this machine has 0/],
    [["--mem-per-call", "4000"], /--mem-per-call is '4000': give a size with its unit/],
    [["--mem-per-call", "1GB", "--mem", "2GB"], /--mem-per-call and --mem contradict/],
  ]),
)("refuses %j before any call", async (flags, message) => {
  const { stderr, exitCode } = await acme([...map, ...flags]);
  expect([exitCode === 0, stderr]).toEqual([false, expect.stringMatching(message)]);
  expect(() => linesOf("events")).toThrow(/ENOENT/);
});
