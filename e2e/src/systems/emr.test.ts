// The output of `acme emr render` works with AWS's own command, bash and machines without Node. Its
// scripts run unchanged against a mock of S3 and EMR (moto), the requests to EMR are compared with
// the intended ones, and the machines' part runs without Node or this repository. Not covered: a
// real AWS cluster, its permissions, and YARN.
import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { execa } from "execa";
import { afterAll, beforeAll, expect, it } from "vitest";
import { repositoryRoot } from "../code-rules/repository.js";
import { type AwsMock, startAwsMock } from "./aws-mock.js";
import { addUser } from "./user.js";

const home = "/home/ada/my analysis";
const acme = `${repositoryRoot}/packages/acme`;

let mock: AwsMock;

beforeAll(async () => {
  mock = await startAwsMock();
  mkdirSync(`${home}/node_modules/@acme`, { recursive: true });
  symlinkSync(acme, `${home}/node_modules/@acme/acme`);
  mkdirSync(`${home}/node_modules/colour`);
  writeFileSync(`${home}/node_modules/colour/index.js`, 'module.exports = "green";');
  writeFileSync(`${home}/paint.mjs`, 'export { default as paint } from "colour";\n');
  cpSync(new URL("fixtures/emr-program.mjs", import.meta.url), `${home}/it's.mjs`);
  writeFileSync(`${home}/notes.txt`, "of the first version");
  writeFileSync(`${home}/.secret`, "of ada");
  await run("acme", "spark", "pack", "acme-node.tar.gz");
  const machines = ["--master-type", "m5.xlarge", "--core-type", "r5.2xlarge", "--core-nodes", "3"];
  const names = ["--bucket", "ada-analysis", "--prefix", "it's mine", "--key", 'ada "1"'];
  await run("acme", "emr", "render", ...names, ...machines, "--program", "it's.mjs", "-o", "emr");
}, 600_000);

afterAll(() => mock.stop());

/** One of acme's commands, or a script, in the folder of the program. */
async function run(command: string, ...words: readonly string[]): Promise<string> {
  const [file, ...first] =
    command === "acme" ? [process.execPath, `${acme}/bin/acme.js`] : ["bash", command];
  const { stdout } = await execa(file as string, [...first, ...words], { cwd: home });
  return stdout;
}

it("writes scripts that pass shellcheck", async () => {
  const scripts = readdirSync(`${home}/emr`);
  expect(scripts).toEqual(["bootstrap.sh", "end.sh", "run.sh", "start.sh", "status.sh"]);
  await execa("shellcheck", scripts, { cwd: `${home}/emr` });
});

