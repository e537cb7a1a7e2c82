// Goal: unmodified Python programs give on our scheduler what they gave on dask's own. Method: some
// of the programs of `pnpm conformance`, compared with the record that the whole command left.
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { type Comparison, compare } from "../../dist/conformance/compare.js";
import { explained } from "../../dist/conformance/differences.js";
import { pythonFor } from "./site.js";

const record = new URL("../../conformance/recorded/programs.json", import.meta.url);
/** Together they have most kinds of requests, and none takes long. */
const chosen = ["coordination", "asynchronous"];

it("programs of both kinds of client give the results recorded on Dask", {
  timeout: 240_000,
}, async (context) => {
  const python = pythonFor(context);
  const dask = JSON.parse(readFileSync(record, "utf8")) as Comparison;
  const found = await compare({
    python,
    sides: [dask, "acme"],
    isWanted: ({ topic, ownCluster }) => chosen.includes(topic) && !ownCluster,
  });
  const odd = found.cases.filter((one) => one.verdict === "differs" && !explained(one));
  const reported = odd.map(({ topic, name, note }) => `${topic}: ${name}: ${note}`);
  // A string, because a failed test shows the words of a string and only the length of a list.
  expect(reported.join("\n")).toBe("");
  expect(found.caseCounts.same).toBeGreaterThan(40);
});
