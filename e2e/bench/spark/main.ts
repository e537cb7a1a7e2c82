// Workers in Spark's executors beside PySpark itself, in turn on the same master with two executors of one
// core each: `node e2e/dist/bench/spark/main.js [ROUNDS]`.
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { availableParallelism, loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { installShared } from "../incumbent.js";
import { atExit } from "../process.js";
import { startDaemon } from "./daemon.js";

const rounds = Number(process.argv[2] ?? 5);
const sources = fileURLToPath(new URL("../../../bench/spark/", import.meta.url));

type Times = Readonly<Record<string, number>>;

const { python, versions } = installShared("spark");
const find = "import os, pyspark; print(os.path.dirname(pyspark.__file__))";
const { stdout: sparkHome } = await execa(python, ["-c", find]);
const env = { SPARK_HOME: sparkHome, PYSPARK_PYTHON: python };
const folder = mkdtempSync(join(tmpdir(), "acme-spark-bench-"));
const place = (name: string) => ({ sparkHome, log: join(folder, `${name}.log`) });
const deploy = "org.apache.spark.deploy";
const local = ["--host", "127.0.0.1"];
atExit(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));

await startDaemon([`${deploy}.master.Master`, ...local, "--port", "0", "--webui-port", "0"], {
  ...place("master"),
  until: /New state: ALIVE/,
});
const [master = ""] = /spark:\/\/\S+:\d+/.exec(readFileSync(place("master").log, "utf8")) ?? [];
const size = ["--cores", "2", "--memory", "4g", "--webui-port", "0"];
const args = [...local, ...size, "--work-dir", join(folder, "work"), master];
await startDaemon([`${deploy}.worker.Worker`, ...args], {
  ...place("worker"),
  until: /Successfully registered/,
});

const ours: Times[] = [];
const theirs: Times[] = [];
for (let round = 0; round < rounds; round++) {
  ours.push(await run(["node", join(sources, "ours.mjs"), master]));
  theirs.push(await run([python, join(sources, "theirs.py"), master]));
  console.log(JSON.stringify({ round, ours: ours.at(-1), theirs: theirs.at(-1) }));
}
console.log(`${availableParallelism()} cores, load ${loadavg()[0]?.toFixed(1)}`, versions);
console.log("| | ours | PySpark | ratio |\n| --- | --- | --- | --- |");
for (const name of Object.keys(ours[0] as Times)) {
  const [mine, other] = [median(ours, name), median(theirs, name)];
  const cells = [name, seconds(mine), seconds(other), (mine / other).toFixed(2)];
  console.log(`| ${cells.join(" | ")} |`);
}

/** From the start of the program, where nothing of the application is there. */
async function run([file = "", ...args]: readonly string[]): Promise<Times> {
  const startMs = performance.now();
  const program = execa(file, args, { env, stderr: "ignore", buffer: false });
  let firstMs = Number.NaN;
  let times: Times = {};
  for await (const line of createInterface({ input: program.stdout })) {
    if (line === "first") firstMs = performance.now() - startMs;
    else if (line.startsWith("{")) times = JSON.parse(line);
  }
  await program;
  return { "first result, from a cold start": firstMs, ...times };
}

function median(times: readonly Times[], name: string): number {
  return times.map((one) => one[name] as number).sort((a, b) => a - b)[times.length >> 1] as number;
}

function seconds(ms: number): string {
  return ms < 1_000 ? `${ms.toFixed(0)} ms` : `${(ms / 1_000).toFixed(1)} s`;
}
