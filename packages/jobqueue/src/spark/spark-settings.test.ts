// Spark's settings for workers of a given size, and a worker's share of an executor.
import { loadConfig } from "@acme/config";
import { expect, it } from "vitest";
import { resolveJob } from "../options/resolve-job.js";
import { submitArguments } from "./launch-spark.js";
import { checkSparkOptions, type SparkOptions } from "./spark-options.js";
import { defaultWorkerSize, initialWorkerCount, sparkSettings } from "./spark-settings.js";

const paths = { nodePath: "/node", logDirectory: "/logs", homeDir: "/home/ada" };
const config = loadConfig({ env: {}, homeDir: "/nowhere" });

function settings(options: SparkOptions, given = {}) {
  const { memory, gpus } = options;
  const job = resolveJob({ cores: 2, memory, gpus }, { system: "spark", config, ...paths });
  return sparkSettings(job, options, given);
}

it("requests memory overhead where container sizes are enforced", () => {
  expect(settings({ master: "yarn", memory: "4 GiB", gpus: 1, nWorkers: 3 })).toMatchObject({
    "spark.executor.instances": "3",
    "spark.executor.cores": "2",
    "spark.task.cpus": "2",
    "spark.executor.memory": "512m",
    "spark.executor.memoryOverhead": "4608m",
    "spark.task.resource.gpu.amount": "1",
    "spark.authenticate": "true",
  });
  const standalone = settings({ master: "spark://a:7077", memory: "4 GiB" });
  expect(standalone).toMatchObject({ "spark.executor.memory": "4608m" });
  expect(standalone).not.toHaveProperty("spark.executor.memoryOverhead");
  expect(standalone).not.toHaveProperty("spark.authenticate");
});

it("makes containers large enough for YARN's check of virtual memory", () => {
  const overheads = (given: object, options: SparkOptions = { memory: "400 MiB" }) => {
    const made = settings({ master: "yarn", ...options }, given);
    return [made["spark.executor.memoryOverhead"], made["spark.yarn.am.memoryOverhead"]];
  };
  expect(overheads({})).toEqual(["2828m", "828m"]);
  expect(overheads({ "yarn.nodemanager.vmem-check-enabled": "false" })).toEqual([
    "912m",
    undefined,
  ]);
  expect(overheads({ "yarn.nodemanager.vmem-pmem-ratio": "5" })).toEqual(["912m", undefined]);
  expect(overheads({ "yarn.scheduler.maximum-allocation-mb": "2048" })[0]).toBe("1536m");
  expect(overheads({ "spark.executor.memoryOverhead": "1g" }, {})[0]).toBeUndefined();
});

it("switches off the exclusion of executors, which Spark refuses beside a single attempt", () => {
  const name = "spark.excludeOnFailure.enabled";
  expect(settings({}, { [name]: "true" })[name]).toBe("false");
});

it("gives spark-submit what it reads before Python starts, but no secrets", () => {
  const early = ["spark.pyspark.python", "spark.kerberos.principal", "spark.kerberos.keytab"];
  const late = ["spark.hadoop.fs.s3a.access.key", "spark.executorEnv.A"];
  const conf = Object.fromEntries([...early, ...late].map((name) => [name, "x"]));
  const given = submitArguments({ conf }, "control").filter((word) => word.endsWith("=x"));
  expect(given).toEqual(early.map((name) => `${name}=x`));
});

it("prefers the program's settings to those of spark-submit", () => {
  const name = "spark.dynamicAllocation.enabled";
  expect(settings({})[name]).toBe("true");
  expect(settings({}, { [name]: "false" })).not.toHaveProperty([name]);
  expect(settings({ conf: { [name]: false, "spark.speculation": true } })).toMatchObject({
    [name]: "false",
    "spark.speculation": "true",
  });
  const given = { "spark.executor.instances": "7" };
  expect([
    initialWorkerCount({}, given),
    initialWorkerCount({ nWorkers: 2 }, given),
    initialWorkerCount({}, {}),
  ]).toEqual([7, 2, 0]);
});

it("gives a worker the executor memory that the JVM does not need", () => {
  const GiB = 1024 ** 3;
  expect(defaultWorkerSize({})).toEqual({ cores: 1, memory: GiB / 2, gpus: 0 });
  const given = { "spark.executor.memory": "16g", "spark.executor.cores": "4" };
  expect(defaultWorkerSize(given)).toEqual({ cores: 4, memory: 15.5 * GiB, gpus: 0 });
  expect(defaultWorkerSize({ "spark.executor.memory": "2048" }).memory).toBe(1.5 * GiB);
});

it.each([
  [{ queue: "long" }, "queue"],
  [{ master: "" }, 'master: "" is not a text'],
  [{ conf: { executor: 1 } }, "conf.executor: Spark reads only settings that begin with spark."],
  [{ conf: { "spark.submit.deployMode": "cluster" } }, /spark-submit with --deploy-mode cluster$/],
  [{ conf: { "spark.x": null } }, "conf.spark.x: null is not a text, a number or a boolean"],
])("refuses %j", (options, message) => {
  expect(() => checkSparkOptions(options as object)).toThrow(message);
});
