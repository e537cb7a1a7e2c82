// What a cluster on Spark does, whatever the master. Each function checks one thing: on a cluster with
// workers, or at a place where it starts what it needs. Which places there are is for the tests to say.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { Client, openBackend, ParallelMap, range, SparkCluster } from "@acme/acme";
import { execa } from "execa";
import * as h5wasm from "h5wasm/node";
import { expect } from "vitest";
// @ts-expect-error: examples are written without types
import { pmcAbc } from "../../../examples/abc/pmc-abc.mjs";
import { command } from "../cluster-processes/processes.js";
import { expectNothingLeft, kill, processesWith, type SparkPlace, sparkMs } from "./place.js";

type Use = (cluster: SparkCluster, client: Client) => Promise<void>;

/** With so many workers there; afterwards nothing is left of the application. */
export async function withWorkers(place: SparkPlace, nWorkers: number, use: Use): Promise<void> {
  const cluster = await SparkCluster.start({ ...place.options, nWorkers });
  try {
    await cluster.waitForWorkers(nWorkers, { timeoutMs: sparkMs });
    const client = await Client.connect(cluster);
    await use(cluster, client);
    await client.close();
  } finally {
    await cluster.close();
  }
  await expectNothingLeft(cluster.applicationId);
}

const noisy = (x: number) => Math.sin(x * 12.9898) * 43758.5453;

/** The same results as in this process, in memory and in files. */
export const computesAsLocally: Use = async (_, client) => {
  const expected = range(50).map(noisy);
  expect(await client.gather(client.map(noisy, [range(50)]))).toEqual(expected);
  const outputDir = mkdtempSync(join(tmpdir(), "acme-spark-test-"));
  try {
    const map = new ParallelMap(noisy, range(50));
    await map.compute({ client, outputDir, resultShape: [null], progress: false });
    expect(await numbersIn(map.resultsContainer ?? "")).toEqual(expected);
  } finally {
    rmSync(outputDir, { recursive: true, force: true });
  }
};

async function numbersIn(path: string): Promise<number[]> {
  await h5wasm.ready;
  const file = new h5wasm.File(path, "r");
  try {
    return [...((file.get("result_0") as h5wasm.Dataset).value as Float64Array)];
  } finally {
    file.close();
  }
}

const heights = [171.2, 158.9, 183.4, 164.7, 176.1];
const mean = (numbers: readonly number[]) => numbers.reduce((a, b) => a + b, 0) / numbers.length;

/** Population Monte Carlo gives the same particles as on this machine alone, to the last digit. */
export const infersAsLocally: Use = async (spark) => {
  const model = {
    prior: [150, 200],
    distance(value: number, random: { normal(mean: number, deviation: number): number }) {
      return Math.abs(mean(heights.map(() => random.normal(value, 15))) - mean(heights));
    },
  };
  const found = [];
  for (const options of [{ spark, parallelism: 4 }, {}]) {
    await using backend = await openBackend({ seed: 1, ...options });
    found.push(await pmcAbc(backend, model, { epsilons: [10, 3], particles: 200 }));
  }
  expect(found[0]).toHaveLength(2);
  expect(found[0]).toEqual(found[1]);
};

/** Grows while there is work, and shrinks without losing what the workers hold. */
export const scalesUpAndDown: Use = async (cluster, client) => {
  const held = client.map((x: number) => x * 3, [range(20)]);
  await client.gather(held);
  await cluster.scale(cluster.nWorkers + 1);
  await cluster.waitForWorkers(cluster.nWorkers, { timeoutMs: sparkMs });
  await cluster.scale(1);
  await expect.poll(() => cluster.nRegistered, { timeout: 60_000 }).toBe(1);
  expect(await client.gather(held)).toEqual(range(20).map((x) => x * 3));
};

const slow = async (x: number) => {
  await new Promise((resolve) => setTimeout(resolve, 500));
  return x + 1;
};

/** What runs when something dies is done elsewhere, and there are as many workers as before. */
export const survives =
  (victim: RegExp): Use =>
  async (cluster, client) => {
    const wanted = cluster.nWorkers;
    const futures = client.map(slow, [range(40)]);
    await futures[0]?.result();
    kill(cluster.applicationId, victim);
    expect(await client.gather(futures)).toEqual(range(40).map((x) => x + 1));
    await cluster.waitForWorkers(wanted, { timeoutMs: sparkMs });
    expect(await client.gather(client.map(slow, [range(4)]))).toEqual([1, 2, 3, 4]);
  };

/** The JVM that runs tasks. */
export const executor = /CoarseGrainedExecutorBackend|YarnCoarseGrained/;
/** The process that a task holds: the nanny of a worker. */
export const worker = /--cluster \S*acme-spark-/;

/** Whoever waits for results hears that Spark has ended, and where to read why. */
export const reportsLostDriver: Use = async (cluster, client) => {
  const futures = client.map(slow, [range(100)]);
  const outcome = client.gather(futures).then(String, (error: Error) => error.message);
  await futures[0]?.result();
  // The space keeps it from matching a process of another parent, whose id only begins alike.
  kill(`--parent ${process.pid} `, /SparkSubmit/);
  expect(await outcome).toMatch(/the Spark driver ended: .*spark\.log/);
  await expectNothingLeft(cluster.applicationId);
};

const fixture = (name: string) => fileURLToPath(new URL(`fixtures/${name}`, import.meta.url));

/** A program that is killed takes everything along. */
export async function endsWithProgram({ options }: SparkPlace): Promise<void> {
  const words = [fixture("holds-workers.mjs"), JSON.stringify({ ...options, nWorkers: 1 })];
  const program = execa(process.execPath, words, { reject: false, buffer: false });
  const { value: line = "" } = await program[Symbol.asyncIterator]().next();
  expect(processesWith(line)).not.toEqual([]);
  program.kill("SIGKILL");
  await program;
  await expectNothingLeft(line, `--parent ${program.pid}`);
}

/** A program that was handed to spark-submit computes on its executors, and its end is the application's. */
export async function runsUnderSubmit({ options }: SparkPlace): Promise<void> {
  const { stdout: launcher } = await command("acme", ["spark", "launcher"]);
  const words = ["--master", options.master, launcher, fixture("knows-no-cluster.mjs"), "a", "b c"];
  const { stdout, stderr, exitCode } = await execa("spark-submit", words, { reject: false });
  const { places, words: passed } = JSON.parse(
    stdout.split("\n").find((one) => one[0] === "{") ?? "{}",
  );
  // Spark passes the program's stderr on to its own stdout.
  expect(places, `${stdout}\n${stderr}`).toEqual(Array(3).fill(expect.stringMatching(/^app/)));
  expect({ exitCode, passed }).toEqual({ exitCode: 7, passed: ["a", "b c"] });
  // What Java says before Python can ask it to be quiet.
  expect(stderr.split("\n").length).toBeLessThan(20);
  await expectNothingLeft(places[0]);
}

/** Where a machine has no node, the error says which machine, which path, and what to do. */
export async function reportsMissingNode({ options }: SparkPlace): Promise<void> {
  const nodePath = "/opt/no-such-place/node";
  const cluster = await SparkCluster.start({ ...options, nodePath, nWorkers: 1 });
  const waiting = cluster.waitForWorkers(1, { timeoutMs: sparkMs });
  await expect(waiting).rejects.toThrow(
    /on \S+ there is no node at \/opt\/no-such-place\/node.*nodePath.*acme\S* spark pack.*archive/,
  );
  await cluster.close();
}
