// A driver whose jobs are local processes, each in its own process group. All jobs start immediately,
// whatever resources they request, so that cluster code can be tried without a batch system.

import { shellQuote } from "@acme/runtime/text";
import { BatchOutputError } from "../errors.js";
import type { BatchDriver, Command, JobRef, JobStatus } from "./driver.js";
import { statusDefaults } from "./driver.js";
import { scriptText } from "./script-text.js";

/**
 * The script that starts jobs. `set -m` gives each job a process group, so that its background processes
 * can be killed when it ends, as in a batch system. `set +m` stops `wait` from returning when a job is only
 * suspended.
 */
const launchScript = `set -m; script=$(cat)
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

/** The script that cancels jobs. It checks each command line first, because process ids are reused. */
const cancelScript = `for job; do
  case "$(ps -o args= -p "$job")" in
    *acme-job* | *"\${job}_0"*) kill -TERM -- "-$job" ;;
  esac
done`;

export const local: BatchDriver = {
  system: "local",
  timeForm: { accepts: /^$/, numberMs: 1_000, firstOfTwoMs: 60_000 },
  slotExpression: "$$_0",
  restartsExpression: "0",
  // Any character is safe, because the job's own shell opens the log.
  misreadInPaths: /(?!)/,

  script(job, context) {
    const { logDirectory, prologue } = job;
    const output = logDirectory === null ? "/dev/null" : `${shellQuote(logDirectory)}/$$.out`;
    const localJob = { ...job, directives: [], prologue: [`exec >${output} 2>&1`, ...prologue] };
    return scriptText({ prefix: "#", directives: [], job: localJob, context });
  },

  submit: (script, count) => ({
    submitsTo: "this-machine",
    argv: ["bash", "-c", launchScript, "acme-jobs", String(count)],
    stdin: script,
  }),
  parseSubmit(stdout, count): JobRef[] {
    const ids = stdout.match(/^\d+$/gm) ?? [];
    if (ids.length === count) return ids.map((jobId) => ({ jobId, index: null }));
    throw new BatchOutputError("bash", stdout, `these are not the numbers of ${count} processes`);
  },

  cancel: (refs) =>
    refs.length === 0
      ? []
      : [{ argv: ["bash", "-c", cancelScript, "acme-jobs", ...processIds(refs)] }],

  poll: (refs): Command => ({
    argv: ["ps", "-o", "pid=,stat=,lstart=", "-p", processIds(refs).join(",")],
    // `ps` fails without a message if none of the processes exist.
    forgives: /^$/,
  }),
  parsePoll: (stdout) => stdout.split("\n").flatMap(parsePsLine),

  logFile: ({ logDirectory }, { jobId }) =>
    logDirectory === null ? null : `${logDirectory}/${jobId}.out`,
};

const processIds = (refs: readonly JobRef[]): string[] => refs.map(({ jobId }) => jobId);

function parsePsLine(line: string): JobStatus[] {
  const [, jobId, stat, startText] = /^\s*(\d+)\s+(\S+)\s+(.+)$/.exec(line) ?? [];
  // A zombie process has already ended.
  if (jobId === undefined || stat === undefined || stat.startsWith("Z")) return [];
  const startMs = Date.parse(startText ?? "");
  const ref = { jobId, index: null };
  return [{ ...statusDefaults, ref, state: "running", word: "RUNNING", startMs }];
}
