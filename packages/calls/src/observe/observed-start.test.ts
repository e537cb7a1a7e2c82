// Programs must behave the same with and without the library. `e2e/src/systems/observe.test.ts` has
// the cases that need more than a C compiler.
import { execFileSync, spawnSync } from "node:child_process";
import {
  copyFileSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseRecords } from "@acme/changes/records";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { observerLimits } from "../limits.js";
import { hasCompiler, needsCompiler } from "./fixtures/needs-compiler.js";
import { ObservedStart, observationOff } from "./observed-start.js";

type Variables = Readonly<Record<string, string>>;

interface Run {
  readonly env?: Variables;
  /** Runs before the observed program starts, and may replace the library's variables. */
  readonly prepare?: (variables: Variables) => Variables | undefined;
}

let folder: string;

/** Checks that observation changes neither output nor exit code, and returns what was observed. */
function runBothWays([program = "", ...args]: readonly string[], { env, prepare }: Run = {}) {
  const start = { program, folder, env: { PATH: "/usr/bin:/bin", ...env } };
  const run = (variables: Variables) => {
    const options = { cwd: folder, env: { ...start.env, ...variables }, timeout: 30_000 };
    const { stdout, stderr, status, signal, error } = spawnSync(program, args, options);
    if (error !== undefined) throw error;
    return { stdout: String(stdout), stderr: String(stderr), status, signal };
  };
  const expected = run({});
  const observed = new ObservedStart(start, true);
  const actual = run({ ...observed.variables, ...prepare?.(observed.variables) });
  const { text, unavailable } = observed.close();
  expect(unavailable).toBeUndefined();
  expect(actual).toEqual(expected);
  expect(actual.signal).toBeNull();
  const records = [...parseRecords(text)];
  const gaps = records.filter(({ kind }) => kind === "G").map(({ reason }) => reason);
  const reads = records.filter(({ kind }) => kind === "R").map(({ path }) => basename(path));
  return { ...actual, gaps: [...new Set(gaps)], reads };
}

const script = (text: string) => ["bash", "-c", text];

function compile(name: string, source: string, ...options: string[]): void {
  const path = fileURLToPath(new URL(`./fixtures/${source}`, import.meta.url));
  execFileSync("cc", ["-w", path, "-o", join(folder, name), ...options]);
}

it("a program gets no variables if observation is turned off", () => {
  const start = new ObservedStart({ program: "cat", folder: tmpdir(), env: {} }, false);
  expect(start.variables).toEqual({});
  expect(start.close()).toMatchObject({ text: "", unavailable: observationOff });
});

