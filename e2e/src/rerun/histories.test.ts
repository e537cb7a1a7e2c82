// Whatever has happened to a project, the next update leaves what a fresh run would, and repeats no
// finished call: seeded histories of edits, other inputs, `tidy`, and kills in the middle of an update.
import { readFileSync, utimesSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { describeRun, tidy, updateContainer, verify } from "@acme/client";
import { execa } from "execa";
import fc from "fast-check";
import { expect, test } from "vitest";
import { readContainer } from "./fixtures/container.js";
import { Project } from "./fixtures/project.js";

const program = fileURLToPath(new URL("./fixtures/update.mjs", import.meta.url));
const names = ["a", "b", "c", "d", "e"].map((name) => `${name}.dat`);

const step = fc.record({
  inputs: fc.option(fc.shuffledSubarray(names, { minLength: 1 }), { nil: undefined, freq: 3 }),
  edits: fc.subarray(names, { maxLength: 2 }),
  touches: fc.subarray(names, { maxLength: 2 }),
  editsCode: fc.constantFrom(false, false, false, true),
  killAt: fc.option(fc.noBias(fc.integer({ min: 1, max: 45 })), { nil: undefined, freq: 3 }),
  tidies: fc.boolean(),
});
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

const modelOf = (factor: number) => `
import { appendFileSync, readFileSync } from "node:fs";
export function model(name) {
  const value = Number(readFileSync(name, "utf8"));
  appendFileSync(process.env.CALLS, name + "\\n");
  return Float64Array.from({ length: 1 + (value % 3) }, () => ${factor} * value);
}`;

/** A project, and what is known of it without asking the product. */
class History {
  readonly project = new Project({ "model.mjs": modelOf(1) });
  readonly values = new Map(names.map((name, at) => [name, at]));
  /** Inputs whose results are current. */
  readonly finished = new Set<string>();
  readonly fileNames = new Map<string, number>();
  inputs = names.slice(0, 3);
  factor = 1;
  next = 10;

  readonly options: object;

  constructor(options: object) {
    this.options = options;
    for (const [name, value] of this.values) this.project.write({ [name]: String(value) });
  }

  change({ inputs = this.inputs, edits, touches, editsCode }: Step): void {
    this.inputs = inputs;
    for (const name of touches) utimesSync(this.project.path(name), this.next, this.next++);
    for (const name of edits) {
      this.values.set(name, this.next);
      this.project.write({ [name]: String(this.next++) });
      this.finished.delete(name);
    }
    if (!editsCode) return;
    this.project.write({ "model.mjs": modelOf(++this.factor) });
    this.finished.clear();
  }

  /** @returns whether it came to its end */
  async update(killAt?: number): Promise<boolean> {
    const { project, inputs, options, finished } = this;
    project.write({ "map.json": JSON.stringify({ inputs, options }) });
    const env = { CALLS: `${project.root}/calls.txt`, KILL_AT_STEP: String(killAt) };
    const run = await execa(process.execPath, [program], { cwd: project.cwd, env, reject: false });
    expect(run.signal === "SIGKILL" || run.exitCode === 0, run.stderr).toBe(true);
    const inOrder = readFileSync(env.CALLS, { encoding: "utf8", flag: "a+" }).split("\n");
    project.takeCalls();
    const lines = inOrder.filter(Boolean);
    expect(lines.filter((name) => finished.has(name))).toEqual([]);
    // Calls are made one by one: each is finished when the next line is written.
    for (const name of lines.slice(0, -1)) finished.add(name);
    return run.exitCode === 0;
  }

  async expectFresh(): Promise<void> {
    const { project, inputs, values, factor } = this;
    const { names: shown, results, taskIds } = await readContainer(project.path("out/model.h5"));
    expect(shown).toEqual(inputs);
    const fresh = (value: number) => new Array(1 + (value % 3)).fill(factor * value);
    expect(results).toEqual(inputs.map((name) => fresh(values.get(name) as number)));
    for (const [at, name] of inputs.entries()) {
      expect(taskIds[at]).toBe(this.fileNames.get(name) ?? taskIds[at]);
      this.fileNames.set(name, taskIds[at] as number);
    }
    expect(new Set(this.fileNames.values()).size).toBe(this.fileNames.size);
    expect((await verify(project.path("out"))).problems).toEqual([]);
    expect(await describeRun(project.path("out"))).toMatchObject({
      done: inputs.length,
      missing: 0,
    });
  }
}

test.each([
  ["a group per call", {}],
  ["one array, calls first", { resultShape: [null, "inf"] }],
  ["one file, calls last", { resultShape: ["inf", null], output: "single" }],
])(
  "an update gives the results of a fresh run: %s",
  async (_, options) => {
    const property = fc.asyncProperty(
      fc.array(step, { minLength: 6, maxLength: 6 }),
      async (steps) => {
        const history = new History(options);
        const out = history.project.path("out");
        await history.update();
        for (const one of steps) {
          history.change(one);
          if (!(await history.update(one.killAt))) {
            if (one.tidies) await updateContainer(out);
            continue;
          }
          await history.expectFresh();
          if (!one.tidies) continue;
          await tidy(out);
          for (const name of names)
            if (!history.inputs.includes(name)) history.finished.delete(name);
        }
        await history.update();
        await history.expectFresh();
      },
    );
    const { ACME_TEST_SEED: seed = 1, ACME_TEST_HISTORIES: numRuns = 2 } = process.env;
    await fc.assert(property, { seed: Number(seed), numRuns: Number(numRuns), endOnFailure: true });
  },
  1_800_000,
);

test("a file edited while its input was removed is not taken for the output of a killed run", async () => {
  const history = new History({});
  const change = { touches: [], editsCode: false, killAt: undefined, tidies: false };
  await history.update();
  history.change({ ...change, inputs: ["c.dat"], edits: ["b.dat", "c.dat"] });
  await history.update();
  // What a kill just before the end leaves.
  const journal = history.project.path("out/.acme/manifest.ndjson");
  writeFileSync(journal, readFileSync(journal, "utf8").replace(/.*"ended".*\n$/, ""));
  history.change({ ...change, inputs: ["b.dat", "c.dat"], edits: [] });
  await history.update();
  await history.expectFresh();
});
