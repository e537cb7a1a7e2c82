// Which options of node reach executors: loaders do, scripts, debuggers and source files do not.
import { expect, it } from "vitest";
import { inheritedExecArgv, threadExecArgv } from "./start.js";

it("keeps loaders and flags, drops scripts, debugger ports and this repository's sources", () => {
  const given = ["--import", "tsx", "-e", "f()", "--inspect=0", "--enable-source-maps", "--watch"];
  expect(inheritedExecArgv(given)).toEqual(["--import", "tsx", "--enable-source-maps"]);
  const conditions = ["-C", "@acme/source", "--conditions=@acme/source", "-C", "mine"];
  expect(inheritedExecArgv(conditions)).toEqual(["-C", "mine"]);
  expect(inheritedExecArgv(["--max-old-space-size=9", "--input-type", "module"])).toEqual([]);
});

it.for([
  ["--test-name-pattern", "slow", "--test-timeout", "500"],
  ["--inspect-publish-uid", "http"],
  ["-p", "-e", "f()"],
  ["--max_old_space_size=9"],
])("drops %s with its value, which would be run as the program", (given) => {
  expect(inheritedExecArgv([...given, "--title", "mine"])).toEqual(["--title", "mine"]);
});

it("lets threads inherit their options by default", () => {
  expect(threadExecArgv(["--import", "tsx", "--expose-gc"])).toBeUndefined();
  expect(threadExecArgv(["--import", "tsx"])).toEqual(["--import", "tsx"]);
  expect(threadExecArgv(["-C", "@acme/source", "--import", "tsx"])).toEqual(["--import", "tsx"]);
});
