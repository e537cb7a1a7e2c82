// The time that the jobs of a batch script ask for, under the limits of partitions and of the accounting.
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { parseAccountingLimits } from "./accounting-limits.js";
import { parsePartitions } from "./partitions.js";
import { sizeScriptJobs } from "./script-jobs.js";
import { readSetup } from "./setup-options.js";
import { plainSite } from "./site.js";

const fixture = (name: string) =>
  readFileSync(new URL(`./fixtures/${name}-farm.txt`, import.meta.url), "utf8");
const partitions = parsePartitions(fixture("scontrol"), fixture("sinfo"));

it.each([
  [undefined, [], "", "--time=0:40:00"],
  ["0:55:00", ["--partition=8GBXS,16GBS"], "", "--time=1:00:00"],
  ["24:00:00", [], "1-00:00:00", "--time=24:00:00; no more time is allowed"],
])("asks for no more than is allowed: %s %j %s", (walltime, jobExtra, maxWall, expected) => {
  const output = { associations: "here|lab|lab||normal|normal||||", qos: `normal||||||${maxWall}` };
  const charge = {
    cluster: "here",
    partition: "8GBXS",
    partitionQos: null,
    account: undefined,
    qos: undefined,
  };
  const facts = {
    ...{ partitions, partition: partitions[0]!, accounting: parseAccountingLimits(output, charge) },
    ...{ qosMemoryMib: null, wholeNodes: [], skipsMemory: false, prologue: [], skip: [] },
  };
  const shape = { cpusPerNode: 1, hasMemoryPerCpu: true, isJobPerCall: false };
  expect(sizeScriptJobs(readSetup({ walltime, jobExtra }, plainSite), shape, facts).text).toContain(
    expected,
  );
});
