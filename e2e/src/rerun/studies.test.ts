// After any edit of a study, an update gives what a plain loop gives in another folder, or stops and names the
// edit. The seeded studies are Python functions, JavaScript functions and scripts, made of random features.
//
// A call or stop that changes nothing is cautious if the rules demand it, and otherwise needless.

import fc from "fast-check";
import { expect, test } from "vitest";
import { isSoak } from "../soak-mode.js";
import { followStudy, type Study, Tally } from "./fixtures/study.js";
import type { Language } from "./fixtures/study-feature.js";
import { type FeatureName, featureOf, featuresIn, leavesFiles } from "./fixtures/study-features.js";
import { editsOf, generalEdits } from "./fixtures/study-folder.js";

const { ACME_TEST_SEED: givenSeed, ACME_TEST_HISTORIES: numRuns = isSoak ? 8 : 1 } = process.env;
const stepCount = isSoak ? 8 : 5;
/** CI has time for one short study of each language, so its seed must draw edits that cost calls. */
const ciSeeds: Record<Language, number> = { python: 1, javascript: 7, shell: 1 };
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
    const seed = givenSeed ?? (isSoak ? 1 : ciSeeds[language]);
    const how = { seed: Number(seed) * 100 + language.length, numRuns: Number(numRuns) };
    await fc.assert(property, { ...how, endOnFailure: true });
    console.log(`${language}: ${tally}`);
    expect([...tally.needlessStops, ...tally.needlessCalls]).toEqual([]);
    if (givenSeed === undefined) expect(tally.calls, "choose another seed").toBeGreaterThan(0);
  },
  3_600_000,
);
