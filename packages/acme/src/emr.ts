// `acme emr render`: prints the scripts that run a program on Amazon EMR, or writes them into a folder.
// Starts nothing there, and needs no account.
import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { ArgumentError } from "@acme/protocol";
import { shellQuote } from "@acme/runtime/text";
import { type Command, InvalidArgumentError } from "commander";

export interface EmrRenderAction {
  emrRender(flags: EmrFlags): Promise<void>;
}

/** The newest whose contents AWS's release guide lists, with Spark 3.5.6. */
const newestRelease = "emr-7.13.0";

export function addEmrRender(emr: Command, actions: EmrRenderAction): void {
  emr
    .command("render")
    .description("make the scripts that run a program on Amazon EMR; starts nothing")
    .requiredOption("--bucket <name>", "of S3, for the program, its packages, results and logs")
    .option("--program <file>", "to run; the files beside it come along", "model.mjs")
    .option("--prefix <folder>", "in the bucket", "acme")
    .option("--key <name>", "EC2 key pair, to reach the machines with ssh")
    .option("--subnet <id>", "in which the machines start (default: that of your default VPC)")
    .option("--release <label>", "of EMR 7", newestRelease)
    .option("--master-type <type>", "EC2 instance that runs the program", "m5.xlarge")
    .option("--core-type <type>", "EC2 instances with workers", "m5.xlarge")
    .option("--core-nodes <n>", "how many of those", count, 4)
    .option("--region <name>", "of AWS (default: that of your configuration)")
    .option("--archive <file>", "made by acme spark pack", "acme-node.tar.gz")
    .option("-o, --output <folder>", "write the scripts there instead of printing them")
    .action((flags: EmrFlags) => actions.emrRender(flags));
}

function count(text: string): number {
  if (/^\d{1,5}$/.test(text)) return Number(text);
  throw new InvalidArgumentError("Give a whole number.");
}

/**
 * @param print - gets the scripts where no folder is named
 * @param tell - gets what people should know
 * @throws ArgumentError
 */
export function emrRender(
  flags: EmrFlags,
  print: (text: string) => void,
  tell: (text: string) => void,
): void {
  checkEmrFlags(flags);
  const { output, ...rest } = flags;
  const program = resolve(flags.program);
  const folder = dirname(program);
  const archive = resolve(flags.archive);
  const own = relative(folder, resolve(output ?? "/"));
  const scripts = emrScripts({
    ...{ ...rest, folder, program: basename(program), archive },
    scripts: own.startsWith("..") ? null : own,
  });
  if (!existsSync(program)) tell(`There is no ${program} yet.\n`);
  if (!existsSync(archive)) {
    tell(`There is no ${archive} yet: npx acme spark pack ${basename(archive)}\n`);
  }
  if (output === undefined) {
    for (const [name, text] of scripts) print(`# ==== ${name} ====\n${text}\n`);
    return;
  }
  mkdirSync(output, { recursive: true });
  const other = readdirSync(output).find((name) => scripts.has(name));
  if (other !== undefined) {
    throw new ArgumentError(`--output ${output}: ${other} is there already, perhaps of a cluster`);
  }
  for (const [name, text] of scripts) writeFileSync(join(output, name), text, { mode: 0o755 });
  tell(
    `${output}/start.sh starts the cluster, run.sh runs all that is in ${folder}, status.sh fetches ` +
      "results, end.sh ends it. From the start on it costs money.\n",
  );
}

// What `acme emr render` is told, and what of it AWS would refuse, so that nobody learns it from a cluster
// that does not start. Must not know what is made of it.

interface EmrFlags {
  bucket: string;
  prefix: string;
  key?: string;
  subnet?: string;
  release: string;
  masterType: string;
  coreType: string;
  coreNodes: number;
  region?: string;
  program: string;
  archive: string;
  output?: string;
}

