// Spark: a job is a task of an application that holds one worker. The commands are carried out by the
// application's own driver (texts/acme_spark.py), which answers in lines of JSON.
// Must not know how it is reached.

import { commandText } from "@acme/runtime";
import type { BatchDriver, BatchOutcome, Command, JobRef, JobStatus } from "../drivers/driver.js";
import { unreported } from "../drivers/driver.js";
import { scriptText } from "../drivers/script-text.js";
import { BatchOutputError } from "../errors.js";

/** What the Spark driver says of one task; all but the first two belong to one that is over. */
interface TaskReport {
  readonly id: string;
  readonly state: "pending" | "running" | "ended";
  readonly host?: string;
  /** How the worker ended; above 128 by a signal. */
  readonly code?: number;
  /** The machine cannot run workers. */
  readonly missing?: string;
  /** Spark's own words for the end of the task. */
  readonly error?: string;
}

/** Where things are on the machine of a worker, as `acme_spark.py` says in its environment. */
export const sparkPlace = {
  nodePath: "$ACME_SPARK_NODE",
  entry: "$ACME_SPARK_ENTRY",
  clusterFolder: "$ACME_SPARK_FOLDER/cluster",
  /** Goes with the worker. */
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
  cancel: (refs) => (refs.length === 0 ? [] : [{ argv: ["cancel", ...names(refs)] }]),
  poll: (refs): Command => ({ argv: ["poll", ...names(refs)] }),
  parsePoll: (stdout) => stdout.split("\n").filter(Boolean).map(statusOf),

  logFile: ({ logDirectory }, { jobId }) =>
    logDirectory === null ? null : `${logDirectory}/${jobId}.out`,
};

const names = (refs: readonly JobRef[]): string[] => refs.map(({ jobId }) => jobId);

function statusOf(line: string): JobStatus {
  const report = JSON.parse(line) as TaskReport;
  const { id, state, host = "" } = report;
  const known = { ...unreported, ref: { jobId: id, index: null }, nodes: host };
  // It cannot run anywhere: the machines of one application are alike.
  if (report.missing !== undefined) {
    const reason = whatToDo(host, report.missing);
    return { ...known, state: "held", word: "HELD", reason, isHopeless: true };
  }
  if (state !== "ended") {
    // It is all that Spark tells; why there is none may be in its log.
    const reason = state === "pending" ? "no executor of this size is free" : "";
    return { ...known, state, word: state.toUpperCase(), reason };
  }
  if (report.error !== undefined) {
    const { outcome, reason } = endOfTask(report.error);
    return { ...known, state, word: "ENDED", outcome, reason };
  }
  const { code = 0 } = report;
  const signal = code > 128 ? code - 128 : null;
  const outcome = code === 0 ? "completed" : "failed";
  const exitCode = signal === null ? code : null;
  return { ...known, state, word: "ENDED", outcome, reason: `on ${host}`, exitCode, signal };
}

const whatToDo = (host: string, missing: string): string =>
  `on ${host} ${missing}. Install it there and name it by the option nodePath, or let Spark bring it: ` +
  `${commandText("acme")} spark pack acme-node.tar.gz, and the option archive: "acme-node.tar.gz"`;

/** From Spark's message, whose first lines say what happened to the task and the last ones where. */
function endOfTask(error: string): { outcome: BatchOutcome; reason: string } {
  const [, last = error] =
    /most recent failure: (?:Lost task \S+ in stage \S+ \(TID \d+\) )?(.*)/s.exec(error) ?? [];
  const reason = (pythonError(last) ?? last)
    .replace(/\s*\n\s*Driver stacktrace:.*/s, "")
    .replace(/\s+/g, " ")
    .slice(0, 1_000);
  return { outcome: outcomeOf(error), reason };
}

/** What a traceback ends with, which says more than the lines of Spark's own that it begins with. */
function pythonError(text: string): string | undefined {
  const traces = text.matchAll(
    /^.*Traceback \(most recent call last\):\n(?:\s.*\n)+(\S(?:.*\n\S)*.*)/gm,
  );
  return [...traces].at(-1)?.[1];
}

function outcomeOf(error: string): BatchOutcome {
  if (/cancelled/i.test(error)) return "cancelled";
  if (/exceeding (physical|virtual) memory/i.test(error)) return "out-of-memory";
  // The executor, its machine or the way there: not the worker's fault.
  return /ExecutorLostFailure|SparkContext was shut down/.test(error) ? "node-failed" : "failed";
}
