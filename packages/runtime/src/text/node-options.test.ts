// Which options of node load tsx, in each way that it is named.
import { expect, it } from "vitest";
import { tsxIn } from "./node-options.js";

const dist = "/srv/a b/node_modules/.pnpm/tsx@4.23.16/node_modules/tsx/dist";
const ofCommand = ["--require", `${dist}/preflight.cjs`, "--import", `file://${dist}/loader.mjs`];

it.for([
  ["alone", ["--import", "tsx"]],
  ["alone", ["--import=tsx/esm", "-r", "tsx/cjs"]],
  ["alone", ofCommand],
  ["alone", ["--require", "C:\\app\\node_modules\\tsx\\dist\\preflight.cjs"]],
  ["among-others", ["--import", "tsx", "--import", "./tracing.ts"]],
  ["among-others", ["--expose-gc", ...ofCommand]],
  ["absent", []],
  ["absent", ["--import"]],
  ["absent", ["--import", "./tsx"]],
  ["absent", ["--import", "./tsx/setup.mjs"]],
  ["absent", ["--import", "tsx-paths"]],
  ["absent", ["--title", "tsx"]],
] as const)("finds tsx %s in %j", ([expected, options]) => {
  expect(tsxIn(options)).toBe(expected);
});
