// Maps from Python, briefly. `pnpm test:all` has reruns, a real kernel and the comparison with ACME.
// The tests themselves are Python's.
import { execa } from "execa";
import { expect, it } from "vitest";
import { repositoryRoot } from "../code-rules/repository.js";
import { install, installShared, interpreterOfRelease } from "../harness/python-environments.js";
import { skipWithReason } from "../skip-with-reason.js";
import { isSoak, itInSoak } from "../soak-mode.js";
import { expectFrontTests } from "./front-tests.js";
import { pythonFor } from "./site.js";

it("spreads, fingerprints and maps", { timeout: 300_000 }, (context) =>
  expectFrontTests(pythonFor(context), "test_arguments", "test_fingerprints", "test_maps"),
);

it("gives each call a copy of the notebook's state", { timeout: 300_000 }, (context) =>
  expectFrontTests(
    pythonFor(context),
    "test_context",
    "test_language",
    "test_stateless",
    "test_stored_values",
    "test_surroundings",
    "test_table",
  ),
);

it("repeats the set-up of libraries", { timeout: 300_000 }, (context) =>
  expectFrontTests(
    pythonFor(context),
    ...(isSoak ? ["test_set_up"] : ["test_set_up.Search", "test_set_up.Quick"]),
  ),
);

it("passes large values through files", { timeout: 300_000 }, (context) =>
  expectFrontTests(pythonFor(context), "test_large_values"),
);

it("counts the values of read results and of configs", { timeout: 300_000 }, (context) =>
  expectFrontTests(
    pythonFor(context),
    "test_stages.ReadResults",
    "test_earlier_stages.Quick",
    "test_configs.Values",
  ),
);

it("gives each call its own random numbers", { timeout: 300_000 }, (context) =>
  expectFrontTests(pythonFor(context), isSoak ? "test_random" : "test_random.Quick"),
);

it(
  "counts seeds, styles and print options for the calls that they concern",
  {
    timeout: 600_000,
  },
  (context) =>
    expectFrontTests(
      pythonFor(context),
      ...(isSoak
        ? ["test_call_settings"]
        : ["test_call_settings.Search", "test_call_settings.Quick"]),
    ),
);

itInSoak("gives streams for PyTorch, and watches SciPy's samplers", { timeout: 1_800_000 }, () =>
  expectFrontTests(installShared("loop").python, "test_call_settings.Libraries"),
);

it("sees the program's changes, and excuses only certain names", { timeout: 300_000 }, (context) =>
  expectFrontTests(pythonFor(context), "test_program_changes", "test_exemptions", "test_adoption"),
);

it("arranges results by their inputs", { timeout: 300_000 }, (context) =>
  expectFrontTests(pythonFor(context), "test_xarray.Quick"),
);

itInSoak("stores data frames for h5py and R", { timeout: 900_000 }, async (context) => {
  await expectFrontTests(installShared("frames").python, "test_frames");
  const { failed } = await execa("Rscript", ["-e", "library(hdf5r)"], { reject: false });
  if (failed) skipWithReason(context, "only h5py has read them, since R with hdf5r is missing");
});

/** The whole class in the soak, and otherwise only these of its tests. */
const onlyInCi = (testClass: string, ...tests: string[]): string[] =>
  isSoak ? [testClass] : tests.map((test) => `${testClass}.${test}`);

const warm = onlyInCi(
  "test_warm.Warm",
  "test_a_later_map_gets_the_same_worker_and_a_spare_with_its_own_numbers",
  "test_a_later_map_sees_the_present_data_module_variable_and_folder",
  "test_no_helper_outlives_a_killed_kernel",
);

it("keeps workers warm, and sends calls in batches", { timeout: 300_000 }, (context) =>
  expectFrontTests(pythonFor(context), ...warm, "test_batches", "test_warnings"),
);

const edits = onlyInCi("test_module_edits.ModuleEdits", "test_a_function_as_an_argument");

const equalCode = isSoak
  ? ["test_equal_code"]
  : ["test_equal_code.Reloads", "test_equal_code.LocalNames"];

it("keeps results through edits that cannot matter", { timeout: 300_000 }, (context) =>
  expectFrontTests(pythonFor(context), ...edits, ...equalCode),
);

const stored = ["test_module_state", "test_import_files"];

