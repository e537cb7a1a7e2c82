// Reads the details that the HTML report shows for single calls: `readOutputs` for logs and stack traces, and
// `readPreviews` for arrays. Both take the most important calls first, and stop at the report's size limits.
import { join } from "node:path";
import { type ArrayPreview, type CallOutput, pageJson, withCauses } from "@acme/protocol/dashboard";
import {
  errorFilePath,
  isLink,
  logReader,
  numericArrays,
  type RunState,
  type StoredRun,
  statOf,
  taskIdAt,
} from "@acme/runs";
import { shortenMiddle } from "@acme/runtime/text";
import { readJson } from "../status/records.js";
import { reportLimits } from "./limits.js";
import { SharedAxes } from "./shared-axes.js";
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

/**
 * Builds previews of the arrays in results.
 *
 * @param positions - the positions of successful calls, most important first
 * @returns the previews, the number of calls covered, and whether omitted calls may have arrays too
 */
export async function readPreviews(state: RunState, positions: readonly number[]) {
  const { previewCalls, previewArrays, previewsBytes, resultBytes, resultsBytes } = reportLimits;
  const previews: ArrayPreview[] = [];
  const usedBytes = { read: 0, written: 0 };
  const axes = new SharedAxes();
  const omittedArrays: Record<number, number> = {};
  let shownCount = 0;
  for (const call of await state.callsAt(positions.slice(0, previewCalls))) {
    const { bytes = Number.POSITIVE_INFINITY, apart = [] } = call.result?.written ?? {};
    const totalBytes = apart.reduce(
      (sum, file) => sum + sizeOfFile(call.result?.folder, file),
      bytes,
    );
    if (totalBytes > resultBytes) continue;
    usedBytes.read += totalBytes;
    // Ignore damaged files, which the table already reports.
    const arrays = await numericArrays(state, call).catch(() => []);
    const callPreviews = axes.preview(call.id, arrays.slice(0, previewArrays));
    usedBytes.written += jsonBytes(callPreviews);
    if (usedBytes.written > previewsBytes) break;
    previews.push(...callPreviews);
    omittedArrays[call.id] = arrays.length - callPreviews.length;
    shownCount += 1;
    if (usedBytes.read > resultsBytes) break;
  }
  return {
    previews: axes.finish(previews),
    omittedArrays,
    shown: shownCount,
    isCut: shownCount < positions.length && (previews.length > 0 || shownCount === 0),
  };
}

/** Returns a file's size, or 0 if it is stored inside a pack. */
const sizeOfFile = (folder: string | undefined, file: string): number =>
  statOf(join(folder ?? "", file))?.size ?? 0;
