// Formats the output of `acme status`.

import type { FunctionStatus, Status } from "@acme/protocol/dashboard";
import { counted } from "@acme/runtime/text";
import { commandLimits } from "./limits.js";
import { visible } from "./terminal-text.js";

/** The fields of `/status.json` that the report uses. */
export interface StatusNumbers
  extends Pick<Status, "clients" | "threads" | "workerCount" | "tasks"> {
  readonly memory: Pick<Status["memory"], "usedBytes" | "limitBytes">;
  readonly functions: readonly FunctionNumbers[];
}

type FunctionNumbers = Omit<FunctionStatus, "durationMs">;

/** Formats the status, without the dashboard link. */
export function statusText(numbers: StatusNumbers): string {
  const { tasks, memory, functions, threads } = numbers;
  const limit = memory.limitBytes ? ` of ${mebibytes(memory.limitBytes)}` : "";
  const running = Math.min(tasks.processing ?? 0, threads);
  const lines = [
    `${counted(numbers.workerCount, "worker")} with ${counted(threads, "thread")}, ${running} busy, ` +
      `${mebibytes(memory.usedBytes)}${limit} of memory used, ${counted(numbers.clients, "client")}`,
    ...functions.slice(0, commandLimits.maxListedFunctions).map(functionText),
  ];
  const more = functions.length - commandLimits.maxListedFunctions;
  if (functions.length === 0) lines.push("no tasks");
  if (more > 0) lines.push(`and ${counted(more, "more function")}`);
  return lines.map((line) => `${line}\n`).join("");
}

function functionText({ name, made, open, failed, states }: FunctionNumbers): string {
  const rest = failed > 0 ? `, ${failed} failed` : "";
  const done = Math.max(0, made - open - failed);
  return `${visible(name)}: ${done} of ${made} done, ${states.processing ?? 0} running${rest}`;
}

const mebibytes = (bytes: number): string =>
  `${Math.round(bytes / 2 ** 20).toLocaleString("en")} MiB`;
