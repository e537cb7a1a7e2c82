// All that a client does to the user's process can be avoided in the ways that the manual names. Method: a
// program that watches V8's flags, the inspector and forced collections while it drops large futures.
import { execFileSync } from "node:child_process";
import { Client, LocalCluster } from "@acme/client";
import { execa } from "execa";
import { expect, it } from "vitest";

const program = `${import.meta.dirname}/fixtures/watches-process.mjs`;
const off = { ACME_CLIENT__COLLECT_GARBAGE: "false" };

it.for([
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
])("does $seen with $flags $options $env", async ({ flags, options, env, seen }) => {
  const args = [...flags, program, JSON.stringify(options)];
  const { stdout } = await execa(process.execPath, args, { env });
  expect(JSON.parse(stdout)).toEqual(seen);
});

it("starts workers with the collector, which the programs of tasks do not inherit", async () => {
  await using cluster = await LocalCluster.start({ nWorkers: 1, threadsPerWorker: 1 });
  await using client = await Client.connect(cluster);
  const look = () => {
    const args = [...process.execArgv, "-p", "typeof gc"];
    return [typeof globalThis.gc, execFileSync(process.execPath, args, { encoding: "utf8" })];
  };
  const [inThread, inProcess] = await client.gather([
    client.submit(look, []),
    client.submit(look, [], { executor: "process" }),
  ]);
  expect(inThread).toEqual(["function", "undefined\n"]);
  expect(inProcess).toEqual(["undefined", "undefined\n"]);
});