it("sends EMR the intended requests", { timeout: 600_000 }, async () => {
  const bucket = "s3://ada-analysis/it's mine";
  await run("emr/start.sh");
  expect(mock.asked("RunJobFlow")).toMatchObject({
    ReleaseLabel: "emr-7.13.0",
    Applications: [{ Name: "Spark" }],
    AutoTerminationPolicy: { IdleTimeout: 900 },
    BootstrapActions: [{ ScriptBootstrapAction: { Path: `${bucket}/bootstrap.sh` } }],
    LogUri: `${bucket}/logs/`,
    Instances: {
      Ec2KeyName: 'ada "1"',
      KeepJobFlowAliveWhenNoSteps: true,
      TerminationProtected: false,
      InstanceGroups: [
        { InstanceRole: "MASTER", InstanceType: "m5.xlarge", InstanceCount: 1 },
        { InstanceRole: "CORE", InstanceType: "r5.2xlarge", InstanceCount: 3 },
      ],
    },
  });
  const cluster = readFileSync(`${home}/emr/cluster-id`, "utf8").trim();
  const list = ["emr", "list-instances", "--cluster-id", cluster, "--query", "length(Instances)"];
  expect((await execa("aws", list)).stdout).toBe("4");

  await run("emr/run.sh");
  const { JobFlowId, Steps } = mock.asked("AddJobFlowSteps");
  expect(JobFlowId).toBe(cluster);
  expect(Steps.map(({ HadoopJarStep }) => HadoopJarStep.Jar)).toEqual(
    Array(3).fill("command-runner.jar"),
  );
  expect(Steps[1]?.HadoopJarStep.Args.at(-1)).toBe("/opt/acme/program/it's.mjs");
  const { stdout } = await execa("aws", ["s3", "ls", "--recursive", "s3://ada-analysis"]);
  const files = stdout.split("\n").map((line) => line.split(/it's mine\//)[1]);
  expect(files).toEqual([
    "acme-node.tar.gz",
    "bootstrap.sh",
    "program/it's.mjs",
    "program/notes.txt",
    "program/paint.mjs",
  ]);
});

/** Runs a command as on a machine of EMR: this one without its node and this repository, as another user. */
const onMachine = (...command: readonly string[]) =>
  execa("unshare", [
    ...[
      "--mount",
      "sh",
      "-c",
      'umount "$1" && umount -l "$2" && cd / && shift 2 && exec "$@"',
      "sh",
    ],
    ...[process.execPath, repositoryRoot.replace(/\/$/, "")],
    ...["setpriv", "--reuid", "hadoop", "--regid", "hadoop", "--init-groups"],
    ...["env", "-i", "PATH=/usr/local/bin:/usr/bin:/bin", "HOME=/home/hadoop", ...command],
  ]);

it("bootstraps machines without Node", { timeout: 600_000 }, async () => {
  await addUser("hadoop");
  writeFileSync("/etc/sudoers.d/hadoop", "hadoop ALL=(ALL) NOPASSWD: ALL\n");
  await expect(onMachine("node", "--version")).rejects.toThrow("node");
  await execa("aws", ["s3", "cp", "s3://ada-analysis/it's mine/bootstrap.sh", "/home/hadoop/"]);
  const { stdout } = await onMachine("bash", "/home/hadoop/bootstrap.sh");
  expect(stdout).toContain(process.version);
  const entry = "/opt/acme/node_modules/@acme/worker/bin/acme-worker.js";
  expect((await onMachine("/opt/acme/node/bin/node", entry, "--version")).stdout).toMatch(/^\d/);
});

/** So that it is seen who fetches the program. */
function noteFetching(): void {
  const file = "/opt/acme/fetch-program";
  const [first, ...rest] = readFileSync(file, "utf8").split("\n");
  writeFileSync(file, [first, "umask 000", "echo fetched >>/tmp/fetched", ...rest].join("\n"));
}

/** Runs the steps that EMR was given last, and returns what they print. */
async function runSteps(): Promise<string> {
  const printed: string[] = [];
  for (const { HadoopJarStep } of mock.asked("AddJobFlowSteps").Steps) {
    printed.push((await onMachine(...HadoopJarStep.Args)).stdout);
  }
  return printed.join("\n");
}

it("runs the program by its steps, and fetches its results", { timeout: 600_000 }, async () => {
  // EMR's has YARN, for which Spark's own imitation of a cluster stands here.
  const spark = "/usr/lib/python3/dist-packages/pyspark";
  await execa("install", ["-d", "-o", "hadoop", `${spark}/work`]);
  const submit = `export SPARK_HOME=${spark} PYSPARK_PYTHON=python3
    [ "$1 $2" = "--master yarn" ] && shift 2 && exec ${spark}/bin/spark-submit --master "local-cluster[2,1,1024]" "$@"`;
  writeFileSync("/usr/local/bin/spark-submit", `#!/bin/sh\n${submit}\n`, { mode: 0o755 });
  noteFetching();
  expect(await runSteps()).toContain("2 things are painted");
  // The first machine, and each worker as it starts.
  expect(readFileSync("/tmp/fetched", "utf8").split("\n").length - 1).toBeGreaterThanOrEqual(2);
  expect(await run("emr/status.sh")).toContain("run the program");
  const painted = ["door", "roof"].map((thing) => `green ${thing} by /opt/acme/node/bin/node`);
  expect(JSON.parse(readFileSync(`${home}/results/painted.json`, "utf8"))).toEqual(painted);
});

it("runs an edited program of unchanged size, and fetches its results", {
  timeout: 600_000,
}, async () => {
  const program = `${home}/it's.mjs`;
  writeFileSync(program, readFileSync(program, "utf8").replace("door", "wall"));
  // A module that workers import, restored from a backup with its old date.
  writeFileSync(
    `${home}/paint.mjs`,
    'export const paint = "black";\n'.padEnd(statSync(`${home}/paint.mjs`).size),
  );
  utimesSync(`${home}/paint.mjs`, new Date(2020, 0), new Date(2020, 0));
  rmSync(`${home}/notes.txt`);
  await run("emr/run.sh");
  await runSteps();
  await run("emr/status.sh");
  const painted = ["wall", "roof"].map((thing) => `black ${thing} by /opt/acme/node/bin/node`);
  expect(JSON.parse(readFileSync(`${home}/results/painted.json`, "utf8"))).toEqual(painted);
  expect(readdirSync("/opt/acme/program")).not.toContain("notes.txt");
});

it("terminates the cluster", async () => {
  expect(await run("emr/end.sh")).toContain("aws s3 rm --recursive");
  expect(mock.asked("TerminateJobFlows")).toEqual({
    JobFlowIds: [readFileSync(`${home}/emr/cluster-id`, "utf8").trim()],
  });
});
