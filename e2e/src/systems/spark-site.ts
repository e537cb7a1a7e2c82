// Brings up Spark's own cluster manager or Hadoop's on this machine, with the same launcher, for a file of
// tests; the root of Debian that it runs in ends them. Must not know what is computed there.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { vi } from "vitest";
import { command } from "../cluster-processes/processes.js";
import { type DaemonOptions, startDaemon } from "../harness/spark-daemon.js";
import { quickJava, type SparkPlace } from "../spark/place.js";

const sparkHome = "/usr/lib/python3/dist-packages/pyspark";
const folder = "/srv/spark";
const repository = fileURLToPath(new URL("../../../", import.meta.url));

const small = { cores: 1, memory: "400 MB", logLevel: "silent" } as const;

/** A master and two workers with four cores each. */
export async function startStandalone(): Promise<SparkPlace> {
  prepare({});
  const master = "spark://system:7077";
  await start("master", "org.apache.spark.deploy.master.Master --host system --port 7077", {
    until: /New state: ALIVE/,
  });
  const worker = `org.apache.spark.deploy.worker.Worker --cores 4 --memory 8g ${master}`;
  const until = /Successfully registered with master/;
  const names = ["worker1", "worker2"];
  await Promise.all(
    names.map((name) => start(name, `${worker} --work-dir ${folder}/${name}`, { until })),
  );
  return { options: { ...small, master }, most: 4 };
}

/**
 * A ResourceManager and a NodeManager whose containers see neither this repository nor node nor the
 * files of this user, as if they were on another machine.
 */
export async function startYarn(): Promise<SparkPlace> {
  const properties = {
    "fs.defaultFS": "file:///",
    "hadoop.tmp.dir": `${folder}/hadoop`,
    "yarn.resourcemanager.hostname": "127.0.0.1",
    "yarn.nodemanager.log-dirs": `${folder}/containers`,
    // Checks of memory and the rounding of containers are left at Hadoop's defaults.
    "yarn.nodemanager.resource.memory-mb": "24000",
    "yarn.nodemanager.resource.cpu-vcores": "8",
    "yarn.scheduler.capacity.root.queues": "default",
    "yarn.scheduler.capacity.root.default.capacity": "100",
    "yarn.scheduler.capacity.maximum-am-resource-percent": "0.5",
  };
  const lines = Object.entries(properties).map(
    ([name, value]) => `<property><name>${name}</name><value>${value}</value></property>`,
  );
  const configuration = `<configuration>\n${lines.join("\n")}\n</configuration>\n`;
  prepare({ "core-site.xml": configuration, "yarn-site.xml": configuration });
  // Their pages are not among the artefacts, but there has to be a place for them.
  for (const page of ["cluster", "node"])
    mkdirSync(`${folder}/conf/webapps/${page}`, { recursive: true });
  const server = "org.apache.hadoop.yarn.server";
  await Promise.all([
    start("resourcemanager", `${server}.resourcemanager.ResourceManager`, {
      until: /registered with capability/,
    }),
    start("nodemanager", `${server}.nodemanager.NodeManager`, {
      until: /Registered with ResourceManager/,
      hidden: [repository, process.execPath, process.env.HOME ?? "/root"],
    }),
  ]);
  const archive = `${folder}/acme-node.tar.gz`;
  const packing = command("acme", [
    "spark",
    "pack",
    archive,
    "--from",
    `${repository}examples/abc`,
  ]);
  const { exitCode, all } = await packing;
  if (exitCode !== 0) throw new Error(`nothing was packed: ${all}`);
  return { options: { ...small, master: "yarn", archive }, most: 4 };
}

/** What programs have printed in containers of YARN. */
export function containerOutput(): string {
  const logs = `${folder}/containers`;
  const files = readdirSync(logs, { recursive: true, encoding: "utf8" });
  const outputs = files.filter((path) => basename(path) === "stdout");
  return outputs.map((path) => readFileSync(join(logs, path), "utf8")).join("");
}

/** Everything that is started from now on finds Spark, and what its site says. */
function prepare(files: Readonly<Record<string, string>>): void {
  const settings = {
    "spark-defaults.conf": `spark.yarn.jars local:${sparkHome}/jars/*\nspark.yarn.stagingDir ${folder}/staging\n`,
    "log4j2.properties": `
      rootLogger.level = info
      rootLogger.appenderRef.stderr.ref = console
      appender.console.type = Console
      appender.console.name = console
      appender.console.target = SYSTEM_ERR
      appender.console.layout.type = PatternLayout
      appender.console.layout.pattern = %d{HH:mm:ss} %p %c{1}: %m%n%ex
    `,
  };
  mkdirSync(`${folder}/conf`, { recursive: true });
  mkdirSync(`${folder}/staging`, { recursive: true });
  for (const [name, text] of Object.entries({ ...settings, ...files })) {
    writeFileSync(`${folder}/conf/${name}`, text);
  }
  vi.stubEnv("SPARK_HOME", sparkHome);
  vi.stubEnv("SPARK_CONF_DIR", `${folder}/conf`);
  vi.stubEnv("HADOOP_CONF_DIR", `${folder}/conf`);
  vi.stubEnv("SPARK_DIST_CLASSPATH", "/usr/share/java/*");
  vi.stubEnv("JAVA_TOOL_OPTIONS", quickJava);
  vi.stubEnv("PATH", `${sparkHome}/bin:${process.env.PATH}`);
}

async function start(
  name: string,
  words: string,
  options: Omit<DaemonOptions, "sparkHome" | "log">,
) {
  const log = `${folder}/${name}.log`;
  await startDaemon(words.split(" "), { sparkHome, log, ...options });
}
