// Runs python/tests/front on one release of Python. A new file in that folder is included automatically.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "../code-rules/repository.js";
import { install, interpreterOfRelease } from "../harness/python-environments.js";
import { expectFrontTests } from "../python/front-tests.js";

const folder = join(repositoryRoot, "python/tests/front");

export const frontPackages = ["cloudpickle", "joblib", "numpy", "pandas", "xarray"];

/** The rest of these files needs Python 3.11, further libraries or an idle machine, and runs in the soak. */
const portableParts: Readonly<Record<string, readonly string[]>> = {
  // The stored runs of earlier versions hold bytecode of Python 3.11.
  test_migration: [],
  test_replay: ["test_replay.Replicates"],
  test_frames: [],
  test_sharing: ["test_sharing.Quick", "test_sharing.Live", "test_sharing.Stored"],
  test_warm: ["test_warm.Warm"],
  test_reuse: ["test_reuse.Reuse", "test_reuse.SpecialCases"],
  test_reuse_sequence: [],
  test_executor: ["test_executor.Quick", "test_executor.Stored", "test_executor.Surroundings"],
};

/** These take minutes, and have no class `Quick`. */
const longModules = ["test_joblib_steps", "test_long_table", "test_replay", "test_runs"];

const modules = (): string[] =>
  readdirSync(folder).flatMap((file) => /^(test_\w+)\.py$/.exec(file)?.[1] ?? []);

const partsOf = (module: string): readonly string[] => portableParts[module] ?? [module];

const hasQuickClass = (module: string): boolean =>
  readFileSync(join(folder, `${module}.py`), "utf8").includes("\nclass Quick(");

export const allFrontTests = (): string[] => modules().flatMap(partsOf);

export const shortFrontTests = (): string[] =>
  modules()
    .filter((module) => !longModules.includes(module))
    .flatMap((module) => (hasQuickClass(module) ? `${module}.Quick` : partsOf(module)));

export function expectFrontTestsOn(release: string, tests: readonly string[]): Promise<void> {
  const { python } = install("front", frontPackages, interpreterOfRelease(release));
  return expectFrontTests(python, ...tests);
}
