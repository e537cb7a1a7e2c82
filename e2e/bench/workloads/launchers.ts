// Backends and teams beside what Python programs use under the same launcher: ABCpy and mpi4py under
// OpenMPI, which refuses to run as root, and PySpark on a standalone master.
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { atExit, type Command } from "#e2e/harness/process.js";
import { startDaemon } from "#e2e/harness/spark-daemon.js";
import type { Workload } from "../workload.js";

const underMpi = (flags: readonly string[], { file, args }: Command): Command => ({
  file: "mpirun.openmpi",
  args: ["--oversubscribe", ...flags, file, ...args],
});

const backend: Workload = {
  name: "backend",
  measures: "openBackend and ABCpy's BackendMPI under mpirun, with two ranks that compute",
  others: ["abcpy"],
  run(repetition) {
    const abcpy = join(repetition.folder, "abcpy");
    // Its dependencies are large, and its backends need none of them.
    const pip = ["-m", "pip", "install", "--quiet", "--no-deps", "--target", abcpy, "abcpy==0.6.3"];
    if (!repetition.isOurs) execFileSync(repetition.python, pip);
    const command = underMpi(["-n", "3"], repetition.commandFor("backend"));
    const { folder } = repetition;
    return repetition.figuresOf({ ...command, cwd: folder, env: { PYTHONPATH: abcpy } });
  },
};

const gather: Workload = {
  name: "gather",
  measures:
    "one gather between two ranks of OpenMPI; ranks wait by spinning, so that all but the best " +
    "batch show what else the machine does",
  others: ["mpi4py"],
  run(repetition) {
    const batches = repetition.quick ? 4 : 40;
    // Calls in one batch, by bytes.
    const command = repetition.commandFor("gather", { batches, calls: { 1024: 500, 1048576: 20 } });
    const flags = ["--bind-to", "none", "-n", "2"];
    return repetition.figuresOf(repetition.isOurs ? command : underMpi(flags, command));
  },
};

/** A master and a worker of two cores, which end with this process. */
async function startSpark(python: string): Promise<{ sparkHome: string; master: string }> {
  const find = "import os, pyspark; print(os.path.dirname(pyspark.__file__))";
  const sparkHome = execFileSync(python, ["-c", find], { encoding: "utf8" }).trim();
  const folder = mkdtempSync(join(tmpdir(), "acme-spark-bench-"));
  atExit(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));
  const start = async (name: string, args: readonly string[], until: RegExp) => {
    const log = join(folder, `${name}.log`);
    const words = [`org.apache.spark.deploy.${name}`, "--host", "127.0.0.1", "--webui-port", "0"];
    await startDaemon([...words, ...args], { sparkHome, log, until });
    return readFileSync(log, "utf8");
  };
  const log = await start("master.Master", ["--port", "0"], /New state: ALIVE/);
  const [master = ""] = /spark:\/\/\S+:\d+/.exec(log) ?? [];
  const size = ["--cores", "2", "--memory", "4g", "--work-dir", join(folder, "work")];
  await start("worker.Worker", [...size, master], /Successfully registered/);
  return { sparkHome, master };
}

let sparkCluster: ReturnType<typeof startSpark> | undefined;

const spark: Workload = {
  name: "spark",
  measures: "openBackend and PySpark's RDDs on one master, each with two executors of one core",
  others: ["spark"],
  environment: "spark",
  async run(repetition) {
    sparkCluster ??= startSpark(repetition.python);
    const { sparkHome, master } = await sparkCluster;
    const env = { SPARK_HOME: sparkHome, PYSPARK_PYTHON: repetition.python };
    const command = repetition.commandFor("spark", { master, startedMs: Date.now() });
    return repetition.figuresOf({ ...command, env });
  },
};

export const launchers = [backend, gather, spark];
