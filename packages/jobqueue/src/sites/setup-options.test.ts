// Options of the setup functions, with a site's own beneath them.
import { expect, it } from "vitest";
import { memoryOptions, readSetup, type SetupOptions } from "./setup-options.js";
import { esiSite, genericSite } from "./site.js";

it("falls back to the site's defaults, and then to the generic ones", () => {
  expect(readSetup({}, genericSite)).toMatchObject({
    nWorkers: 1,
    partition: null,
    memPerWorker: "auto",
    coresPerWorker: 1,
    atLeast: 1,
    timeoutMs: 60_000,
    answerMs: 10_000,
    marginMib: 100,
  });
  const esi = readSetup({ timeout: "2 min" }, esiSite);
  expect(esi).toMatchObject({ nWorkers: 2, coresPerWorker: null, answerMs: 120_000 });
  expect(esi).toMatchObject({ timeoutMs: 120_000, marginMib: 100 });
});

it("lets cores follow the memory that is asked for", () => {
  expect(readSetup({ memPerWorker: "8 GB" }, genericSite).coresPerWorker).toBeNull();
  expect(readSetup({ memPerWorker: "8 GB", coresPerWorker: 2 }, genericSite).coresPerWorker).toBe(
    2,
  );
});

it("passes on cluster options, with the user's overriding the site's", () => {
  const site = { ...genericSite, options: { account: "group", walltime: "01:00:00" } };
  const { cluster } = readSetup({ walltime: "02:00:00", jobExtra: ["--qos=fast"] }, site);
  expect(cluster).toMatchObject({ account: "group", walltime: "02:00:00" });
  expect(cluster.jobExtraDirectives).toEqual(["--qos=fast"]);
});

it.each([
  ["cores", "coresPerWorker"],
  ["queue", "partition"],
])("names the equivalent of %s", (name, right) => {
  expect(() => readSetup({ [name]: 1 }, genericSite)).toThrow(
    `${name}: here it is called ${right}`,
  );
});

it.each([
  ["mem_per_worker", "memPerWorker"],
  ["workers", "nWorkers"],
])("suggests a name for %s, and lists the setup options first", (name, meant) => {
  expect(() => readSetup({ [name]: 1 } as SetupOptions, genericSite)).toThrow(
    new RegExp(`^${name}: .*, perhaps ${meant}; there are partition, memPerWorker, .*walltime`),
  );
});

it("never waits for more workers than there will be", () => {
  expect(readSetup({ nWorkers: 3, nWorkersStartup: 10 }, genericSite).atLeast).toBe(3);
});

it.each<[keyof SetupOptions, unknown]>([
  ["nWorkers", 0],
  ["nWorkers", 1.5],
  ["coresPerWorker", 0],
  ["processesPerWorker", -1],
  ["nWorkersStartup", -1],
  ["timeout", "soon"],
  ["jobExtra", ["qos=fast"]],
  ["jobExtra", ["--a\n#SBATCH --b"]],
  ["jobExtra", ["--output"]],
  ["jobExtra", ["-o=/no-such-folder/%j.out"]],
])("refuses %s = %j by its name", (option, value) => {
  expect(() => readSetup({ [option]: value }, genericSite)).toThrow(
    expect.objectContaining({ code: "JOB_OPTION", option }),
  );
});

it("requests the exact number of megabytes from sbatch", () => {
  expect(memoryOptions(1900)).toEqual({ memory: 1900 * 1024 ** 2, jobMemory: "1900M" });
  expect(memoryOptions(null)).toEqual({ memory: false });
});

it("uses the folder of --output for logs, and keeps the other directives", () => {
  const jobExtra = ["--output=/tmp/slurm-%j.out", "--output-x", "-A other"];
  const { cluster } = readSetup({ jobExtra }, genericSite);
  expect(cluster.logDirectory).toBe("/tmp");
  expect(cluster.jobExtraDirectives).toEqual(["--output-x", "-A other"]);
});
