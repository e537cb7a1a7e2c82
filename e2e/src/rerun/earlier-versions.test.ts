// Going back to an earlier state of code, data or variables restores its results without a call.
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { readResults } from "@acme/client";
import { execa } from "execa";
import { expect, test } from "vitest";
import { skipWithReason } from "../skip-with-reason.js";
import { firstInCi, itInSoak } from "../soak-mode.js";
import { acmeProgram, Project } from "./fixtures/project.js";

const model = (value: string) => `
import fs from "node:fs";
export function fit(s) {
  fs.appendFileSync(process.env.CALLS, s + "\\n");
  const x = Number(fs.readFileSync(s + ".txt", "utf8")) * Number(process.env.RATE ?? 1);
  return ${value};
}`;

class Study extends Project {
  readonly #words: readonly string[];

  constructor(value: string, ...options: string[]) {
    super({ "model.mjs": model(value), "a.txt": "1", "b.txt": "2" });
    this.#words = ["map", "./model.mjs#fit", "--input", "a,b", "-o", "out", ...options];
  }

  /** @returns the calls that it made, and the values */
  async map(...flags: string[]): Promise<[calls: string, values: unknown[]]> {
    await this.succeeds(...this.#words, ...flags);
    if (flags.includes("--detach")) await this.succeeds("results", "out", "--wait");
    const results = await readResults(this.path("out"));
    return [this.takeCalls().join(), [await results.value(0), await results.value(1)]];
  }

  async updateTo(a: string, ...flags: string[]): Promise<[calls: string, values: unknown[]]> {
    this.write({ "a.txt": a });
    return this.map("--update", ...flags);
  }
}

test.each(
  firstInCi(1, [
    ["objects", "{ x }", (x: number) => ({ x }), []],
    ["numbers", "x", (x: number) => x, []],
    ["packed objects", "{ x }", (x: number) => ({ x }), ["--pack"]],
    ["a detached run", "x", (x: number) => x, ["--detach"]],
  ] as const),
)("code, data and variables that return cost no call: %s", async (_, value, toResult, flags) => {
  const form: (x: number) => unknown = toResult;
  const study = new Study(value);
  const first = [1, 2].map(form);
  expect(await study.map(...flags)).toEqual(["a,b", first]);
  study.write({ "model.mjs": model(`(x => (${value}))(-x)`) });
  expect(await study.map("--update", ...flags)).toEqual(["a,b", [-1, -2].map(form)]);
  study.write({ "model.mjs": model(value) });
  expect(await study.map(...flags)).toEqual(["", first]);
  study.variables = { RATE: "10" };
  expect(await study.updateTo("3", ...flags)).toEqual(["a,b", [30, 20].map(form)]);
  study.variables = {};
  expect(await study.updateTo("3", ...flags)).toEqual(["a", [3, 2].map(form)]);
  expect(await study.updateTo("1", ...flags)).toEqual(["", first]);
});

itInSoak("two versions are kept, and tidying deletes them", async () => {
  const study = new Study("x");
  for (const a of ["1", "3", "4", "5"]) await study.updateTo(a);
  expect(await study.updateTo("3")).toEqual(["", [3, 2]]);
  expect(await study.updateTo("1")).toEqual(["a", [1, 2]]);
  const said = await study.succeeds("results", "out");
  expect(said).toMatch(/B more in 2 earlier versions of results, which --tidy deletes/);
  await study.succeeds("results", "out", "--tidy");
  expect(existsSync(study.path("out/.acme/.replaced"))).toBe(false);
  expect(await study.updateTo("3")).toEqual(["a", [3, 2]]);
});

itInSoak("a result that only the container had is kept too", async () => {
  const study = new Study("x");
  await study.map();
  await study.succeeds("results", "out", "--tidy");
  await study.updateTo("3");
  expect(await study.updateTo("1")).toEqual(["", [1, 2]]);
});

itInSoak("a version that is damaged, or older than a redo, does not return", async () => {
  const study = new Study("{ x }");
  await study.map();
  await study.updateTo("3");
  const [file] = readdirSync(study.path("out/.acme/.replaced/0"));
  const path = `out/.acme/.replaced/0/${file}`;
  study.write({ [path]: "?".repeat(readFileSync(study.path(path)).length) });
  expect(await study.updateTo("1")).toEqual(["a", [{ x: 1 }, { x: 2 }]]);
  await study.map("--redo", "0");
  expect(await study.updateTo("3")).toEqual(["a", [{ x: 3 }, { x: 2 }]]);
});

itInSoak("a version returns only if its output files are as it left them", async () => {
  const study = new Study('(fs.writeFileSync(s + "-" + (x % 2) + ".fit", String(x)), x)');
  await study.map();
  await study.updateTo("4");
  expect(await study.updateTo("1")).toEqual(["", [1, 2]]);
  await study.updateTo("3");
  expect(await study.updateTo("1")).toEqual(["a", [1, 2]]);
  expect(readFileSync(study.path("a-1.fit"), "utf8")).toBe("1");
});

itInSoak("an accepted change returns with its result", async () => {
  const study = new Study("x");
  await study.map();
  study.write({ "a.txt": "1.0" });
  await study.map("--accept-changes");
  await study.updateTo("3");
  expect(await study.updateTo("1.0")).toEqual(["", [1, 2]]);
});

test.for(firstInCi(1, ["", "--pack", "--detach"]))(
  "a full disk deletes earlier versions, and the update goes on: %s",
  async (flag, context) => {
    if ((await execa("unshare", ["-m", "true"], { reject: false })).exitCode !== 0)
      skipWithReason(context, "a mount namespace needs root", "");
    const project = new Project({
      "model.mjs":
        "export const fit = (i) => ({ x: new Float64Array(60_000).fill(+process.env.RATE) });",
      "disk/.keep": "",
    });
    // Each version of the results has 4 MB, and so has the container. Another file then fills the disk.
    const script = `
      mount -t tmpfs -o size=60m tmpfs disk
      acme() { "${process.execPath}" "${acmeProgram}" "$@"; }
      update() {
        RATE=$1 acme map ./model.mjs#fit -i 0:8 -o disk/out --local -w 1 --update ${flag}
        acme results disk/out --wait >&2
      }
      update 1; update 2; update 3
      acme results disk/out 2>&1 | grep -o '16 earlier versions'
      cat /dev/zero >disk/other 2>/dev/null || true
      update 4
      acme results disk/out --verify >&2
      cp -r disk/out .`;
    const { stdout, stderr, exitCode } = await execa("unshare", ["-m", "sh", "-ec", script], {
      cwd: project.cwd,
      reject: false,
    });
    expect([exitCode, stdout.includes("16 earlier versions")], stderr).toEqual([0, true]);
    const results = await readResults(project.path("out"));
    expect(await results.value(7)).toEqual({ x: new Float64Array(60_000).fill(4) });
  },
);
