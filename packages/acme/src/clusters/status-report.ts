// Formats the output of `acme status`.

import type { FunctionStatus, Status } from "@acme/protocol/dashboard";
import { pluralize } from "@acme/runtime/text";
import { commandLimits } from "../limits.js";
import { escapeControlChars } from "../terminal-text.js";

/** The fields of `/status.json` that the report uses. */
export interface StatusSummary
  extends Pick<Status, "clients" | "threads" | "workerCount" | "tasks"> {
  readonly memory: Pick<Status["memory"], "usedBytes" | "limitBytes">;
  readonly functions: readonly FunctionCounts[];
}

type FunctionCounts = Omit<FunctionStatus, "durationMs">;

/** Formats the status, without the dashboard link. */
export function statusText(status: StatusSummary): string {
  const { tasks, memory, functions, threads } = status;
  const limit = memory.limitBytes ? ` of ${formatMib(memory.limitBytes)}` : "";
  const busyThreads = Math.min(tasks.processing ?? 0, threads);
  const lines = [
    `${pluralize(status.workerCount, "worker")} with ${pluralize(threads, "thread")}, ${busyThreads} busy, ` +
      `${formatMib(memory.usedBytes)}${limit} of memory used, ${pluralize(status.clients, "client")}`,
    ...functions.slice(0, commandLimits.maxListedFunctions).map(functionText),
  ];
  const omittedCount = functions.length - commandLimits.maxListedFunctions;
  if (functions.length === 0) lines.push("no tasks");
  if (omittedCount > 0) lines.push(`and ${pluralize(omittedCount, "more function")}`);
  return lines.map((line) => `${line}\n`).join("");
}

function functionText({ name, made, open, failed, states }: FunctionCounts): string {
  const failedText = failed > 0 ? `, ${failed} failed` : "";
  const done = Math.max(0, made - open - failed);
  return `${escapeControlChars(name)}: ${done} of ${made} done, ${states.processing ?? 0} running${failedText}`;
}

const formatMib = (bytes: number): string =>
  `${Math.round(bytes / 2 ** 20).toLocaleString("en")} MiB`;
