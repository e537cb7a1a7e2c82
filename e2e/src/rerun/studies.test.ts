// After any edit of a study, an update gives what a plain loop gives in another folder, or stops and names the
// edit. The seeded studies are Python functions, JavaScript functions and scripts, made of random features.
//
// A call or stop that changes nothing is cautious if the rules demand it, and otherwise needless.

import fc from "fast-check";
import { expect, test } from "vitest";
import { firstInCi, isSoak } from "../soak-mode.js";
import { followStudy, StaleError, type Study, Tally } from "./fixtures/study.js";
import { configFeatures } from "./fixtures/study-configs.js";
import type { Language } from "./fixtures/study-feature.js";
import { type FeatureName, featureOf, featuresIn, leavesFiles } from "./fixtures/study-features.js";
import { editsOf, generalEdits } from "./fixtures/study-folder.js";
import type { Recorder } from "./fixtures/study-recorders.js";

const { ACME_TEST_SEED: seed = 1, ACME_TEST_HISTORIES: numRuns = isSoak ? 8 : 1 } = process.env;
const stepCount = isSoak ? 8 : 5;
const languages: Language[] = ["python", "javascript", "shell"];

const editFrom = (names: readonly string[]) =>
  fc.record({ name: fc.constantFrom(...names), at: fc.nat(999) });

function studiesIn(language: Language): fc.Arbitrary<Study> {
  const some = (names: FeatureName[]) => fc.shuffledSubarray(names, { minLength: 2, maxLength: 7 });
  // Only the results of calls that write no files can return.
  const reading = featuresIn(language).filter((name) => !leavesFiles(featureOf(name)));
  return fc.oneof(some(featuresIn(language)), some(reading)).chain((names) => {
    const edit = fc.oneof(
      { arbitrary: editFrom(names.flatMap(editsOf)), weight: 6 },
      { arbitrary: editFrom(generalEdits.harmful), weight: 2 },
      { arbitrary: editFrom(generalEdits.harmless), weight: 3 },
      { arbitrary: editFrom(generalEdits.idle), weight: 2 },
    );
    // Most updates follow one edit. Others follow two, or one that is taken back.
    const edits = fc.oneof(
      { arbitrary: fc.tuple(edit), weight: 7 },
      { arbitrary: fc.tuple(edit, edit), weight: 2 },
      { arbitrary: fc.tuple(edit, editFrom(["undo"])), weight: 1 },
    );
    const step = fc.record({ edits, repeats: fc.boolean() });
    const undo = fc.record({ edits: fc.tuple(editFrom(["undo"])), repeats: fc.boolean() });
    const move = fc.oneof(
      { arbitrary: fc.tuple(step), weight: 2 },
      { arbitrary: fc.tuple(step, undo), weight: 1 },
    );
    const moves = fc.array(move, { minLength: stepCount, maxLength: stepCount });
    return moves.map((drawn) => ({
      language,
      features: names,
      steps: drawn.flat().slice(0, stepCount),
    }));
  });
}

test.each(languages)(
  "an update equals a fresh run, or stops and names the edit: %s",
  async (language) => {
    const tally = new Tally();
    const studies = fc.noBias(studiesIn(language));
    const property = fc.asyncProperty(studies, (study) => followStudy(study, tally));
    const how = { seed: Number(seed) * 100 + language.length, numRuns: Number(numRuns) };
    await fc.assert(property, { ...how, endOnFailure: true });
    console.log(`${language}: ${tally}`);
    expect([...tally.needlessStops, ...tally.needlessCalls]).toEqual([]);
  },
  3_600_000,
);

/** Edits that random studies rarely make in this order. Each would be stale or stop if one condition were dropped. */
test.each(languages)(
  "tables that grow, large files and answers: %s",
  async (language) => {
    const names = [...editsOf("rows"), ...editsOf("events"), ...editsOf("large"), "undo"];
    const steps = names.map((name, at) => ({ edits: [{ name, at }], repeats: at > 5 }));
    const tally = new Tally();
    await followStudy({ language, features: ["rows", "events", "large"], steps }, tally);
    expect([...tally.needlessStops, ...tally.needlessCalls]).toEqual([]);
    expect(tally.stops).toBeGreaterThan(0);
  },
  3_600_000,
);

test.each(firstInCi(1, Object.keys(configFeatures) as FeatureName[]))(
  "each edit of a config repeats just the calls that use it: %s",
  async (feature) => {
    const tally = new Tally();
    const edits = firstInCi(2, editsOf(feature));
    const steps = edits.map((name) => ({ edits: [{ name, at: 1 }], repeats: false }));
    await followStudy({ language: "python", features: [feature], steps }, tally);
    expect([...tally.needlessStops, ...tally.needlessCalls]).toEqual([]);
  },
  3_600_000,
);

/**
 * For each recorder, a feature that nothing else covers, and the languages in which that is so. Pointers cannot be
 * switched off in this way: one without a record counts as newly set, which stops the update too.
 */
const recorders: [Recorder, FeatureName, Language[]][] = [
  ["path", "marker", ["shell", "python", "javascript"]],
  ["file", "own", ["javascript", "python", "shell"]],
  ["code", "program", ["python", "shell"]],
  ["code", "library", ["python"]],
  ["updated", "updated", languages],
  ["output", "readBack", languages],
  ["declared", "declared", languages],
  ["listing", "listed", languages],
  ["glob", "globbed", ["python"]],
  ["size", "size", ["python", "javascript"]],
  ["link", "resolved", languages],
  ["variable", "variable", ["python", "javascript"]],
  ["module", "plugin", ["python", "javascript"]],
  ["software", "installed", languages],
  ["output", "left", ["python", "javascript"]],
  ["cache", "stored", languages],
  ["settings", "lookups", ["python"]],
  ["file", "reopened", ["python"]],
  ["file", "staged", languages],
  ["snapshot", "unobserved", languages],
  ["settings", "variable", ["shell"]],
];

const cases = recorders.flatMap(([recorder, feature, all]) =>
  all.slice(0, isSoak ? undefined : 1).map((language) => ({ recorder, feature, language })),
);

test.each(firstInCi(2, cases))(
  "without the records of $recorder, a value is stale: $feature in $language",
  async ({ recorder, feature, language }) => {
    const step = fc.record({
      edits: fc.tuple(editFrom(editsOf(feature))),
      repeats: fc.constant(false),
    });
    const studies = fc
      .array(step, { minLength: 4, maxLength: 4 })
      .map((steps): Study => ({ language, features: [feature], steps }));
    const property = fc.asyncProperty(fc.noBias(studies), (study) =>
      followStudy(study, new Tally(), recorder),
    );
    const how = { seed: Number(seed), numRuns: 10, endOnFailure: true };
    const { errorInstance, counterexample } = await fc.check(property, how);
    expect(errorInstance).toBeInstanceOf(StaleError);
    // With all records, the same study must pass.
    if (isSoak) await followStudy(counterexample?.[0] as Study, new Tally());
  },
  3_600_000,
);
