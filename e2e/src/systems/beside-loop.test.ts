// All notebooks and families of library objects whose maps must behave as loops do.
import { it } from "vitest";
import { installShared } from "../harness/python-environments.js";
import {
  expectLoopCase,
  expectScriptCase,
  expectStateCase,
  loopCases,
  scriptCases,
} from "../python/loop-cases.js";

// The first case also installs PyTorch.
const timeout = 1_800_000;

const pythonFor = (name: string): string =>
  installShared(name.includes("anndata") ? "loop-anndata" : "loop").python;

it.for(loopCases())("a map behaves like a loop: %s", { timeout }, (name) =>
  expectLoopCase(pythonFor(name), name),
);

const families = loopCases().filter((name) => name.startsWith("family_"));

it.for(families)("notices each change in the state of %s", { timeout }, (name) =>
  expectStateCase(pythonFor(name), name),
);

it.for(scriptCases())("a library's set-up reaches calls: %s", { timeout }, (name) =>
  expectScriptCase(installShared("loop-scripts").python, name),
);
