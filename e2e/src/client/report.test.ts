// A performance report shows accurate figures for what ran during a function, in one file that is
// written atomically. Runs ordinary programs on a local cluster.
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Client, LocalCluster, ReportError } from "@acme/acme";
import type { ProfileNode, Recording } from "@acme/protocol/dashboard";
import { afterAll, beforeAll, expect, it } from "vitest";
import { TestFolder } from "../cluster-processes/processes.js";

const folder = new TestFolder();
let cluster: LocalCluster;
let client: Client;

beforeAll(async () => {
  cluster = await LocalCluster.start({ nWorkers: 2, threadsPerWorker: 1 });
  client = await Client.connect(cluster);
});
afterAll(async () => {
  await client?.close();
  await cluster?.close();
  folder[Symbol.dispose]();
});

function roots(rounds: number) {
  let sum = 0;
  for (let i = 0; i < rounds; i++) sum += Math.sqrt(i) % 3;
  return sum;
}
const long = () => roots(1.5e7);
const short = () => roots(5e6);
function analyse(text: string) {
  if (text === "7") throw new RangeError("no seven");
  return long() + short();
}
const texts = Array.from({ length: 20 }, (_, i) => String(i));

function recordingIn(file: string): Recording {
  const [, text = ""] = /id="recording">(.*?)<\/script>/s.exec(readFileSync(file, "utf8")) ?? [];
  return JSON.parse(text);
}

function countOf({ name, value, children }: ProfileNode, wanted: string): number {
  if (name === wanted) return value;
  return children.reduce((sum, child) => sum + countOf(child, wanted), 0);
}

it("the report shows the time per function, and each failure with its error", async () => {
  // What ran before is none of its business.
  await client.submit(roots, [1e6]).result();
  const file = folder.file("run.html");
  const sums = await client.report(file, () => {
    return client.gather(client.map(analyse, [texts]), { errors: "skip" });
  });
  expect(sums.filter((sum) => sum === undefined)).toHaveLength(1);
  const { code, profile, failures, timeline } = recordingIn(file);
  expect(code).toContain("client.map(analyse, [texts])");
  expect(profile.root.children[0]).toMatchObject({ name: "analyse" });
  expect(countOf(profile.root, "analyse")).toBeGreaterThan(0.8 * profile.samples);
  const ratio = countOf(profile.root, "long") / countOf(profile.root, "short");
  expect(ratio).toBeGreaterThan(2);
  expect(ratio).toBeLessThan(4.5);
  expect(failures.count).toBe(1);
  expect(failures.failures[0]).toMatchObject({ error: "RangeError: no seven", arguments: "'7'" });
  expect(timeline.functions).toContain("analyse");
});

it("writes the report when the function throws, and rethrows the error", async () => {
  const file = folder.file("thrown.html");
  const run = async () => {
    await client.submit(analyse, ["1"]).result();
    throw new TypeError("mine");
  };
  await expect(client.report(file, run)).rejects.toThrow(new TypeError("mine"));
  expect(recordingIn(file).timeline.functions).toContain("analyse");
  // An older one is replaced, and nothing else is left there.
  await client.report(file, () => "nothing to do");
  expect(recordingIn(file).code).toContain("nothing to do");
  expect(readdirSync(folder.path).filter((name) => name.includes("thrown"))).toEqual([
    "thrown.html",
  ]);
});

it("fails before anything runs if the report file cannot be written", async () => {
  let ran = false;
  const run = () => {
    ran = true;
  };
  const nowhere = join(folder.path, "none", "run.html");
  const error = await client.report(nowhere, run).catch((thrown) => thrown);
  expect(error).toBeInstanceOf(ReportError);
  expect(error.message).toContain(
    `nothing can be written to the folder ${join(folder.path, "none")}`,
  );
  await expect(client.report(folder.path, run)).rejects.toThrow(/there is a folder of that name/);
  await expect(client.report(5 as never, run)).rejects.toThrow(/the file of report\(\)/);
  await expect(client.report("a.html", "run" as never)).rejects.toThrow(/must be a function/);
  expect([ran, existsSync(nowhere)]).toEqual([false, false]);
});
