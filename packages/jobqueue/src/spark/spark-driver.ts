// The batch driver for Spark, where a job is a Spark task that hosts one worker. Its commands are executed
// by the application's Spark driver (python/acme_spark.py), which answers in JSON lines.

import { commandText } from "@acme/runtime";
import type { BatchDriver, BatchOutcome, Command, JobRef, JobStatus } from "../drivers/driver.js";
import { statusDefaults } from "../drivers/driver.js";
import { scriptText } from "../drivers/script-text.js";
import { BatchOutputError } from "../errors.js";

/** The Spark driver's report on one task. The optional fields describe how it ended. */
interface TaskReport {
  readonly id: string;
  readonly state: "pending" | "running" | "ended";
  readonly host?: string;
  /** The worker's exit code. A value above 128 means that it was killed by a signal. */
  readonly code?: number;
  /** What the machine lacks, if it cannot run workers. */
  readonly missing?: string;
  /** Spark's error message for the task. */
  readonly error?: string;
}

/** Paths on a worker's machine, in terms of the environment variables that `acme_spark.py` sets. */
export const sparkPaths = {
  nodePath: "$ACME_SPARK_NODE",
  entry: "$ACME_SPARK_ENTRY",
  clusterFolder: "$ACME_SPARK_FOLDER/cluster",
  /** This folder is removed when the worker exits. */
  localDirectory: "$ACME_SPARK_FOLDER",
} as const;

export const spark: BatchDriver = {
  system: "spark",
  timeForm: { accepts: /^$/, numberMs: 1_000, firstOfTwoMs: 60_000 },
  // biome-ignore lint/suspicious/noTemplateCurlyInString: a shell fills it in.
  slotExpression: "${ACME_SPARK_JOB}_0",
  restartsExpression: "0",
  pollMs: 500,

  script: (job, context) => scriptText({ prefix: "#", directives: [], job, context }),
  submit: (script, count) => ({
    submitsTo: "queue",
    argv: ["submit", String(count)],
    stdin: script,
  }),
  parseSubmit(stdout, count): JobRef[] {
    const ids = stdout.match(/^\S+$/gm) ?? [];
    if (ids.length === count) return ids.map((jobId) => ({ jobId, index: null }));
    throw new BatchOutputError("Spark", stdout, `these are not the names of ${count} tasks`);
  },
  cancel: (refs) => (refs.length === 0 ? [] : [{ argv: ["cancel", ...jobIds(refs)] }]),
  poll: (refs): Command => ({ argv: ["poll", ...jobIds(refs)] }),
  parsePoll: (stdout) => stdout.split("\n").filter(Boolean).map(parseStatus),

  logFile: ({ logDirectory }, { jobId }) =>
    logDirectory === null ? null : `${logDirectory}/${jobId}.out`,
};

const jobIds = (refs: readonly JobRef[]): string[] => refs.map(({ jobId }) => jobId);

function parseStatus(line: string): JobStatus {
  const report = JSON.parse(line) as TaskReport;
  const { id, state, host = "" } = report;
  const baseStatus = { ...statusDefaults, ref: { jobId: id, index: null }, nodes: host };
  // Treat the job as unable to run anywhere, since all machines of an application are alike.
  if (report.missing !== undefined) {
    const reason = installHint(host, report.missing);
    return { ...baseStatus, state: "held", word: "HELD", reason, isHopeless: true };
  }
  if (state !== "ended") {
    // Spark reports no more than this. Its log may show why no executor is available.
    const reason = state === "pending" ? "no executor of this size is free" : "";
    return { ...baseStatus, state, word: state.toUpperCase(), reason };
  }
  if (report.error !== undefined) {
    const { outcome, reason } = parseTaskEnd(report.error);
    return { ...baseStatus, state, word: "ENDED", outcome, reason };
  }
  const { code = 0 } = report;
  const signal = code > 128 ? code - 128 : null;
  const outcome = code === 0 ? "completed" : "failed";
  const exitCode = signal === null ? code : null;
  return { ...baseStatus, state, word: "ENDED", outcome, reason: `on ${host}`, exitCode, signal };
}

const installHint = (host: string, missing: string): string =>
  `on ${host} ${missing}. Install it there and name it by the option nodePath, or let Spark bring it: ` +
  `${commandText("acme")} spark pack acme-node.tar.gz, and the option archive: "acme-node.tar.gz"`;

/** Extracts the outcome and cause from Spark's error message, dropping the stack trace. */
function parseTaskEnd(error: string): { outcome: BatchOutcome; reason: string } {
  const [, lastFailure = error] =
    /most recent failure: (?:Lost task \S+ in stage \S+ \(TID \d+\) )?(.*)/s.exec(error) ?? [];
  const reason = (pythonError(lastFailure) ?? lastFailure)
    .replace(/\s*\n\s*Driver stacktrace:.*/s, "")
    .replace(/\s+/g, " ")
    .slice(0, 1_000);
  return { outcome: toOutcome(error), reason };
}

/** Returns the exception at the end of a Python traceback, which says more than Spark's frames above it. */
function pythonError(text: string): string | undefined {
  const traces = text.matchAll(
    /^.*Traceback \(most recent call last\):\n(?:\s.*\n)+(\S(?:.*\n\S)*.*)/gm,
  );
  return [...traces].at(-1)?.[1];
}

function toOutcome(error: string): BatchOutcome {
  if (/cancelled/i.test(error)) return "cancelled";
  if (/exceeding (physical|virtual) memory/i.test(error)) return "out-of-memory";
  // Losing the executor, its machine or the network is not the worker's fault.
  return /ExecutorLostFailure|SparkContext was shut down/.test(error) ? "node-failed" : "failed";
}