/** Rules of S3 for names of buckets. */
const bucketRules: readonly (readonly [RegExp, string])[] = [
  [/^.{3,63}$/, "has 3 to 63 characters"],
  [/^[a-z0-9.-]+$/, "has only lowercase letters, digits, dots and hyphens"],
  [/^[a-z0-9].*[a-z0-9]$/, "begins and ends with a letter or digit"],
  [/^(?!.*\.\.)/, "has no two dots in a row"],
  [/^(?!\d+\.\d+\.\d+\.\d+$)/, "is no IP address"],
  [/^(?!xn--|sthree-|amzn-s3-demo-)/, "does not begin with xn--, sthree- or amzn-s3-demo-"],
  [
    /(?<!-s3alias|--ol-s3|\.mrap|--x-s3|--table-s3)$/,
    "does not end like names that S3 gives itself",
  ],
];

/** Names of objects have at most 1,024 bytes, of which ours need some. */
const prefixBytes = 900;

/** @throws ArgumentError */
export function checkEmrFlags(flags: EmrFlags): void {
  const { bucket, prefix, key, subnet, release, masterType, coreType, coreNodes, region } = flags;
  const broken = bucketRules.find(([rule]) => !rule.test(bucket));
  if (broken !== undefined) refuse("bucket", bucket, `a name that S3 accepts: it ${broken[1]}`);
  const parts = prefix.split("/");
  const isPath = parts.every((part) => part !== "" && part !== "." && part !== "..");
  if (!isPath || isControl.test(prefix) || Buffer.byteLength(prefix) > prefixBytes) {
    refuse("prefix", prefix, "a folder in the bucket, as projects/acme");
  }
  if (key !== undefined && !/^(?! )[ -~]{1,255}(?<! )$/.test(key)) {
    refuse("key", key, "the name of a key pair of EC2: aws ec2 describe-key-pairs");
  }
  if (subnet !== undefined && !/^subnet-[0-9a-f]+$/.test(subnet)) {
    refuse("subnet", subnet, "the id of a subnet: aws ec2 describe-subnets");
  }
  if (!/^emr-7\.\d+\.\d+$/.test(release)) {
    refuse("release", release, "one of Amazon EMR 7, as emr-7.13.0: aws emr list-release-labels");
  }
  for (const [name, type] of Object.entries({ "master-type": masterType, "core-type": coreType })) {
    if (!instanceType.test(type)) refuse(name, type, "a type of EC2 instances, as m5.xlarge");
  }
  if (isArm(masterType) !== isArm(coreType)) {
    throw new ArgumentError(
      `${masterType} and ${coreType} have processors of two kinds, and the archive has one node: give ` +
        "--master-type and --core-type both with or both without Graviton",
    );
  }
  if (coreNodes < 1) refuse("core-nodes", String(coreNodes), "1 or more");
  if (region !== undefined && !/^[a-z]{2,}(-[a-z]+)+-\d+$/.test(region)) {
    refuse("region", region, "a region of AWS, as eu-central-1");
  }
}

const instanceType = /^[a-z][a-z0-9-]*\.[a-z0-9-]+$/;
/** What would not even be shown. */
const isControl = /\p{Cc}/u;

/** Families with Graviton have a g behind their generation. */
const isArm = (type: string): boolean => /^[a-z]+\d+[a-z]*g[a-z]*\./.test(type);

function refuse(name: string, given: string, wanted: string): never {
  throw new ArgumentError(`--${name} ${JSON.stringify(given)}: give ${wanted}`);
}

// The scripts that run a program on a cluster of Amazon EMR: one for its machines, the others for the user.
// Pure text: what users write is a word of a shell, or a string of JSON within one, and nothing else.

/** The paths are complete. */
export interface EmrPlan extends Omit<EmrFlags, "output" | "program"> {
  /** With all that the program reads. */
  readonly folder: string;
  /** In the folder. */
  readonly program: string;
  /** Where these scripts are, if that is in the folder. */
  readonly scripts: string | null;
}

/** A cluster that does nothing ends after this time. */
const idleSeconds = 15 * 60;

/** On every machine of the cluster. */
const place = "/opt/acme";
const fetchProgram = `${place}/fetch-program`;
const launcher = `${place}/node_modules/@acme/jobqueue/texts/acme_spark.py`;

