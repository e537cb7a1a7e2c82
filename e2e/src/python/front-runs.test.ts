// Maps from Python that are run again, edited, moved and shared.
// The tests themselves are Python's.
import { it } from "vitest";
import { expectFrontTests } from "./front-tests.js";
import { pythonFor } from "./site.js";

const timeout = 600_000;

it("resumes and updates, also from the shell", { timeout }, (context) =>
  expectFrontTests(pythonFor(context), "test_runs"),
);

it("follows what calls read of other runs, and the values of configs", { timeout }, (context) =>
  expectFrontTests(pythonFor(context), "test_stages.OtherReads", "test_configs.Runs"),
);

it("shows outdated runs, and waits for earlier stages", { timeout }, (context) =>
  expectFrontTests(pythonFor(context), "test_earlier_stages.Views", "test_earlier_stages.Waits"),
);

it("compares the packages of another environment", { timeout }, (context) =>
  expectFrontTests(pythonFor(context), "test_other_environment"),
);

it("shows inputs, results and failed calls as they were", { timeout }, (context) =>
  expectFrontTests(pythonFor(context), "test_table", "test_long_table"),
);

it("leaves idle workers next to no CPU time", { timeout }, (context) =>
  expectFrontTests(pythonFor(context), "test_warm.Idle"),
);
