// Defines the commands `acme spark` and `acme emr`, which the `acme` package adds to its command line.
import { type Command, InvalidArgumentError } from "commander";
import type { EmrFlags } from "./emr/flags.js";
import type { SparkPackFlags } from "./pack/archive.js";

/** The newest EMR release documented in AWS's release guide. It includes Spark 3.5.6. */
const newestRelease = "emr-7.13.0";

const print = (text: string): void => void process.stdout.write(text);
const printError = (text: string): void => void process.stderr.write(text);

/** The commands' actions. Each loads its code on demand, so that other commands are not slowed down. */
export const sparkActions = {
  async sparkLauncher() {
    const { sparkLauncherPath } = await import("./launch-spark.js");
    print(`${sparkLauncherPath()}\n`);
  },
  async emrRender(flags: EmrFlags) {
    const { emrRender } = await import("./emr/render.js");
    return emrRender(flags, print, printError);
  },
  async sparkPack(archive: string, flags: SparkPackFlags) {
    const { sparkPack } = await import("./pack/archive.js");
    await sparkPack(archive, flags, printError);
  },
};

export type SparkActions = typeof sparkActions;

/** Adds `spark` and `emr` to a command line. */
export function addSparkCommands(acme: Command, actions: SparkActions): void {
  const spark = acme.command("spark").description("tools for running on Apache Spark");
  spark
    .command("launcher")
    .description("print the launcher's path: spark-submit $(acme spark launcher) program.mjs")
    .action(() => actions.sparkLauncher());
  spark
    .command("pack")
    .description("bundle Node.js, a program and its packages for machines without Node.js")
    .argument("<archive>", "archive to write, as acme-node.tar.gz")
    .option("--from <folder>", "folder that contains the program", ".")
    .option("--node <which>", "Node.js path, nodejs.org archive or version (default: current)")
    .action((archive: string, flags: SparkPackFlags) => actions.sparkPack(archive, flags));
  const emr = acme.command("emr").description("tools for running on Amazon EMR");
  emr
    .command("render")
    .description("generate the scripts that run a program on Amazon EMR; starts nothing")
    .requiredOption("--bucket <name>", "S3 bucket for the program, packages, results and logs")
    .option("--program <file>", "program to run; uploaded with the files next to it", "model.mjs")
    .option("--prefix <folder>", "key prefix in the bucket", "acme")
    .option("--key <name>", "EC2 key pair for ssh access")
    .option("--subnet <id>", "subnet of the instances (default: that of your default VPC)")
    .option("--release <label>", "EMR 7 release label", newestRelease)
    .option("--master-type <type>", "EC2 instance type that runs the program", "m5.xlarge")
    .option("--core-type <type>", "EC2 instance type of the worker nodes", "m5.xlarge")
    .option("--core-nodes <n>", "number of worker nodes", parseCount, 4)
    .option("--region <name>", "AWS region (default: from your AWS configuration)")
    .option("--archive <file>", "archive made by acme spark pack", "acme-node.tar.gz")
    .option("-o, --output <folder>", "write the scripts to this folder instead of printing them")
    .action((flags: EmrFlags) => actions.emrRender(flags));
}

function parseCount(text: string): number {
  if (/^\d{1,5}$/.test(text)) return Number(text);
  throw new InvalidArgumentError("Give a whole number.");
}
