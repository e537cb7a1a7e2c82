// Code that needs a V8 flag temporarily restores all of the user's flags, however they were set.
import { execa } from "execa";
import { expect, it } from "vitest";

const program = `
const { cachedDataVersionTag, setFlagsFromString } = require("node:v8");
const { runInNewContext } = require("node:vm");
const { garbageCollector } = require("@acme/comm/garbage-collector");
const { packFunction } = require("@acme/serialize");

if (process.env.LATE_FLAGS) setFlagsFromString(process.env.LATE_FLAGS);
// A hash of all flags.
const before = cachedDataVersionTag();
garbageCollector()();
const offset = 1;
packFunction((x) => x + offset).then(() => {
  let natives = true;
  try { new Function("return %IsSmi(1)"); } catch { natives = false; }
  const gc = runInNewContext("typeof (globalThis.gc ?? globalThis.collect)") === "function";
  console.log(JSON.stringify({ gc, natives, isSame: cachedDataVersionTag() === before }));
});
`;

it.for([
  { flags: [], env: {}, gc: false, natives: false },
  { flags: ["--expose-gc"], env: {}, gc: true, natives: false },
  { flags: ["--expose-gc-as=collect"], env: {}, gc: true, natives: false },
  { flags: ["--allow-natives-syntax"], env: {}, gc: false, natives: true },
  { flags: [], env: { NODE_OPTIONS: "--expose-gc" }, gc: true, natives: false },
  { flags: [], env: { LATE_FLAGS: "--expose-gc --allow-natives-syntax" }, gc: true, natives: true },
])("preserves V8's flags with $flags $env", async ({ flags, env, gc, natives }) => {
  const options = { cwd: import.meta.dirname, env };
  const { stdout } = await execa(process.execPath, [...flags, "-e", program], options);
  expect(JSON.parse(stdout)).toEqual({ gc, natives, isSame: true });
});
