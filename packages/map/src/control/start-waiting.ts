// A submission to a folder whose detached run is still active is stored, and waits for that run to end.
// `runWaitingSubmissions` starts these. Any process that sees the run end may call it.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFile } from "node:fs/promises";
import { give } from "@acme/calls";
import {
  coordinatorLogMode,
  coordinatorLogPath,
  isMissing,
  readRecord,
  type Submission,
} from "../status/records.js";
import {
  claimOldestWaiting,
  removeAllWaiting,
  removeWaiting,
  type WaitingSubmission,
} from "../status/waiting-submissions.js";

/** Runs the stored command of each waiting submission, oldest first, until one has started the run again. */
export async function runWaitingSubmissions(run: Pick<Submission, "records">): Promise<void> {
  if (isMissing(run.records)) await removeAllWaiting(run);
  while (readRecord(run, "") === undefined || readRecord(run, "-end") !== undefined) {
    const submission = await claimOldestWaiting(run);
    if (submission === undefined) return;
    const output = await runSubmitCommand(submission).catch((error: Error) => `${error.message}\n`);
    await appendFile(coordinatorLogPath(run), `acme: submitting ${submission.text}\n${output}`, {
      mode: coordinatorLogMode,
    }).catch(() => {});
    await removeWaiting(run, submission);
  }
}

async function runSubmitCommand({
  command,
  input,
  cwd,
  env,
  outcomeJob,
}: WaitingSubmission): Promise<string> {
  const [program = "", ...args] = command;
  // Its own session, so that Ctrl-C of a process that waits for the run does not interrupt it.
  const child = spawn(program, outcomeJob === undefined ? args : [...args, outcomeJob], {
    cwd,
    env,
    detached: true,
    stdio: ["pipe", "ignore", "pipe"],
  });
  give(child.stdin, input);
  const chunks: Buffer[] = [];
  child.stderr.on("data", (chunk) => chunks.push(chunk));
  await once(child, "close");
  return Buffer.concat(chunks).toString();
}
