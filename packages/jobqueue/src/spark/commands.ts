// The commands `acme spark` and `acme emr`: their flags, and what they do. The package `acme` only adds
// them to its command line.
import { type Command, InvalidArgumentError } from "commander";
import { type EmrFlags, newestRelease } from "./emr/flags.js";
import { emrRender } from "./emr/render.js";
import { sparkLauncherPath } from "./launch-spark.js";
import type { SparkPackFlags } from "./pack/archive.js";

const print = (text: string): void => void process.stdout.write(text);
const tell = (text: string): void => void process.stderr.write(text);

/** What each command does. */
export const sparkActions = {
  sparkLauncher: async () => print(`${sparkLauncherPath()}\n`),
  emrRender: async (flags: EmrFlags) => emrRender(flags, print, tell),
  async sparkPack(archive: string, flags: SparkPackFlags) {
    // Its libraries would slow down the start of every other command.
    const { sparkPack } = await import("./pack/archive.js");
    await sparkPack(archive, flags, tell);
  },
};

export type SparkActions = typeof sparkActions;

/** Adds `spark` and `emr` to a command line. */
export function addSparkCommands(acme: Command, actions: SparkActions): void {
  const spark = acme.command("spark").description("prepare for clusters on Apache Spark");
  spark
    .command("launcher")
    .description("print the file for: spark-submit $(acme spark launcher) program.mjs")
    .action(() => actions.sparkLauncher());
  spark
    .command("pack")
    .description("put node, a program's modules and packages in an archive for machines without")
    .argument("<archive>", "to write, as acme-node.tar.gz")
    .option("--from <folder>", "of the program", ".")
    .option("--node <which>", "a path, an archive of nodejs.org, or a version (default: this one)")
    .action((archive: string, flags: SparkPackFlags) => actions.sparkPack(archive, flags));
  const emr = acme.command("emr").description("prepare for clusters on Amazon EMR");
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
