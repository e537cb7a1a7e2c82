// After any history, the next update gives the results of a fresh run, repeats no finished call,
// and loses no result. The seeded histories have edits before and during a run, undone edits, other
// inputs, refused, killed and detached updates, deleted files, `tidy`, and status queries at any
// moment.
import { readFileSync, writeFileSync } from "node:fs";
import fc from "fast-check";
import { test } from "vitest";
import { firstInCi, isSoak } from "../soak-mode.js";
import { codeFile, History, names } from "./fixtures/history.js";

/** The value in one of `times` cases, and otherwise undefined. */
const oneIn = <T>(times: number, value: fc.Arbitrary<T>) =>
  fc.noBias(
    fc.oneof(
      { arbitrary: value, weight: 1 },
      { arbitrary: fc.constant(undefined), weight: times - 1 },
    ),
  );

const files = fc.noBias(fc.subarray([...names, codeFile], { maxLength: 2 }));
const fileSystemStep = fc.integer({ min: 1, max: 45 });

const step = fc.record({
  inputs: oneIn(2, fc.shuffledSubarray(names, { minLength: 1 })),
  undoes: oneIn(3, fc.constant(true)),
  edits: files,
  touches: files,
  deletes: oneIn(4, fc.constantFrom("payload", "container")),
  how: oneIn(3, fc.constantFrom("refused", "refused", "detached")),
  killAt: oneIn(2, fileSystemStep),
  inspectAt: oneIn(6, fileSystemStep),
  during: oneIn(4, files),
  tidies: fc.boolean(),
});
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

async function follow(history: History, steps: readonly Step[]): Promise<void> {
  await history.update();
  await history.expectFresh();
  let edited: readonly string[] = [];
  for (const { inputs, undoes, edits, touches, deletes, tidies, ...update } of steps) {
    history.inputs = inputs ?? history.inputs;
    for (const name of touches) history.touch(name);
    for (const name of undoes ? edited : []) history.undo(name);
    for (const name of undoes ? [] : edits) history.edit(name);
    edited = undoes ? [] : edits;
    if (deletes === "payload") history.deletePayload();
    if (deletes === "container") history.deleteContainer();
    if (await history.update(update)) {
      await history.expectFresh();
      if (tidies) await history.tidy();
    } else if (tidies) await history.expectNothingStale();
  }
  await history.update();
  await history.expectFresh();
}

const layouts: [string, object][] = [
  ["a group per call", {}],
  ["a Python function with packs", { python: "python3", output: "packed" }],
  ["one array, calls first", { resultShape: [null, "inf"] }],
  ["one file, calls last", { resultShape: ["inf", null], output: "single" }],
  ["packs", { output: "packed" }],
  ["a Python function", { python: "python3" }],
];

test.each(firstInCi(1, layouts))(
  "an update gives the results of a fresh run: %s",
  async (name, options) => {
    const steps = fc.array(step, { minLength: 6, maxLength: 6 });
    const property = fc.asyncProperty(steps, (drawn) => follow(new History(options), drawn));
    const { ACME_TEST_SEED: seed = 1, ACME_TEST_HISTORIES: numRuns = isSoak ? 4 : 1 } = process.env;
    // Each form of container gets histories of its own.
    const how = { seed: Number(seed) * 100 + name.length, numRuns: Number(numRuns) };
    await fc.assert(property, { ...how, endOnFailure: true });
  },
  3_600_000,
);

test.each(firstInCi(1, layouts))(
  "a kill at any step of replacing or restoring results loses neither version: %s",
  async (_, options) => {
    const history = new History(options);
    history.inputs = names.slice(0, 2);
    await history.update();
    for (let killAt = isSoak ? 1 : 16, isOver = false; !isOver; killAt += isSoak ? 1 : 99) {
      history.edit(codeFile);
      isOver = await history.update({ killAt });
      await history.expectNothingStale();
      await history.update();
      history.undo(codeFile);
      isOver = (await history.update({ killAt })) && isOver;
      await history.expectNothingStale();
      // Half of the time, the user changes their mind once more.
      if (killAt % 2 === 0) history.redo(codeFile);
      await history.update();
      await history.expectFresh();
    }
  },
  3_600_000,
);

test("a file edited while its input was removed is not mistaken for a killed run's output", async () => {
  const history = new History({});
  await history.update();
  history.inputs = ["c.dat"];
  for (const name of ["b.dat", "c.dat"]) history.edit(name);
  await history.update();
  // What a kill just before the end leaves.
  const journal = `${history.out}/.acme/manifest.ndjson`;
  writeFileSync(journal, readFileSync(journal, "utf8").replace(/.*"ended".*\n$/, ""));
  history.inputs = ["b.dat", "c.dat"];
  await history.update();
  await history.expectFresh();
});
