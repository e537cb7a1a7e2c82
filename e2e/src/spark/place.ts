// A place to run Spark's tests on: which Spark, which master, and what is left of an application there.
// Processes are found in /proc, so on Linux alone.
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { SparkOptions } from "@acme/jobqueue";
import { expect, vi } from "vitest";
import { installShared } from "../harness/python-environments.js";
import { type SkippableContext, skipWithReason } from "../skip-with-reason.js";

export interface SparkPlace {
  /** What `SparkCluster.start` takes to get there. */
  readonly options: SparkOptions & { readonly master: string };
  /** Workers with the options above that fit at once; two or more. */
  readonly most: number;
}

/** Two machines of one core each, which Spark makes of this one. */
export const localPlace: SparkPlace = {
  options: { master: "local-cluster[2,1,1024]" },
  most: 2,
};

/** Java compiles less, so that all of it starts in a third of the time on two cores. */
export const quickJava =
  "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Djdk.lang.Process.launchMechanism=VFORK " +
  "--add-opens=java.base/java.lang=ALL-UNNAMED";

/** Executors are slow to start on a busy machine. */
export const sparkMs = 300_000;

/** Puts a Spark on the PATH: that of `SPARK_HOME`, else the newest of PyPI. */
export function needSpark(context: SkippableContext): void {
  const { SPARK_HOME: home, PATH } = process.env;
  try {
    const folder = home ? join(home, "bin") : dirname(installShared("spark").python);
    vi.stubEnv("PATH", `${folder}:${PATH}`);
    vi.stubEnv("JAVA_TOOL_OPTIONS", quickJava);
  } catch (error) {
    skipWithReason(context, "pyspark cannot be installed here", error);
  }
}

export interface SparkProcess {
  readonly pid: number;
  readonly command: string;
}

/** Whatever has the text in its command line or its environment, but for this process. */
export function processesWith(text: string): SparkProcess[] {
  const found: SparkProcess[] = [];
  for (const name of readdirSync("/proc")) {
    const pid = Number(name);
    if (!(pid > 0) || pid === process.pid) continue;
    const [command = "", environment = ""] = ["cmdline", "environ"].map((file) => {
      try {
        return readFileSync(join("/proc", name, file), "utf8").replaceAll("\0", " ");
      } catch {
        // It has just ended.
        return "";
      }
    });
    if (`${command} ${environment}`.includes(text)) found.push({ pid, command });
  }
  return found;
}

/** Ends one process as a machine that fails does: without a word. */
export function kill(text: string, command: RegExp): number {
  const found = processesWith(text).find((each) => command.test(each.command));
  if (found === undefined) throw new Error(`no process with ${text} is ${command}`);
  process.kill(found.pid, "SIGKILL");
  return found.pid;
}

/** Whatever has one of these texts, as an id of an application, has ended within ten seconds. */
export async function expectNothingLeft(...texts: readonly string[]): Promise<void> {
  const left = () => expect(texts.flatMap((text) => processesWith(text))).toEqual([]);
  await vi.waitFor(left, { timeout: 10_000, interval: 250 });
}
