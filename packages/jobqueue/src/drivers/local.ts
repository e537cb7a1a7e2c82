// No batch system: jobs are processes of this machine, each the first of a group. All begin at once, with
// whatever is asked for, so that what is meant for a cluster can be tried without one.

import { shellQuote } from "@acme/runtime/text";
import { BatchOutputError } from "../errors.js";
import type { BatchDriver, Command, JobRef, JobStatus } from "./driver.js";
import { unreported } from "./driver.js";
import { scriptText } from "./script-text.js";

/**
 * With `set -m` each job has a process group of its own. As in a batch system, what it has started in
 * the background ends with it; under `set -m` a job that is only stopped would end the wait too.
 */
const launch = `set -m; script=$(cat)
for ((i = 0; i < $1; i++)); do
  (
    set -m
    bash -c "$script" acme-job >/dev/null &
    set +m
    echo $!
    exec >/dev/null
    wait $!
    kill -TERM -- "-$!"
  ) </dev/null 2>/dev/null &
done`;

/** Numbers of processes are used again: only what says that it is the job is ended. */
const end = `for job; do
  case "$(ps -o args= -p "$job")" in
    *acme-job* | *"\${job}_0"*) kill -TERM -- "-$job" ;;
  esac
done`;

export const local: BatchDriver = {
  system: "local",
  timeForm: { accepts: /^$/, numberMs: 1_000, firstOfTwoMs: 60_000 },
  slotExpression: "$$_0",
  restartsExpression: "0",
  // Its own shell opens the log.
  misreadInPaths: /(?!)/,

  script(job, context) {
    const { logDirectory, prologue } = job;
    const output = logDirectory === null ? "/dev/null" : `${shellQuote(logDirectory)}/$$.out`;
    const own = { ...job, directives: [], prologue: [`exec >${output} 2>&1`, ...prologue] };
    return scriptText({ prefix: "#", directives: [], job: own, context });
  },

  submit: (script, count) => ({
    submitsTo: "this-machine",
    argv: ["bash", "-c", launch, "acme-jobs", String(count)],
    stdin: script,
  }),
  parseSubmit(stdout, count): JobRef[] {
    const ids = stdout.match(/^\d+$/gm) ?? [];
    if (ids.length === count) return ids.map((jobId) => ({ jobId, index: null }));
    throw new BatchOutputError("bash", stdout, `these are not the numbers of ${count} processes`);
  },

  cancel: (refs) =>
    refs.length === 0 ? [] : [{ argv: ["bash", "-c", end, "acme-jobs", ...numbers(refs)] }],

  poll: (refs): Command => ({
    argv: ["ps", "-o", "pid=,stat=,lstart=", "-p", numbers(refs).join(",")],
    // It fails without a word when none is left.
    forgives: /^$/,
  }),
  parsePoll: (stdout) => stdout.split("\n").flatMap(statusesIn),

  logFile: ({ logDirectory }, { jobId }) =>
    logDirectory === null ? null : `${logDirectory}/${jobId}.out`,
};

const numbers = (refs: readonly JobRef[]): string[] => refs.map(({ jobId }) => jobId);

function statusesIn(line: string): JobStatus[] {
  const [, jobId, stat, started] = /^\s*(\d+)\s+(\S+)\s+(.+)$/.exec(line) ?? [];
  // What has ended may wait for somebody to ask how.
  if (jobId === undefined || stat === undefined || stat.startsWith("Z")) return [];
  const startMs = Date.parse(started ?? "");
  const ref = { jobId, index: null };
  return [{ ...unreported, ref, state: "running", word: "RUNNING", startMs }];
}
