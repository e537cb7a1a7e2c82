// Runs python/tests/front on every minor version of Python that the package supports, up to the newest
// on conda-forge. A new file in that folder, and a new release of Python, are included automatically.
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { it } from "vitest";
import { repositoryRoot } from "../code-rules/repository.js";
import {
  install,
  interpreterOfRelease,
  newestMinorVersion,
} from "../harness/python-environments.js";
import { expectFrontTests } from "../python/front-tests.js";

const timeout = 1_800_000;
const oldest = 10;
const newest = newestMinorVersion();
const releases = Array.from({ length: newest - oldest + 1 }, (_, at) => `3.${newest - at}`);
const packages = ["cloudpickle", "joblib", "numpy", "pandas", "xarray"];

/** The rest of these files takes minutes, and runs once in `python-here` or in the soak. */
const shortParts: Readonly<Record<string, readonly string[]>> = {
  test_warm: ["test_warm.Warm"],
  test_reuse: ["test_reuse.Reuse", "test_reuse.SpecialCases"],
  test_sharing: ["test_sharing.Quick", "test_sharing.Live", "test_sharing.Stored"],
  test_reuse_sequence: [],
  test_executor: ["test_executor.Quick", "test_executor.Stored", "test_executor.Surroundings"],
};

function modules(): string[] {
  return (
    readdirSync(join(repositoryRoot, "python/tests/front"))
      .flatMap((file) => /^(test_\w+)\.py$/.exec(file)?.[1] ?? [])
      // The stored runs of earlier versions hold bytecode of Python 3.11, with which CI tests them.
      .filter((name) => name !== "test_migration")
      .flatMap((name) => shortParts[name] ?? name)
  );
}

it.for(releases)("the Python map tests pass on Python %s", { timeout }, (release) => {
  const { python } = install("front", packages, interpreterOfRelease(release));
  return expectFrontTests(python, ...modules());
});

it("names the variables that DuckDB, statsmodels and Brian2 miss", { timeout }, () => {
  // These libraries take a while to support a new release.
  const interpreter = interpreterOfRelease(`3.${newest - 1}`);
  const { python } = install(
    "texts",
    [...packages, "duckdb", "statsmodels", "brian2"],
    interpreter,
  );
  return expectFrontTests(python, "test_missing_names.Libraries");
});
