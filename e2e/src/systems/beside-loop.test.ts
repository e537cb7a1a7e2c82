// All notebooks and families of library objects whose maps must behave as loops do.
import { it } from "vitest";
import { installShared } from "../harness/python-environments.js";
import { expectLoopCase, loopCases } from "../python/loop-cases.js";

// The first case also installs PyTorch.
it.for(loopCases())("%s", { timeout: 1_800_000 }, (name) =>
  expectLoopCase(installShared("loop").python, name),
);
