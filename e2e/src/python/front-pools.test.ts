// Maps from Python, briefly: warm workers, reused processes, pools and joblib.
// The tests themselves are Python's.
import { it } from "vitest";
import { installShared } from "../harness/python-environments.js";
import { isSoak, itInSoak } from "../soak-mode.js";
import { expectFrontTests, frontMs, onlyInCi, quickInCi } from "./front-tests.js";
import { pythonFor } from "./site.js";

const warm = onlyInCi(
  "test_warm.Warm",
  "test_a_later_map_gets_the_same_worker_and_a_spare_with_its_own_numbers",
  "test_a_later_map_sees_the_present_data_module_variable_and_folder",
  "test_no_helper_outlives_a_killed_kernel",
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

it("keeps workers warm, and reuses processes", { timeout: frontMs }, (context) =>
  expectFrontTests(pythonFor(context), ...warm, ...reuse, ...sameCode),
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

it("offers an Executor, a Pool and a backend for joblib", { timeout: frontMs }, (context) =>
  expectFrontTests(
    pythonFor(context),
    ...["test_dispatch", "test_joblib", "test_joblib_inputs"],
    ...quickInCi("test_executor", "test_live", "test_pool", "test_lines", "test_stored_pool"),
    ...["test_sharing.Quick", ...(isSoak ? ["test_sharing.Live", "test_sharing.Stored"] : [])],
    ...[isSoak ? "test_exceptions" : "test_exceptions.Pickles"],
  ),
);

itInSoak("shares the memory and locks of libraries", { timeout: 1_800_000 }, () =>
  expectFrontTests(installShared("loop").python, "test_sharing.Libraries"),
);

itInSoak("replays the replicates of a stored pool in any order", { timeout: 600_000 }, (context) =>
  expectFrontTests(pythonFor(context), "test_replay.Replicates"),
);

itInSoak("finds the stored calls of a joblib block, and streams", { timeout: 600_000 }, (context) =>
  expectFrontTests(pythonFor(context), "test_joblib_steps"),
);
