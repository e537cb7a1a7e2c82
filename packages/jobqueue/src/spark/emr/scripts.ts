// Generates the scripts that run a program on Amazon EMR: a bootstrap script for the nodes, and four for
// the user. User input appears only as a quoted shell word, or as a JSON string inside one.
import { shellQuote } from "@acme/runtime/text";
import type { EmrFlags } from "./flags.js";

/** The inputs of the scripts. `folder` and `archive` are absolute paths. */
export interface EmrPlan extends Omit<EmrFlags, "output" | "program"> {
  /** The folder with the program and all files that it reads. */
  readonly folder: string;
  /** The program's file name within `folder`. */
  readonly program: string;
  /** The path of these scripts relative to `folder`, or null if they are outside it. */
  readonly scripts: string | null;
}

/** An idle cluster is terminated after this time. */
const idleSeconds = 15 * 60;

/** The installation folder on every node. */
const installFolder = "/opt/acme";
const fetchProgram = `${installFolder}/fetch-program`;
const launcher = `${installFolder}/node_modules/@acme/jobqueue/python/acme_spark.py`;

/** Returns the scripts, keyed by file name. */
export function emrScripts(plan: EmrPlan): ReadonlyMap<string, string> {
  return new Map([
    ["bootstrap.sh", bootstrapScript(plan)],
    ["start.sh", startScript(plan)],
    ["run.sh", runScript(plan)],
    ["status.sh", statusScript(plan)],
    ["end.sh", endScript(plan)],
  ]);
}

const scriptHeader = (...comment: readonly string[]): string[] => [
  "#!/usr/bin/env bash",
  ...comment.map((line) => `# ${line}`),
  "set -euo pipefail",
];

/** Lines that change to the scripts' folder, where the cluster id is stored. */
const cdToScriptFolder = [
  'cd "$(dirname "$0")"',
  "# Turn off the pager of the AWS CLI.",
  "export AWS_PAGER=",
];

const joinLines = (...all: readonly string[]): string => `${all.join("\n")}\n`;

/** Returns an S3 URL under the user's prefix. */
const s3Url = ({ bucket, prefix }: EmrPlan, name: string) => `s3://${bucket}/${prefix}/${name}`;

/** A shell expression for the id of the cluster that `start.sh` started. */
const clusterId = '"$cluster"';
const readClusterIdLines = [
  '[ -s cluster-id ] || { echo "There is no cluster: ./start.sh starts one" >&2; exit 1; }',
  "cluster=$(cat cluster-id)",
];

/** Builds an AWS CLI command, quoting all words except {@link clusterId}. */
function aws({ region }: EmrPlan, ...words: readonly string[]): string {
  const allWords = region === undefined ? words : [...words, "--region", region];
  return ["aws", ...allWords.map((word) => (word === clusterId ? word : shellQuote(word)))].join(
    " ",
  );
}

/** Without `--exact-timestamps`, AWS's command keeps an older local file of the same size. */
const syncCommand = (plan: EmrPlan, ...words: readonly string[]): string =>
  aws(plan, "s3", "sync", "--exact-timestamps", ...words);

const json = (value: unknown): string => JSON.stringify(value);

function bootstrapScript(plan: EmrPlan): string {
  const archive = s3Url(plan, "acme-node.tar.gz");
  const program = s3Url(plan, "program");
  return joinLines(
    ...scriptHeader(
      "Runs on each node before Spark is installed. Node and all packages come from the",
      "bucket, so no package manager is needed.",
    ),
    "umask 022",
    `sudo install -d -o "$(id -un)" ${installFolder}`,
    `${aws(plan, "s3", "cp", "--only-show-errors", archive, "-")} | tar -xz -C ${installFolder}`,
    `if ! ${installFolder}/node/bin/node --version; then`,
    `  echo "acme: the node of the archive does not run on this machine ($(uname -m)): make another one with" \\`,
    '    "acme spark pack --node" >&2',
    "  exit 1",
    "fi",
    "",
    "# Workers call it as they start, to get the current program. They run as another user.",
    "umask 000",
    `mkdir -p ${installFolder}/program/results`,
    `cat >${fetchProgram} <<'END'`,
    "#!/bin/sh",
    "umask 000",
    `exec ${syncCommand(plan, "--only-show-errors", program, `${installFolder}/program`)} "$@"`,
    "END",
    `chmod 755 ${fetchProgram}`,
  );
}

function startScript(plan: EmrPlan): string {
  const { bucket, archive } = plan;
  return joinLines(
    ...scriptHeader(
      "Uploads Node and the packages, and starts a cluster that terminates when idle.",
    ),
    ...cdToScriptFolder,
    `if ! ${aws(plan, "s3api", "head-bucket", "--bucket", bucket)} >/dev/null 2>&1; then`,
    `  ${aws(plan, "s3", "mb", `s3://${bucket}`)}`,
    "fi",
    aws(plan, "s3", "cp", archive, s3Url(plan, "acme-node.tar.gz")),
    aws(plan, "s3", "cp", "bootstrap.sh", s3Url(plan, "bootstrap.sh")),
    `cluster=$(${createCluster(plan)})`,
    'echo "$cluster" >cluster-id',
    'echo "The cluster $cluster starts. The program: ./run.sh"',
  );
}

