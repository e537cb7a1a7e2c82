// Maps from Python that are run again, edited, moved and shared, and the same on its oldest and newest release.
// The tests themselves are Python's.
import { it } from "vitest";
import { install, interpreterOfRelease } from "../harness/python-environments.js";
import { expectFrontTests } from "./front-tests.js";
import { pythonFor } from "./site.js";

const timeout = 600_000;

it("resumes and updates, also from the shell", { timeout }, (context) =>
  expectFrontTests(pythonFor(context), "test_runs"),
);

it("shows inputs, results and failed calls as they were", { timeout }, (context) =>
  expectFrontTests(pythonFor(context), "test_table"),
);

it("leaves idle workers next to no CPU time", { timeout }, (context) =>
  expectFrontTests(pythonFor(context), "test_warm.Idle"),
);

it.for(["3.10", "3.14"])("fingerprints and maps on Python %s", { timeout }, (release) => {
  const packages = ["cloudpickle", "numpy", "pandas"];
  const { python } = install("front", packages, interpreterOfRelease(release));
  return expectFrontTests(
    python,
    "test_fingerprints",
    "test_maps",
    "test_language",
    "test_surroundings",
  );
});
