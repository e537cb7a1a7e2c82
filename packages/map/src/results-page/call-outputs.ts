// Reads the logs and stack traces that the HTML report shows for single calls. `readOutputs` takes the most
// important calls first, and stops at the report's size limits.

import { taskIdAt } from "@acme/changes";
import { type CallOutput, pageJson, withCauses } from "@acme/protocol/dashboard";
import { errorFilePath, isLink, logReader, type RunState, type StoredRun } from "@acme/runs";
import { shortenMiddle } from "@acme/runtime/text";
import { readJson } from "../status/records.js";
import { reportLimits } from "./limits.js";
import { asOnTerminal, hasTerminalCodes } from "./terminal-output.js";

const jsonBytes = (value: unknown): number => Buffer.byteLength(pageJson(value));

type StoredError = Partial<Record<"stack" | "cause" | "pythonType", string>>;

/** A Python traceback already has its causes. */
const stackWithCauses = ({ stack, cause, pythonType }: StoredError = {}): string | undefined =>
  typeof stack === "string" ? withCauses(stack, pythonType ? undefined : cause) : undefined;

/** Returns a function that reads the end of a call's log as a terminal would show it. */
function shownLogReader(storedRun: StoredRun): (id: number) => Promise<string> {
  const { logChars, redrawnLogBytes, redrawnLogsBytes } = reportLimits;
  const readEnd = logReader(storedRun, { lastBytes: logChars });
  const readMore = logReader(storedRun, { lastBytes: redrawnLogBytes });
  let bytesLeft: number = redrawnLogsBytes;
  return async (id) => {
    let log = await readEnd(id);
    if (!hasTerminalCodes(log)) return log;
    // The states of a progress bar may have pushed out the lines before it.
    if (log.startsWith("…") && bytesLeft > 0) {
      log = await readMore(id);
      bytesLeft -= log.length;
    }
    // The cut may be within a state or an escape sequence, and a redraw would hide its mark.
    const shown = asOnTerminal(log.replace(/^…[^\r\n]*[\r\n](?=.)/s, "…\n"));
    return shown.length > logChars ? `…${shown.slice(-logChars)}` : shown;
  };
}

/**
 * Reads the logs and stack traces of `rows`, which must be ordered most important first.
 *
 * @param tracebacks - those that calls have returned, by position
 */
export async function readOutputs(
  { storedRun }: RunState,
  rows: readonly { readonly at: number; readonly hasFailed: boolean }[],
  tracebacks: ReadonlyMap<number, string>,
): Promise<Record<number, CallOutput>> {
  const { logs, logsBytes, stackChars } = reportLimits;
  const readLog = shownLogReader(storedRun);
  const outputs: Record<number, CallOutput> = {};
  let bytes = 0;
  for (const { at, hasFailed } of rows.slice(0, logs)) {
    const id = taskIdAt(storedRun.calls, at);
    const path = errorFilePath(storedRun.paths, id);
    const error = hasFailed && !isLink(path) ? readJson<StoredError>(path) : undefined;
    const wholeStack = tracebacks.get(at) ?? stackWithCauses(error);
    const stack = wholeStack && shortenMiddle(asOnTerminal(wholeStack), stackChars);
    const log = await readLog(id).catch(({ message }: Error) => `[not readable: ${message}]`);
    bytes += jsonBytes({ log, stack });
    if (bytes > logsBytes) break;
    outputs[id] = { log, stack };
  }
  return outputs;
}