function createCluster(plan: EmrPlan): string {
  const { release, masterType, coreType, coreNodes, key, subnet } = plan;
  const attributes = json({ KeyName: key, SubnetId: subnet });
  const groups = [
    { InstanceGroupType: "MASTER", InstanceType: masterType, InstanceCount: 1 },
    { InstanceGroupType: "CORE", InstanceType: coreType, InstanceCount: coreNodes },
  ];
  const options: readonly (readonly string[])[] = [
    ["--name", "acme"],
    ["--release-label", release],
    ["--applications", "Name=Spark"],
    ["--instance-groups", json(groups)],
    ["--bootstrap-actions", json([{ Name: "acme", Path: s3Url(plan, "bootstrap.sh") }])],
    ["--auto-termination-policy", json({ IdleTimeout: idleSeconds })],
    ["--log-uri", s3Url(plan, "logs/")],
    ["--use-default-roles"],
    ...(attributes === "{}" ? [] : [["--ec2-attributes", attributes]]),
    ["--query", "ClusterId", "--output", "text"],
  ];
  const optionLines = options.map((words) => `  ${words.map(shellQuote).join(" ")}`);
  return `${aws(plan, "emr", "create-cluster")} \\\n${optionLines.join(" \\\n")}`;
}

function runScript(plan: EmrPlan): string {
  const { folder, scripts } = plan;
  // Exclude packages (they are in the archive), results (they are only downloaded) and hidden files (they
  // may hold secrets). The CLI walks excluded folders too, so it must not follow the cyclic links between
  // packages.
  const excludedPatterns = ["*node_modules/*", "results/*", ".*", "*/.*", "*.tar.gz", "*.tgz"];
  if (scripts !== null) excludedPatterns.push(`${scripts.replaceAll(/[[*?]/g, "[$&]")}/*`);
  const excludes = excludedPatterns.flatMap((pattern) => ["--exclude", pattern]);
  const files = ["--no-follow-symlinks", folder, s3Url(plan, "program"), ...excludes];
  return joinLines(
    ...scriptHeader("Uploads the current program and runs it on the cluster."),
    ...cdToScriptFolder,
    ...readClusterIdLines,
    "# sync alone would skip a file that was replaced by an older one of the same size.",
    aws(plan, "s3", "cp", "--recursive", ...files),
    aws(plan, "s3", "sync", "--delete", ...files),
    aws(plan, "emr", "add-steps", "--cluster-id", clusterId, "--steps", json(steps(plan))),
    'echo "Progress and results: ./status.sh"',
  );
}

/** Returns the EMR steps, which all run on the master node without a shell. */
function steps(plan: EmrPlan) {
  const step = (Name: string, ActionOnFailure: string, ...Args: readonly string[]) => ({
    Type: "CUSTOM_JAR",
    Jar: "command-runner.jar",
    Name,
    ActionOnFailure,
    Args,
  });
  const variables = [
    `PATH=${installFolder}/node/bin:/usr/local/bin:/usr/bin:/bin:/usr/local/sbin:/usr/sbin:/sbin`,
    `DASK_JOBQUEUE__SPARK__JOB_SCRIPT_PROLOGUE=${json([fetchProgram])}`,
  ];
  const submit = ["spark-submit", "--master", "yarn", "--deploy-mode", "client", launcher];
  const region = plan.region === undefined ? [] : ["--region", plan.region];
  const copy = [
    "aws",
    "s3",
    "sync",
    `${installFolder}/program/results`,
    s3Url(plan, "results"),
    ...region,
  ];
  return [
    // Only this step uses `--delete`. Workers must not, since several may fetch into one folder at once.
    step("fetch the program", "CANCEL_AND_WAIT", fetchProgram, "--delete", "--exclude=results/*"),
    // CONTINUE lets the next step save the results even if the program fails.
    step(
      "run the program",
      "CONTINUE",
      ...[
        "env",
        "-C",
        `${installFolder}/program`,
        ...variables,
        ...submit,
        `${installFolder}/program/${plan.program}`,
      ],
    ),
    step("keep its results", "CONTINUE", ...copy),
  ];
}

function statusScript(plan: EmrPlan): string {
  const { folder } = plan;
  const cluster = ["--cluster-id", clusterId];
  const stateQuery = "Cluster.Status.[State, StateChangeReason.Message]";
  const stepsQuery = "Steps[].[Name, Status.State]";
  return joinLines(
    ...scriptHeader("Shows the cluster's state, and downloads the results and logs so far."),
    ...cdToScriptFolder,
    ...readClusterIdLines,
    aws(plan, "emr", "describe-cluster", ...cluster, "--query", stateQuery, "--output", "text"),
    aws(plan, "emr", "list-steps", ...cluster, "--query", stepsQuery, "--output", "table"),
    syncCommand(plan, s3Url(plan, "results"), `${folder}/results`),
    syncCommand(plan, "--only-show-errors", s3Url(plan, "logs"), "logs"),
    'echo "Logs are in $PWD/logs"',
  );
}

function endScript(plan: EmrPlan): string {
  return joinLines(
    ...scriptHeader("Terminates the cluster. The files in the bucket are kept."),
    ...cdToScriptFolder,
    ...readClusterIdLines,
    aws(plan, "emr", "terminate-clusters", "--cluster-ids", clusterId),
    `cat <<'END'`,
    "The cluster is terminating. To delete its files in the bucket, including results and logs:",
    `  ${aws(plan, "s3", "rm", "--recursive", s3Url(plan, ""))}`,
    "END",
  );
}
