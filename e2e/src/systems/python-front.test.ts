// Runs the short tests of python/tests/front on every minor version of Python that the package supports,
// except the newest on conda-forge, which has a file of its own. A new release is included automatically.
import { it } from "vitest";
import {
  install,
  interpreterOfRelease,
  newestMinorVersion,
} from "../harness/python-environments.js";
import { expectFrontTests } from "../python/front-tests.js";
import { expectFrontTestsOn, frontPackages, shortFrontTests } from "./python-front.js";

const timeout = 1_800_000;
const oldest = 10;
const newest = newestMinorVersion();
const releases = Array.from({ length: newest - oldest }, (_, at) => `3.${oldest + at}`);

it.for(releases)("the short Python map tests pass on Python %s", { timeout }, (release) =>
  expectFrontTestsOn(release, shortFrontTests()),
);

it("names the variables that DuckDB, statsmodels and Brian2 miss", { timeout }, () => {
  // These libraries take a while to support a new release.
  const interpreter = interpreterOfRelease(`3.${newest - 1}`);
  const { python } = install(
    "texts",
    [...frontPackages, "duckdb", "statsmodels", "brian2"],
    interpreter,
  );
  return expectFrontTests(python, "test_missing_names.Libraries");
});
