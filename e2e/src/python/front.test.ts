// Maps from Python, briefly: their inputs, state and results. The tests themselves are Python's.
// `pnpm test:all` has reruns, a real kernel and the comparison with ACME.
import { execa } from "execa";
import { expect, it } from "vitest";
import { repositoryRoot } from "../code-rules/repository.js";
import { installFromDebian } from "../harness/debian-tool.js";
import { install, installShared, interpreterOfRelease } from "../harness/python-environments.js";
import { skipWithReason } from "../skip-with-reason.js";
import { isSoak, itInSoak } from "../soak-mode.js";
import { expectFrontTests, frontMs, onlyInCi, quickInCi } from "./front-tests.js";
import { pythonFor } from "./site.js";

it(
  "maps keep the types of values, and copy the state of a notebook",
  { timeout: frontMs },
  (context) =>
    expectFrontTests(
      pythonFor(context),
      ...["test_arguments", "test_fingerprints", "test_maps", "test_context", "test_language"],
      ...["test_stateless", "test_stored_values", "test_surroundings", "test_table"],
      ...(isSoak ? ["test_set_up"] : ["test_set_up.Search", "test_set_up.Quick"]),
      ...["test_large_values", "test_stages.ReadResults", "test_earlier_stages.Quick"],
      ...["test_configs.Values", ...quickInCi("test_random")],
    ),
);

itInSoak("stores data frames for h5py and R", { timeout: 900_000 }, async (context) => {
  const missing = await execa("Rscript", ["-e", "library(hdf5r)"])
    .catch(() => installFromDebian("r-cran-hdf5r"))
    .then(
      () => undefined,
      (error: unknown) => error,
    );
  await expectFrontTests(installShared("frames").python, "test_frames");
  if (missing) skipWithReason(context, "only h5py has read them: R's hdf5r is missing", missing);
});

it("continues runs of 0.3.0, 0.4.0 and 0.6.0", { timeout: 300_000 }, (context) => {
  let python = pythonFor(context);
  try {
    // The runs hold bytecode of that Python, and fingerprints of objects of these versions.
    const packages = ["cloudpickle", "numpy", "mpmath==1.4.1", "networkx==3.6.1"];
    python = install("migration", packages, interpreterOfRelease("3.11")).python;
  } catch (error) {
    skipWithReason(context, "Python 3.11 cannot be installed here", error);
  }
  return expectFrontTests(
    python,
    ...onlyInCi("test_migration.Release03", "test_results_stay_and_removed_inputs_return"),
    ...onlyInCi(
      "test_migration.Release04",
      "test_results_stay_although_their_fingerprints_had_caches",
    ),
    ...onlyInCi("test_replay.Release06", "test_calls_are_replayed_in_any_order"),
  );
});

it("imports neither Dask, pandas nor NumPy", async (context) => {
  const program =
    "import acme_js, sys; print({'dask', 'distributed', 'pandas', 'numpy'} & {*sys.modules})";
  const env = { PYTHONPATH: `${repositoryRoot}/python/src` };
  expect((await execa(pythonFor(context), ["-c", program], { env })).stdout).toBe("set()");
});
