// Creates the setup of a Spark cluster: the application, the cluster directory, a scheduler that executors
// can reach, and the workers' script. The workers are submitted later.

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, join } from "node:path";
import { loadConfig } from "@acme/config";
import { clustersFolder } from "@acme/credentials";
import { makeFolder } from "@acme/credentials/process-space";
import { cleanUpSync } from "@acme/runtime/files";
import type { ClusterSetup } from "../cluster-setup.js";
import { CommandError } from "../errors.js";
import type { ResolvedJob } from "../options/job-options.js";
import { withSchedulerSettings } from "../options/scheduler-settings.js";
import { prepareJob } from "../prepare-job.js";
import { createOwnedDirectory, type OwnedDirectory } from "../scheduler/own-directory.js";
import { schedulerInProcess } from "../scheduler/own-scheduler.js";
import { schedulerHost } from "../scheduler-place.js";
import type { JobWatch } from "../shell/watchdog.js";
import { workerCommand } from "../worker-command.js";
import { SparkStartError } from "./errors.js";
import { openSpark, type SparkApplication } from "./launch-spark.js";
import { spark, sparkPaths } from "./spark-driver.js";
import { pickJobQueueOptions, type SparkOptions } from "./spark-options.js";
import { defaultWorkerSize, initialWorkerCount, sparkSettings } from "./spark-settings.js";

export interface SparkSetup extends ClusterSetup {
  readonly application: SparkApplication;
  readonly applicationId: string;
  /** The initial number of workers. */
  readonly nWorkers: number;
}

/** @throws SparkStartError, JobOptionError, SchedulerStartError, InterfaceError, CredentialsError */
export async function startSparkParts(sparkOptions: SparkOptions): Promise<SparkSetup> {
  const options = withSchedulerSettings(pickJobQueueOptions(sparkOptions), "spark", loadConfig());
  const directory = createOwnedDirectory("spark", options);
  const logs = join(clustersFolder(), "..", "logs", directory.name);
  makeFolder(logs);
  let application: SparkApplication | undefined;
  try {
    application = await openSpark(sparkOptions, join(logs, "spark.log"));
    const { given: siteSettings } = await application.session.hello;
    const { job } = prepareJob(
      "spark",
      { ...defaultWorkerSize(siteSettings), ...options },
      directory.name,
    );
    const host = await schedulerHost(options, spark, application.session);
    const scheduler = await schedulerInProcess(host, options, directory);
    let applicationId: string;
    try {
      applicationId = await openContext(application, {
        log: application.isOwn ? null : application.log,
        settings: sparkSettings(job, sparkOptions, siteSettings),
        archive: sparkOptions.archive ?? null,
        logs: job.logDirectory,
        ...workerPaths(job, directory),
        isNodeGiven: sparkOptions.nodePath !== undefined,
      });
    } catch (error) {
      await scheduler.close("Spark was not started");
      throw error;
    }
    const ended = Promise.race([scheduler.ended, awaitDriverEnd(application)]);
    const tag = `acme:${directory.name}`;
    return {
      driver: spark,
      commands: application.session,
      watchdog: sparkJobWatch(application),
      job,
      tag,
      script: workerScript(job, tag),
      options,
      directory,
      ownLogs: logs,
      security: options.security === false ? undefined : directory.security,
      scheduler: { ...scheduler, ended },
      adopted: null,
      application,
      applicationId,
      nWorkers: initialWorkerCount(sparkOptions, siteSettings),
    };
  } catch (error) {
    await application?.close();
    directory.remove();
    const mentionsLog = error instanceof SparkStartError && error.log !== null;
    if (!mentionsLog) cleanUpSync(logs);
    throw error;
  }
}

/** The argument of the Spark driver's `open` command; see python/acme_spark.py. */
interface OpenRequest extends ReturnType<typeof workerPaths> {
  /** The file to which Spark's output should be redirected. Null if it already is. */
  readonly log: string | null;
  readonly settings: Readonly<Record<string, string>>;
  readonly archive: string | null;
  readonly logs: string | null;
  readonly isNodeGiven: boolean;
}

/** Opens the Spark context, and returns the application id. */
async function openContext(
  { session, log }: SparkApplication,
  request: OpenRequest,
): Promise<string> {
  try {
    return await session.run({ argv: ["open"], stdin: JSON.stringify(request) });
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    throw new SparkStartError(error.stderr, log);
  }
}

/** An expression that resolves the worker's entry script, when evaluated in a folder with a program's packages. */
const findEntryExpression = `["@acme/acme", "@acme/jobqueue"].reduce((from, name) => {
  try {
    return require("module").createRequire(from.resolve(name + "/package.json"));
  } catch {
    return from;
  }
}, require("module").createRequire(process.cwd() + "/")).resolve("@acme/worker/cli")`;

/** Returns the paths and credential files to send to workers, which may share no file system with this machine. */
function workerPaths({ nodePath: node }: ResolvedJob, { files }: OwnedDirectory) {
  const entries = Object.values(files).map((path) => {
    return [`cluster/${basename(path)}`, readFileSync(path, "utf8")];
  });
  return {
    node,
    entry: createRequire(import.meta.url).resolve("@acme/worker/cli"),
    resolve: findEntryExpression,
    cwd: process.cwd(),
    files: Object.fromEntries(entries) as Record<string, string>,
  };
}

function workerScript(job: ResolvedJob, tag: string): string {
  const { nodePath, localDirectory, ...location } = sparkPaths;
  const remoteJob = { ...job, nodePath, localDirectory: job.localDirectory ?? localDirectory };
  const { slotExpression } = spark;
  const command = workerCommand(remoteJob, {
    ...location,
    address: null,
    slotExpression,
    isOpen: true,
  });
  return spark.script(job, { tag, workerCommand: command });
}

async function awaitDriverEnd({ session, log }: SparkApplication) {
  await session.ended;
  return { who: "the Spark driver", reason: `its output is in ${log}` };
}

/** Spark needs no watchdog process: the driver cancels its tasks when its connection to this process closes. */
const sparkJobWatch = ({ session }: SparkApplication): JobWatch => ({
  submitting() {},
  submitted() {},
  detach() {},
  dismiss: () => session.close(),
  takeOver: () => session.close(),
});
