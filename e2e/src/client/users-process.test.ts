// Each side effect of a client on the user's process can be turned off as the manual describes. A
// program watches V8's flags, the inspector and forced collections while it drops large futures.
import { execa } from "execa";
import { expect, it } from "vitest";
import { firstInCi } from "../soak-mode.js";

const program = `${import.meta.dirname}/fixtures/watches-process.mjs`;
const off = { ACME_CLIENT__COLLECT_GARBAGE: "false" };

it.for(
  firstInCi(2, [
    {
      flags: [],
      options: {},
      env: {},
      seen: ["--allow-natives-syntax", "--expose-gc", "collection", "inspector"],
    },
    { flags: [], options: { named: true, collectGarbage: false }, env: {}, seen: [] },
    { flags: [], options: { named: true }, env: off, seen: [] },
    {
      flags: ["--expose-gc", "--allow-natives-syntax"],
      options: { collectGarbage: true },
      env: off,
      seen: ["collection", "inspector"],
    },
  ]),
)("has the side effects $seen with $flags $options $env", async ({ flags, options, env, seen }) => {
  const args = [...flags, program, JSON.stringify(options)];
  const { stdout } = await execa(process.execPath, args, { env });
  expect(JSON.parse(stdout)).toEqual(seen);
});
