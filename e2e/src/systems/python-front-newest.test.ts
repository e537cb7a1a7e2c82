// Runs the long tests of python/tests/front too on the newest Python of conda-forge, which is the likeliest
// to have changed something that the package relies on.
import { it } from "vitest";
import { newestMinorVersion } from "../harness/python-environments.js";
import { allFrontTests, expectFrontTestsOn } from "./python-front.js";

const release = `3.${newestMinorVersion()}`;

it(`the short and long Python map tests pass on Python ${release}`, { timeout: 7_200_000 }, () =>
  expectFrontTestsOn(release, allFrontTests()),
);
