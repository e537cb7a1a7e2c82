// Maps from Python that are run again, edited, moved and shared.
// The tests themselves are Python's.
import { it } from "vitest";
import { firstInCi, itInSoak } from "../soak-mode.js";
import { expectFrontTests } from "./front-tests.js";
import { pythonFor } from "./site.js";

const timeout = 600_000;

it("resumes and updates, also from the shell", { timeout }, (context) =>
  expectFrontTests(pythonFor(context), "test_runs"),
);

it("makes calls depend on the results that they read", { timeout }, (context) =>
  expectFrontTests(pythonFor(context), "test_stages.ReadResults"),
);

itInSoak("does so for every way to read a run", { timeout }, (context) =>
  expectFrontTests(pythonFor(context), "test_stages.OtherReads"),
);

it("counts a config by its resolved values", { timeout }, (context) =>
  expectFrontTests(
    pythonFor(context),
    ...firstInCi(1, ["test_configs.Values", "test_configs.Runs"]),
  ),
);

it("shows inputs, results and failed calls as they were", { timeout }, (context) =>
  expectFrontTests(pythonFor(context), "test_table"),
);

it("leaves idle workers next to no CPU time", { timeout }, (context) =>
  expectFrontTests(pythonFor(context), "test_warm.Idle"),
);