/** By the names of their files. */
export function emrScripts(plan: EmrPlan): ReadonlyMap<string, string> {
  return new Map([
    ["bootstrap.sh", bootstrapScript(plan)],
    ["start.sh", startScript(plan)],
    ["run.sh", runScript(plan)],
    ["status.sh", statusScript(plan)],
    ["end.sh", endScript(plan)],
  ]);
}

const head = (...comment: readonly string[]): string[] => [
  "#!/usr/bin/env bash",
  ...comment.map((line) => `# ${line}`),
  "set -euo pipefail",
];

/** In the folder of the scripts, which remembers the cluster. */
const here = [
  'cd "$(dirname "$0")"',
  "# Nobody is to be shown page after page.",
  "export AWS_PAGER=",
];

const lines = (...all: readonly string[]): string => `${all.join("\n")}\n`;

/** An address in the user's part of the bucket. */
const at = ({ bucket, prefix }: EmrPlan, name: string) => `s3://${bucket}/${prefix}/${name}`;

/** The cluster that `start.sh` has started. */
const clusterId = '"$cluster"';
const findCluster = [
  '[ -s cluster-id ] || { echo "There is no cluster: ./start.sh starts one" >&2; exit 1; }',
  "cluster=$(cat cluster-id)",
];

/** A call of AWS's command, in which all words but {@link clusterId} are what they are. */
function aws({ region }: EmrPlan, ...words: readonly string[]): string {
  const all = region === undefined ? words : [...words, "--region", region];
  return ["aws", ...all.map((word) => (word === clusterId ? word : shellQuote(word)))].join(" ");
}

/** Without `--exact-timestamps`, AWS's command keeps an older local file of the same size. */
const download = (plan: EmrPlan, ...words: readonly string[]): string =>
  aws(plan, "s3", "sync", "--exact-timestamps", ...words);

const json = (value: unknown): string => JSON.stringify(value);

function bootstrapScript(plan: EmrPlan): string {
  const archive = at(plan, "acme-node.tar.gz");
  const program = at(plan, "program");
  return lines(
    ...head(
      "Runs on each machine of the cluster before Spark is there. Node and all packages come from the",
      "bucket, so no package manager is asked.",
    ),
    "umask 022",
    `sudo install -d -o "$(id -un)" ${place}`,
    `${aws(plan, "s3", "cp", "--only-show-errors", archive, "-")} | tar -xz -C ${place}`,
    `if ! ${place}/node/bin/node --version; then`,
    `  echo "acme: the node of the archive does not run on this machine ($(uname -m)): make another one with" \\`,
    '    "npx acme spark pack --node" >&2',
    "  exit 1",
    "fi",
    "",
    "# Workers call it as they start, so each has the program as it is then. They are another user's.",
    "umask 000",
    `mkdir -p ${place}/program/results`,
    `cat >${fetchProgram} <<'END'`,
    "#!/bin/sh",
    "umask 000",
    `exec ${download(plan, "--only-show-errors", program, `${place}/program`)} "$@"`,
    "END",
    `chmod 755 ${fetchProgram}`,
  );
}

function startScript(plan: EmrPlan): string {
  const { bucket, archive } = plan;
  return lines(
    ...head(
      "Brings Node and the packages to the bucket, and starts a cluster that ends when idle.",
    ),
    ...here,
    `if ! ${aws(plan, "s3api", "head-bucket", "--bucket", bucket)} >/dev/null 2>&1; then`,
    `  ${aws(plan, "s3", "mb", `s3://${bucket}`)}`,
    "fi",
    aws(plan, "s3", "cp", archive, at(plan, "acme-node.tar.gz")),
    aws(plan, "s3", "cp", "bootstrap.sh", at(plan, "bootstrap.sh")),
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
    ["--bootstrap-actions", json([{ Name: "acme", Path: at(plan, "bootstrap.sh") }])],
    ["--auto-termination-policy", json({ IdleTimeout: idleSeconds })],
    ["--log-uri", at(plan, "logs/")],
    ["--use-default-roles"],
    ...(attributes === "{}" ? [] : [["--ec2-attributes", attributes]]),
    ["--query", "ClusterId", "--output", "text"],
  ];
  const written = options.map((words) => `  ${words.map(shellQuote).join(" ")}`);
  return `${aws(plan, "emr", "create-cluster")} \\\n${written.join(" \\\n")}`;
}

