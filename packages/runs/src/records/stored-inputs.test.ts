// The error for inputs that were not stored must state the actual reason.
import { expect, it } from "vitest";
import { recordLimits } from "../limits.js";
import type { StoredRun } from "./run-file.js";
import { runPaths } from "./run-paths.js";
import { readInputs } from "./stored-inputs.js";

it.each([
  ["came from an iterator", 100],
  ["were too large", recordLimits.inputsKeptBytes + 1],
])("reports that the inputs %s", async (reason, bytes) => {
  const run = { inputs: { sha256: "", bytes, stored: false } } as StoredRun["run"];
  await expect(readInputs({ run, paths: runPaths("out", { name: "f" }) })).rejects.toThrow(reason);
});
