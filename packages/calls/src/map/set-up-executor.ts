// Prepares an executor for a map's JavaScript function, before it loads that function and its modules.
import { exportsOf } from "@acme/serialize";
import { observeExecutor } from "../observe/node-hooks.js";
import { enterProgram, type SentProgram } from "./enter-program.js";

interface SetUp {
  readonly program: SentProgram;
  readonly isObserved: boolean;
}

export function setUpExecutor({ program, isObserved }: SetUp): void {
  enterProgram(program);
  if (isObserved) observeExecutor();
}

exportsOf(import.meta.url, { setUpExecutor });
