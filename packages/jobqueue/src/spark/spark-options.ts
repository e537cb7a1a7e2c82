// The options of `SparkCluster`: the job-queue options that apply to Spark, and Spark's own.
import { unknownOption } from "@acme/runtime/text";
import type { JobQueueOptions } from "../cluster-options.js";
import { JobOptionError } from "../errors.js";
import { optionError } from "../options/settings.js";

/** The job-queue options that also apply to Spark. */
const sharedOptions = {
  cores: true,
  memory: true,
  processes: true,
  gpus: true,
  nWorkers: true,
  nodePath: true,
  env: true,
  jobScriptPrologue: true,
  resources: true,
  interface: true,
  localDirectory: true,
  logDirectory: true,
  deathTimeout: true,
  nanny: true,
  workerExtraArgs: true,
  host: true,
  schedulerInterface: true,
  schedulerPort: true,
  security: true,
  startTimeoutMs: true,
  drainTimeoutMs: true,
  logLevel: true,
} as const satisfies { readonly [K in keyof JobQueueOptions]?: true };

/** Options of {@link SparkCluster.start}. Defaults come from `spark-submit` and its configuration. */
export interface SparkOptions extends Pick<JobQueueOptions, keyof typeof sharedOptions> {
  /** Spark master URL: `"spark://host:7077"`, `"yarn"`, or `"local-cluster[2,1,1024]"` for a local test. */
  master?: string | undefined;
  /** Additional Spark properties, such as `{ "spark.yarn.queue": "long" }`. */
  conf?: Readonly<Record<string, string | number | boolean>> | undefined;
  /** Path or URL (`hdfs://`, `s3://`) of an archive from `acme spark pack`, for machines without Node.js. */
  archive?: string | undefined;
  /** Where Spark is installed; default: `SPARK_HOME`, else wherever `spark-submit` is on the PATH. */
  sparkHome?: string | undefined;
}

const sparkOptionNames = ["master", "conf", "archive", "sparkHome"] as const;

/** @throws JobOptionError naming the option */
export function checkSparkOptions(options: SparkOptions): void {
  const unknown = unknownOption(options, [...Object.keys(sharedOptions), ...sparkOptionNames]);
  if (unknown !== undefined) throw new JobOptionError(unknown.name, unknown.why);
  for (const name of ["master", "archive", "sparkHome"] as const) {
    const { [name]: value = "-" } = options;
    if (typeof value !== "string" || value === "") throw optionError(name, value, "a text");
  }
  const { conf = {} } = options;
  if (typeof conf !== "object" || conf === null) throw optionError("conf", conf, "named settings");
  for (const [name, value] of Object.entries(conf)) {
    if (!name.startsWith("spark.")) {
      throw new JobOptionError(`conf.${name}`, "Spark reads only settings that begin with spark.");
    }
    if (!["string", "number", "boolean"].includes(typeof value)) {
      throw optionError(`conf.${name}`, value, "a text, a number or a boolean");
    }
  }
  if (conf["spark.submit.deployMode"] === "cluster") {
    const advice = "hand the program to spark-submit with --deploy-mode cluster";
    throw new JobOptionError("conf.spark.submit.deployMode", `this program runs here: ${advice}`);
  }
}

/** Extracts the general job-queue options. */
export function pickJobQueueOptions(options: SparkOptions): JobQueueOptions {
  const entries = Object.entries(options).filter(
    ([name, value]) => name in sharedOptions && value !== undefined,
  );
  return Object.fromEntries(entries);
}
