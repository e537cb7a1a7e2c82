// Maps from Python, briefly. `pnpm test:systems` has reruns, a real kernel and the comparison with ACME.
// The tests themselves are Python's.
import { execa } from "execa";
import { expect, it } from "vitest";
import { repositoryRoot } from "../tidy/repository.js";
import { expectFrontTests } from "./front-tests.js";
import { pythonFor } from "./site.js";

it("spreads, fingerprints and maps", { timeout: 300_000 }, (context) =>
  expectFrontTests(pythonFor(context), "test_arguments", "test_fingerprints", "test_maps"),
);

it("imports neither Dask, pandas nor NumPy", async (context) => {
  const program =
    "import acme_js, sys; print({'dask', 'distributed', 'pandas', 'numpy'} & {*sys.modules})";
  const env = { PYTHONPATH: `${repositoryRoot}/python/src` };
  expect((await execa(pythonFor(context), ["-c", program], { env })).stdout).toBe("set()");
});