describe("an observed program", () => {
  beforeEach(needsCompiler);
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), "acme-observed-"));
    if (!hasCompiler) return;
    for (const name of ["input", "settings"]) writeFileSync(join(folder, name), "text\n");
    const launcher = "#!/bin/sh\nenv | grep -e ^LD_PRELOAD -e ^ACME_ || echo no variables\n";
    writeFileSync(join(folder, "srun"), launcher, { mode: 0o755 });
    compile("situations", "situations.c", "-pthread");
    const fortified = ["-O1", "-D_FORTIFY_SOURCE=2", "-D_FILE_OFFSET_BITS=64"];
    compile("fortified", "situations.c", "-pthread", ...fortified);
    compile("static", "situations.c", "-pthread", "-static");
    compile("other.so", "other-library.c", "-shared", "-fPIC", "-ldl");
    execFileSync("install", ["-m", "4755", "situations", "setuid"], { cwd: folder });
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  it.each([
    ["keeps errno and its descriptors", "./situations plain"],
    ["may use the fortified and 64-bit functions", "./fortified plain"],
    ["may open files in a signal handler", "./situations signals"],
    ["may open files in many threads", "./situations threads"],
  ])("%s", (_, command) => {
    const { status, gaps, reads } = runBothWays(command.split(" "));
    expect({ status, gaps }).toEqual({ status: 3, gaps: [] });
    expect(reads).toContain("input");
  });

  it.each([
    ["./situations odd-arguments", "unreadable"],
    ["./situations no-descriptor", "records"],
    ["./situations seccomp", "sandbox"],
    ["./static plain", "static"],
    ["./setuid plain", "setuid"],
    ["./srun", "launcher"],
    ["env -i cat input", "environment"],
  ])("%s has the gap %s, also in a script", (command, gap) => {
    expect(runBothWays(command.split(" ")).gaps).toEqual([gap]);
    expect(runBothWays(script(`${command}; exit $?`)).gaps).toEqual([gap]);
  });

  it.each(["ldd", "LD_TRACE_LOADED_OBJECTS=1"])("has the same libraries according to %s", (how) => {
    // The addresses differ between runs.
    expect(runBothWays(script(`${how} ./situations | sed 's/(0x.*//'`)).stdout).toContain("libc");
  });

  it("is still observed after it has started a launcher with vfork or posix_spawn", () => {
    const { stdout, gaps, reads } = runBothWays(["./situations", "children"]);
    expect(stdout.match(/no variables/g)).toHaveLength(3);
    expect(gaps).toEqual(["launcher"]);
    expect(reads).toContain("input");
  });

  it.each([
    ["set before", "./other.so", ":", []],
    ["appended", "", "export LD_PRELOAD=$LD_PRELOAD:./other.so", []],
    ["prepended", "", 'export LD_PRELOAD="./other.so $LD_PRELOAD"', []],
    ["repeated", "./other.so", "LD_PRELOAD=$LD_PRELOAD:$LD_PRELOAD", []],
    ["put in place of ours", "", "export LD_PRELOAD=./other.so", ["environment"]],
  ])("keeps another preloaded library that is %s", (_, before, line, others) => {
    const env: Variables = before === "" ? {} : { LD_PRELOAD: before };
    // Without our entry, the script leaves an empty one, which the loader skips.
    const run = runBothWays(script(`${line}; ./situations plain; ./srun | tr -d ' :'`), { env });
    expect(run.stdout).toMatch(/saw the input.*LD_PRELOAD=\.\/other\.so/s);
    expect(run.gaps).toEqual([...others, "launcher"]);
    // The other library reads its settings in a constructor, which may run before ours.
    if (others.length === 0)
      expect(run.reads).toEqual(expect.arrayContaining(["settings", "input"]));
  });

  it("is not killed by a limit on the size of files", () => {
    const { stdout, gaps } = runBothWays(script("ulimit -f 0; cat input"));
    expect({ stdout, gaps }).toEqual({ stdout: "text\n", gaps: ["records"] });
  });

  it.each([
    ["is deleted", (path: string) => rmSync(path)],
    ["has reached its limit", (path: string) => truncateSync(path, observerLimits.recordBytes)],
  ])("keeps running if the record file %s", (_, change) => {
    const prepare = (variables: Variables) => void change(variables.ACME_FILE_RECORDS as string);
    expect(runBothWays(["./situations", "plain"], { prepare }).gaps).toEqual(["records"]);
  });

  it.each([
    ["exec", script('rm -f -- "$LD_PRELOAD"; cat input')],
    ["system", ["./situations", "without-library"]],
  ])("can use %s after the library is deleted", (_, command) => {
    // Other processes use the real one.
    const prepare = (variables: Variables) => {
      const copy = join(folder, "copy.so");
      copyFileSync(variables.LD_PRELOAD as string, copy);
      return { LD_PRELOAD: copy };
    };
    expect(runBothWays(command, { prepare }).gaps).toEqual(["library"]);
  });

  it("may run a map that observes programs itself", () => {
    const inner = "ACME_FILE_RECORDS=$PWD/inner";
    const prepare = () => void writeFileSync(join(folder, "inner"), "");
    expect(runBothWays(script(`${inner} cat input`), { prepare }).gaps).toEqual(["environment"]);
    const records = [...parseRecords(readFileSync(join(folder, "inner"), "utf8"))];
    expect(records.map(({ path }) => basename(path))).toContain("input");
  });
});
