// Maps from Python, briefly: which changes of a program reach the calls and outdate their results.
// The tests themselves are Python's.
import { it } from "vitest";
import { installShared } from "../harness/python-environments.js";
import { isSoak, itInSoak } from "../soak-mode.js";
import { expectFrontTests, frontMs, onlyInCi, quickInCi } from "./front-tests.js";
import { pythonFor } from "./site.js";

it(
  "maps notice the changes of a program, and keep results through others",
  { timeout: frontMs },
  (context) =>
    expectFrontTests(
      pythonFor(context),
      ...(isSoak
        ? ["test_call_settings"]
        : ["test_call_settings.Search", "test_call_settings.Quick"]),
      ...["test_program_changes", "test_exemptions", "test_adoption", "test_xarray.Quick"],
      ...["test_batches", "test_warnings"],
      ...onlyInCi("test_module_edits.ModuleEdits", "test_a_function_as_an_argument"),
      ...(isSoak ? ["test_equal_code"] : ["test_equal_code.Reloads", "test_equal_code.LocalNames"]),
      ...quickInCi("test_entries", "test_module_state", "test_import_files"),
      ...["test_import_search", "test_packages.Order"],
      ...["test_packages.AddedFolders.test_they_keep_their_order_and_count_as_installed"],
      ...["test_missing_names.Evidence", "test_node"],
    ),
);

itInSoak("gives streams for PyTorch, and watches SciPy's samplers", { timeout: 1_800_000 }, () =>
  expectFrontTests(installShared("loop").python, "test_call_settings.Libraries"),
);