it("repeats only the calls that look up a changed entry", { timeout: 1_800_000 }, (context) =>
  expectFrontTests(pythonFor(context), isSoak ? "test_entries" : "test_entries.Quick"),
);

it("sends what a program has stored in its modules", { timeout: 900_000 }, (context) =>
  expectFrontTests(pythonFor(context), ...stored.map((one) => (isSoak ? one : `${one}.Quick`))),
);

const reuse = onlyInCi(
  "test_reuse.Reuse",
  "test_the_next_map_keeps_libraries_and_gets_everything_else_anew",
  "test_a_file_that_an_earlier_map_has_read_counts_and_replaces_the_process",
);

const sameCode = onlyInCi(
  "test_same_code.SameCode",
  "test_the_same_code_keeps_its_process_with_new_modules_and_seeds",
  "test_an_edit_outdates_only_what_it_would_in_one_long_map",
);

it("reuses processes for the same code, and for any when asked", { timeout: 300_000 }, (context) =>
  expectFrontTests(pythonFor(context), ...reuse, ...sameCode),
);

itInSoak(
  "process reuse handles pools, extensions and open files",
  { timeout: 600_000 },
  (context) =>
    expectFrontTests(
      pythonFor(context),
      "test_reuse.SpecialCases",
      "test_same_code.OnSharedWorkers",
    ),
);

itInSoak("process reuse changes no result in 200 random steps", { timeout: 1_800_000 }, (context) =>
  expectFrontTests(
    pythonFor(context),
    "test_reuse_sequence",
    "test_reuse.Memory",
    "test_reuse.MemoryByDefault",
  ),
);

it("offers an Executor", { timeout: 900_000 }, (context) =>
  expectFrontTests(pythonFor(context), isSoak ? "test_executor" : "test_executor.Quick"),
);

it("runs a pool that stores nothing within leases", { timeout: 900_000 }, (context) =>
  expectFrontTests(pythonFor(context), "test_dispatch", isSoak ? "test_live" : "test_live.Quick"),
);

it("offers a Pool", { timeout: 900_000 }, (context) =>
  expectFrontTests(pythonFor(context), isSoak ? "test_pool" : "test_pool.Quick"),
);

it("brings output and log records of calls to the program", { timeout: 900_000 }, (context) =>
  expectFrontTests(pythonFor(context), isSoak ? "test_lines" : "test_lines.Quick"),
);

it("shares locks, queues and memory with a pool's calls", { timeout: 900_000 }, (context) =>
  expectFrontTests(
    pythonFor(context),
    "test_sharing.Quick",
    ...(isSoak ? ["test_sharing.Live", "test_sharing.Stored"] : []),
  ),
);

itInSoak("shares the memory and locks of libraries", { timeout: 1_800_000 }, () =>
  expectFrontTests(installShared("loop").python, "test_sharing.Libraries"),
);

itInSoak("replays the replicates of a stored pool in any order", { timeout: 600_000 }, (context) =>
  expectFrontTests(pythonFor(context), "test_replay.Replicates"),
);

it("cancels the calls of a stored pool", { timeout: 600_000 }, (context) =>
  expectFrontTests(pythonFor(context), isSoak ? "test_stored_pool" : "test_stored_pool.Quick"),
);

it("keeps the types of exceptions", { timeout: 300_000 }, (context) =>
  expectFrontTests(pythonFor(context), isSoak ? "test_exceptions" : "test_exceptions.Pickles"),
);

it("works as a joblib backend", { timeout: 300_000 }, (context) =>
  expectFrontTests(pythonFor(context), "test_joblib", "test_joblib_inputs"),
);

itInSoak("finds the stored calls of a joblib block, and streams", { timeout: 600_000 }, (context) =>
  expectFrontTests(pythonFor(context), "test_joblib_steps"),
);

it("finds the modules that a notebook's function imports", { timeout: 300_000 }, (context) =>
  expectFrontTests(pythonFor(context), "test_import_search"),
);

it("gives calls the kernel's packages, and finds Node", { timeout: 300_000 }, (context) =>
  expectFrontTests(
    pythonFor(context),
    "test_packages.Order",
    "test_packages.AddedFolders.test_they_keep_their_order_and_count_as_installed",
    "test_missing_names.Evidence",
    "test_node",
  ),
);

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
