// Which options of node are tsx and nothing else, in each way that it is named.
import { expect, it } from "vitest";
import { isOnlyTsx } from "./node-options.js";

const dist = "/home/a b/node_modules/.pnpm/tsx@4.23.16/node_modules/tsx/dist";

it.for([
  [["--import", "tsx"]],
  [["--import=tsx/esm", "-r", "tsx/cjs"]],
  [["--require", `${dist}/preflight.cjs`, "--import", `file://${encodeURI(dist)}/loader.mjs`]],
  [["--require", "C:\\app\\node_modules\\tsx\\dist\\preflight.cjs"]],
])("knows tsx in %j", ([execArgv]) => {
  expect(isOnlyTsx(execArgv)).toBe(true);
});

it.for([
  [[]],
  [["--import"]],
  [["--import", "./tsx"]],
  [["--import", "./tsx/setup.mjs"]],
  [["--import", "tsx-paths"]],
  [["--import", "tsx", "--import", "./tracing.ts"]],
  [["--expose-gc", "--import", "tsx"]],
  [["--title", "tsx"]],
])("finds none or more in %j", ([execArgv]) => {
  expect(isOnlyTsx(execArgv)).toBe(false);
});
