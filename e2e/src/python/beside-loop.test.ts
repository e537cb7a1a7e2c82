// A few notebooks whose maps must behave as loops do. `pnpm test:all systems/loop` has all cases.
import { it } from "vitest";
import { installShared } from "../harness/python-environments.js";
import { skipWithReason } from "../skip-with-reason.js";
import { expectLoopCase, expectStateCase } from "./loop-cases.js";

const sample = ["family_scipy_sparse", "numpy_corrected_file"];

it.for(sample)("a map behaves like a loop: %s", { timeout: 600_000 }, async (name, context) => {
  let python = "";
  try {
    python = installShared("loop-sample").python;
  } catch (error) {
    skipWithReason(context, "ipykernel and SciPy cannot be installed here", error);
  }
  await expectLoopCase(python, name);
  if (name.startsWith("family_")) await expectStateCase(python, name);
});
