// Helpers for the processes of a detached run that submit jobs: the `RunProcess` settings that they pass to
// clusters, and logging.

import { appendFileSync } from "node:fs";
import { laterStarts, startsFolder } from "@acme/calls";
import type { RunProcess } from "@acme/futures";
import { standardError } from "@acme/runtime";
import {
  coordinatorLogMode,
  coordinatorLogPath,
  coordinatorProgram,
  type DetachRequest,
  readProgress,
} from "../status/records.js";

const logLine = (text: string): string => `acme: ${new Date().toISOString()} ${text}\n`;

export function print(text: string): void {
  standardError.write(logLine(text));
}

/** Appends a message to the run's log without keeping the file open. */
export function appendToLog(run: DetachRequest, text: string): void {
  try {
    appendFileSync(coordinatorLogPath(run), logLine(text), { mode: coordinatorLogMode });
  } catch {
    // The folder may be gone, or the quota full.
  }
}

/** Returns the Node arguments that start the launcher of a job. */
export const launcherArgs = ({ kept }: DetachRequest): string[] => [
  coordinatorProgram(),
  kept.folder,
  "job",
];

/** Returns the settings that all jobs of a run share, whichever process submits them. */
export const commonJobSettings = (
  run: DetachRequest,
): Pick<RunProcess, "runName" | "launcher" | "coordinatorBytes" | "earlierQuota"> => ({
  runName: run.kept.name,
  launcher: run.inJob ? launcherArgs(run) : undefined,
  coordinatorBytes: run.inJob ? run.coordinatorBytes : undefined,
  earlierQuota: (cluster) => readProgress(run).demands[cluster]?.quota,
});

/** Creates the `RunProcess` for a process that submits jobs without coordinating: the submitter or the supervisor. */
export const submittingProcess = (
  run: DetachRequest,
  {
    endedCalls,
    ...rest
  }: Pick<RunProcess, "maySubmit" | "onDemand"> & { readonly endedCalls: number },
): RunProcess => ({
  ...commonJobSettings(run),
  ...rest,
  coordinates: false,
  endedCalls: () => endedCalls,
  exitIfDisplaced: () => {},
});

/** A call that continues from its checkpoints shows that jobs work, just as a call that ends does. */
export const countLaterStarts = ({ options, records }: DetachRequest): number =>
  options.checkpoints ? laterStarts(startsFolder(records)).length : 0;
