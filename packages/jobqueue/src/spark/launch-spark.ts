// `openSpark` connects a program to its Spark application. If the program was started through spark-submit, that
// application is used. Otherwise a new one is launched, with its output going to a file. Either way, the
// application's driver is python/acme_spark.py, which takes commands on a Unix socket (`control`).

import { closeSync, mkdtempSync, openSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { cleanUpSync } from "@acme/runtime/files";
import { SparkStartError } from "./errors.js";
import { sparkLimits } from "./limits.js";
import type { SparkOptions } from "./spark-options.js";
import { SparkSession } from "./spark-session.js";
import { javaOptions } from "./spark-settings.js";

export interface SparkApplication {
  readonly session: SparkSession;
  /** Whether the application was launched just for this cluster. */
  readonly isOwn: boolean;
  /** The file with Spark's own output, unless the site sends that elsewhere. */
  readonly log: string;
  /** Shuts down this cluster's part of the application, and waits until that is done. */
  close(): Promise<void>;
  unref(): void;
}

/**
 * Returns the path of the launcher to pass to `spark-submit`. It runs the Node program given as its
 * argument.
 *
 * @example
 * ```ts
 * execFileSync("spark-submit", ["--master", "yarn", sparkLauncherPath(), "program.mjs"]);
 * ```
 */
export function sparkLauncherPath(): string {
  const manifest = createRequire(import.meta.url).resolve("@acme/jobqueue/package.json");
  return join(manifest, "../python/acme_spark.py");
}

/** Whether this program was started through `spark-submit`. */
export const isUnderSpark = (): boolean => (process.env.ACME_SPARK_CONTROL ?? "") !== "";

/** @throws SparkStartError */
export async function openSpark(options: SparkOptions, log: string): Promise<SparkApplication> {
  const { ACME_SPARK_CONTROL: control = "" } = process.env;
  if (control === "") return launchSpark(options, log);
  try {
    const session = await SparkSession.connect(control);
    const close = async () => {
      session.close();
      await session.ended;
    };
    return { session, log, isOwn: false, close, unref: () => session.unref() };
  } catch (cause) {
    throw new SparkStartError("the Spark driver that started this program has ended", null, cause);
  }
}

async function launchSpark(options: SparkOptions, log: string): Promise<SparkApplication> {
  // Load execa on demand, since it takes longer to load than the rest of this package.
  const { execa } = await import("execa");
  const folder = mkdtempSync(join(tmpdir(), "acme-spark-"));
  const control = join(folder, "control");
  const { SPARK_SUBMIT_OPTS = "" } = process.env;
  const output = openSync(log, "a", 0o600);
  const child = execa(submitCommand(options), submitArguments(options, control), {
    // Keep Ctrl-C from reaching Spark, so that the program decides what happens to its cluster.
    detached: true,
    // execa passes on any descriptor, although its types name only the first ten.
    stdio: ["ignore", output as 9, output as 9],
    env: { SPARK_SUBMIT_OPTS: `${SPARK_SUBMIT_OPTS} ${javaOptions}`.trim() },
    reject: false,
  });
  closeSync(output);
  const ended = child.then(
    ({ code, signal, exitCode }) =>
      code ?? (signal === undefined ? `exit code ${exitCode}` : `signal ${signal}`),
  );
  try {
    const session = await awaitDriver(control, ended, log);
    // Remove the socket file, so that no other process can connect. The open connection does not need it.
    cleanUpSync(folder);
    const close = async () => {
      session.close();
      const timer = setTimeout(() => child.kill("SIGKILL"), sparkLimits.stopMs);
      await ended;
      clearTimeout(timer);
    };
    const unref = () => {
      session.unref();
      child.unref();
    };
    return { session, log, isOwn: true, close, unref };
  } catch (error) {
    cleanUpSync(folder);
    child.kill("SIGKILL");
    throw error;
  }
}

function submitCommand({ sparkHome = process.env.SPARK_HOME ?? "" }: SparkOptions): string {
  return sparkHome === "" ? "spark-submit" : join(sparkHome, "bin", "spark-submit");
}

/** Settings that the JVM needs at startup. The rest are sent over the socket, where other users cannot see them. */
const startupSettings =
  /^spark\.(driver|jars|yarn|kubernetes|hadoop|files|archives|master|submit|pyspark|kerberos)\b/;
/** Settings that must stay off the command line. A keytab setting is only a path, so it is allowed. */
const secretPattern = /secret|password|token|credential|\.key(?!tab$)/i;

export function submitArguments({ master, conf = {} }: SparkOptions, control: string): string[] {
  const settings = Object.entries(conf).filter(
    ([name]) => startupSettings.test(name) && !secretPattern.test(name),
  );
  return [
    ...(master === undefined ? [] : ["--master", master]),
    ...["--name", "acme"],
    ...settings.flatMap(([name, value]) => ["--conf", `${name}=${value}`]),
    ...[sparkLauncherPath(), "--control", control, "--parent", String(process.pid)],
  ];
}

async function awaitDriver(control: string, ended: Promise<string>, log: string) {
  let exitReason: string | undefined;
  void ended.then((exitText) => {
    exitReason = exitText;
  });
  while (exitReason === undefined) {
    const session = await SparkSession.connect(control).catch(() => null);
    if (session !== null) return session;
    await sleep(sparkLimits.connectRetryMs);
  }
  if (exitReason !== "ENOENT") {
    const output = findErrorLine(readFileSync(log, "utf8"));
    throw new SparkStartError(`spark-submit ended with ${exitReason}: ${output}`, log);
  }
  const advice = "set SPARK_HOME or the option sparkHome to the folder of Spark";
  throw new SparkStartError(
    `there is no spark-submit: ${advice}, or install it by \`pip install pyspark\``,
    null,
  );
}

/** Returns the most informative line of Spark's output: the first exception or error, or else the last line. */
function findErrorLine(text: string): string {
  const lines = text.split("\n").filter((line) => line.trim() !== "" && !/^\s+at /.test(line));
  const errorLine = lines.find((line) => /Exception|Error|error:/.test(line)) ?? lines.at(-1);
  return (errorLine ?? "it printed nothing").trim().slice(0, 1_000);
}
