// Studies whose features and edits are chosen, where the random ones of studies.test.ts would seldom reach them,
// and the proof that the comparison with a loop notices each missing kind of record.

import fc from "fast-check";
import { expect, test } from "vitest";
import { followStudy, StaleError, type Study, Tally } from "./fixtures/study.js";
import { configFeatures } from "./fixtures/study-configs.js";
import type { Language } from "./fixtures/study-feature.js";
import type { FeatureName } from "./fixtures/study-features.js";
import { editsOf } from "./fixtures/study-folder.js";
import type { Recorder } from "./fixtures/study-recorders.js";

const { ACME_TEST_SEED: seed = 1 } = process.env;
const languages: Language[] = ["python", "javascript", "shell"];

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

test.each(Object.keys(configFeatures) as FeatureName[])(
  "each edit of a config repeats just the calls that use it: %s",
  async (feature) => {
    const tally = new Tally();
    const edits = editsOf(feature);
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
  all.map((language) => ({ recorder, feature, language })),
);

test.each(cases)(
  "without the records of $recorder, a value is stale: $feature in $language",
  async ({ recorder, feature, language }) => {
    const step = fc.record({
      edits: fc.tuple(fc.record({ name: fc.constantFrom(...editsOf(feature)), at: fc.nat(999) })),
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
    await followStudy(counterexample?.[0] as Study, new Tally());
  },
  3_600_000,
);
