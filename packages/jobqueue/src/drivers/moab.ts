// The Moab driver. It submits PBS scripts with msub, and reads states from `showq --xml`, which does not
// list ended jobs.

import type { XmlElement } from "@rgrove/parse-xml";
import { BatchOutputError } from "../errors.js";
import type { BatchDriver, BatchState, Command, JobRef, JobStatus } from "./driver.js";
import { statusDefaults } from "./driver.js";
import { arrayRefs } from "./index-ranges.js";
import { pbsScript } from "./pbs.js";
import { childElements, parseXmlRoot } from "./xml.js";

export const moab: BatchDriver = {
  system: "moab",
  timeForm: { accepts: /^\d+(:\d+){0,3}$/, numberMs: 1_000, firstOfTwoMs: 60_000 },
  // `Moab.12[3]` is element 3 of job Moab.12, regardless of its id in the underlying resource manager.
  slotExpression: `\${MOAB_JOBID%%\\[*}_\${MOAB_JOBARRAYINDEX:-0}`,
  restartsExpression: "0",

  script: pbsScript,

  // `-E` gives a job its id variables, and array elements also need `-V`. A single job is not submitted as
  // an array, since not every site supports arrays.
  submit: (script, count, { requeue }) => ({
    submitsTo: "queue",
    argv: [
      ...["msub", "-E", "-r", requeue ? "y" : "n"],
      ...(count === 1 ? [] : ["-V", "-t", `0-${count - 1}`]),
    ],
    stdin: script,
  }),
  parseSubmit(stdout, count): JobRef[] {
    const jobId = /^((?:[\w-]+\.)?\d+)(?:\[.*\])?$/m.exec(stdout)?.[1];
    if (jobId === undefined) throw new BatchOutputError("msub", stdout, "no line is a job id");
    return count === 1 ? [{ jobId, index: null }] : arrayRefs(jobId, count);
  },

  cancel: (refs) =>
    refs.length === 0
      ? []
      : [{ argv: ["canceljob", ...refs.map(moabJobId)], forgives: /invalid job specified/i }],

  poll: (): Command => ({ argv: ["showq", "--xml"] }),
  parsePoll: (stdout) =>
    childElements(parseXmlRoot("showq --xml", stdout, "Data"))
      .filter(({ name }) => name === "queue")
      .flatMap((queue) => childElements(queue))
      .map(parseStatus),

  // The log is named after the job's number in the underlying resource manager, which usually equals
  // Moab's.
  logFile: ({ logDirectory, jobName }, { jobId }) =>
    logDirectory === null ? null : `${logDirectory}/${jobName}.o${/\d+$/.exec(jobId)?.[0]}`,
};

const moabJobId = ({ jobId, index }: JobRef): string =>
  index === null ? jobId : `${jobId}[${index}]`;

const states: Readonly<Record<string, BatchState>> = {
  Idle: "pending",
  Migrated: "pending",
  Staging: "pending",
  Starting: "starting",
  Running: "running",
  Suspended: "running",
  Canceling: "ending",
};

function parseStatus({ attributes, text }: XmlElement): JobStatus {
  const { JobID = "", State: word = "", MasterHost = "", StartTime, ReqAWDuration } = attributes;
  const [, jobId, index] = /^([^[\]]+)(?:\[(\d+)\])?$/.exec(JobID) ?? [];
  if (jobId === undefined) throw new BatchOutputError("showq --xml", text, "a job has no id");
  // All other states, such as UserHold and Deferred, are kinds of hold.
  const state = states[word] ?? "held";
  const startMs = Number(StartTime ?? 0) * 1000;
  const limitMs = Number(ReqAWDuration ?? 0) * 1000;
  const hasStarted = startMs > 0 && state !== "pending" && state !== "held";
  return {
    ...statusDefaults,
    ref: { jobId, index: index === undefined ? null : Number(index) },
    state,
    word,
    nodes: MasterHost,
    startMs: hasStarted ? startMs : null,
    endMs: hasStarted && limitMs > 0 ? startMs + limitMs : null,
  };
}
