// Defines `SparkCluster`, the public class for clusters on Spark.
import { warnInTask } from "@acme/cluster";
import { DetachError } from "../errors.js";
import { JobQueueCluster } from "../job-queue-cluster.js";
import { checkClusterOptions } from "../options/check-cluster-options.js";
import type { ClusterContact } from "../scheduler/detached-file.js";
import { shellLimits } from "../shell/limits.js";
import type { SparkApplication } from "./launch-spark.js";
import { checkSparkOptions, type SparkOptions } from "./spark-options.js";
import type { SparkSetup } from "./start-spark.js";

/**
 * A cluster whose workers run inside the tasks of a Spark application. It starts its own application, or uses the one
 * that launched the program through `spark-submit`.
 *
 * @example
 * ```ts
 * const cluster = await SparkCluster.start({ master: "local-cluster[2,1,1024]", nWorkers: 2 });
 * const client = await Client.connect(cluster);
 * ```
 */
export class SparkCluster extends JobQueueCluster {
  /** Spark's application id, as shown in its UI and by `yarn application`. */
  readonly applicationId: string;
  readonly #application: SparkApplication;

  private constructor(parts: SparkSetup) {
    super(parts);
    this.#application = parts.application;
    this.applicationId = parts.applicationId;
  }

  /** @internal Maps do not release idle jobs here, since the application keeps its executors anyway. */
  override readonly batchJobs = undefined;

  /**
   * Starts the Spark application and the scheduler, and requests `nWorkers` workers, if given.
   *
   * @throws SparkStartError with what Spark said, JobOptionError, SchedulerStartError, InterfaceError
   */
  static async start(options: SparkOptions = {}): Promise<SparkCluster> {
    checkSparkOptions(options);
    checkClusterOptions(options);
    warnInTask("a cluster on Spark");
    // Load this on demand, since most programs that import this package do not use Spark.
    const { startSparkParts } = await import("./start-spark.js");
    const parts = await startSparkParts(options);
    const cluster = new SparkCluster(parts);
    try {
      if (parts.nWorkers > 0) await cluster.scale(parts.nWorkers);
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  /** Not supported, because Spark tasks end with their driver. @throws DetachError always */
  override detach(): Promise<ClusterContact> {
    const reason = "A cluster on Spark ends with its program, and cannot be detached";
    return Promise.reject(new DetachError(reason));
  }

  /** Lets the process exit while the cluster is running, which cancels its jobs. */
  override unref(): void {
    super.unref();
    this.#application.unref();
  }

  /** @internal */
  protected override async end(drain: boolean): Promise<void> {
    try {
      await super.end(drain);
    } finally {
      await this.#endApplication();
    }
  }

  /** Closes the application, keeping the process alive until it has ended, even after `unref()`. */
  async #endApplication(): Promise<void> {
    const keepAliveTimer = setInterval(() => {}, shellLimits.keepAliveMs);
    try {
      await this.#application.close();
    } finally {
      clearInterval(keepAliveTimer);
    }
  }
}