function runScript(plan: EmrPlan): string {
  const { folder, scripts } = plan;
  // Packages are in the archive, results come the other way, and hidden files may hold secrets. All is
  // looked at, also what is left out: links between packages would be followed without end.
  const left = ["*node_modules/*", "results/*", ".*", "*/.*", "*.tar.gz", "*.tgz"];
  if (scripts !== null) left.push(`${scripts.replaceAll(/[[*?]/g, "[$&]")}/*`);
  const excludes = left.flatMap((pattern) => ["--exclude", pattern]);
  const files = ["--no-follow-symlinks", folder, at(plan, "program"), ...excludes];
  return lines(
    ...head("Brings the program to the bucket as it is now, and lets the cluster run it."),
    ...here,
    ...findCluster,
    "# sync alone would skip a file that was replaced by an older one of the same size.",
    aws(plan, "s3", "cp", "--recursive", ...files),
    aws(plan, "s3", "sync", "--delete", ...files),
    aws(plan, "emr", "add-steps", "--cluster-id", clusterId, "--steps", json(steps(plan))),
    'echo "How far it is, and its results: ./status.sh"',
  );
}

/** All run on the first machine, without a shell. */
function steps(plan: EmrPlan) {
  const step = (Name: string, ActionOnFailure: string, ...Args: readonly string[]) => ({
    ...{ Type: "CUSTOM_JAR", Jar: "command-runner.jar", Name, ActionOnFailure, Args },
  });
  const variables = [
    `PATH=${place}/node/bin:/usr/local/bin:/usr/bin:/bin:/usr/local/sbin:/usr/sbin:/sbin`,
    `DASK_JOBQUEUE__SPARK__JOB_SCRIPT_PROLOGUE=${json([fetchProgram])}`,
  ];
  const submit = ["spark-submit", "--master", "yarn", "--deploy-mode", "client", launcher];
  const region = plan.region === undefined ? [] : ["--region", plan.region];
  const copy = ["aws", "s3", "sync", `${place}/program/results`, at(plan, "results"), ...region];
  return [
    // Workers delete nothing: several of them may be fetching into one folder.
    step("fetch the program", "CANCEL_AND_WAIT", fetchProgram, "--delete", "--exclude=results/*"),
    // What a program that failed has left is kept too.
    step(
      "run the program",
      "CONTINUE",
      ...[
        "env",
        "-C",
        `${place}/program`,
        ...variables,
        ...submit,
        `${place}/program/${plan.program}`,
      ],
    ),
    step("keep its results", "CONTINUE", ...copy),
  ];
}

function statusScript(plan: EmrPlan): string {
  const { folder } = plan;
  const cluster = ["--cluster-id", clusterId];
  const state = "Cluster.Status.[State, StateChangeReason.Message]";
  const step = "Steps[].[Name, Status.State]";
  return lines(
    ...head(
      "Says what the cluster does, and fetches results, and the logs, as far as they are there.",
    ),
    ...here,
    ...findCluster,
    aws(plan, "emr", "describe-cluster", ...cluster, "--query", state, "--output", "text"),
    aws(plan, "emr", "list-steps", ...cluster, "--query", step, "--output", "table"),
    download(plan, at(plan, "results"), `${folder}/results`),
    download(plan, "--only-show-errors", at(plan, "logs"), "logs"),
    'echo "Logs are in $PWD/logs"',
  );
}

function endScript(plan: EmrPlan): string {
  return lines(
    ...head("Ends the cluster. What is in the bucket stays, and costs little."),
    ...here,
    ...findCluster,
    aws(plan, "emr", "terminate-clusters", "--cluster-ids", clusterId),
    `cat <<'END'`,
    "The cluster ends. To remove all that is in the bucket, results and logs too:",
    `  ${aws(plan, "s3", "rm", "--recursive", at(plan, ""))}`,
    "END",
  );
}
