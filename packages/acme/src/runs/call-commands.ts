// Implements `acme log` and `acme debug`, and reports the outcome of the call.
import { resolve } from "node:path";
import { type CallOutcome, debugCall, readCallLog, scriptCalls } from "@acme/map";
import { indicesName } from "@acme/runtime/text";
import { MapUsageError } from "../errors.js";
import { resolveRunFolder } from "../sbatch/run-folders.js";
import type { DebugFlags, LogFlags } from "./call-options.js";

const printMessage = (text: string): void => void process.stderr.write(`acme: ${text}\n`);

/**
 * Finds the call that a command means, and its name in messages.
 *
 * @param folderOrScript - a run folder or a batch script
 * @throws NoRunError, MapUsageError
 */
async function findCall(
  folderOrScript: string,
  callNumber: number | undefined,
  { index, name }: LogFlags,
) {
  const folder = await resolveRunFolder(folderOrScript);
  const calls = await scriptCalls(folder, { name });
  if (calls === undefined) {
    if (callNumber !== undefined) return { folder, id: callNumber, call: `call ${callNumber}` };
    throw new MapUsageError(
      `--index is for runs of acme sbatch: give the number of a call of ${folderOrScript}`,
    );
  }
  const scriptCall = calls.find((one) =>
    callNumber === undefined ? one.index === index : one.id === callNumber,
  );
  if (scriptCall === undefined) {
    const indicesText = indicesName(calls.map((one) => one.index));
    const missingCall = callNumber === undefined ? `index ${index}` : `call ${callNumber}`;
    throw new MapUsageError(
      `the run of ${folderOrScript} has no ${missingCall}: choose with --index from its ${indicesText}`,
    );
  }
  // The user may have taken the number for an index.
  if (callNumber !== undefined && callNumber !== scriptCall.index)
    printMessage(`call ${callNumber} is index ${scriptCall.index}; --index selects by index`);
  return { folder, id: scriptCall.id, call: `index ${scriptCall.index}` };
}

/** Prints a call's log and error to stdout. @throws NoRunError, ArgumentError */
export async function logCommand(
  folderOrScript: string,
  callNumber: number | undefined,
  flags: LogFlags,
): Promise<void> {
  const { folder, id, call } = await findCall(folderOrScript, callNumber, flags);
  let lastOutput = "";
  const onOutput = (text: string) => {
    lastOutput = text;
    process.stdout.write(text);
  };
  const onWaiting = () => printMessage(`${call} has an empty log so far; waiting`);
  const outcome = await readCallLog(folder, id, { ...flags, onOutput, onWaiting });
  if (lastOutput !== "" && !lastOutput.endsWith("\n")) process.stdout.write("\n");
  printMessage(`${call} ${outcomeText(outcome, lastOutput !== "")}`);
  if (outcome.error !== undefined) process.stdout.write(`${outcome.error}\n`);
}

function outcomeText({ state, host, attempt = 1 }: CallOutcome, hasPrinted: boolean): string {
  const location = `${host ? ` on ${host}` : ""}${attempt > 1 ? `, in attempt ${attempt}` : ""}`;
  if (state === "failed") return `failed${location}:`;
  const text = {
    done: `succeeded${location}`,
    pending: "has not ended yet (--follow waits for it)",
    missing: "did not end before its run stopped",
  }[state];
  return hasPrinted ? text : `${text}; its log is empty`;
}

/**
 * Runs one call again in this terminal, and returns the exit code.
 *
 * @param handOverTerminal - called before a child process takes over the terminal; returns a signal that
 *   stops the child
 * @throws NoRunError, OtherUsersRunError, ArgumentError, FunctionShipError
 */
export async function debugCommand(
  folderOrScript: string,
  callNumber: number | undefined,
  flags: DebugFlags,
  handOverTerminal: () => AbortSignal,
): Promise<number> {
  const { folder, id, call } = await findCall(folderOrScript, callNumber, flags);
  // Resolve a relative path now, because the call executes in the run's working directory.
  const python = flags.python?.includes("/") ? resolve(flags.python) : flags.python;
  const options = { ...flags, python, tell: printMessage, handOverTerminal };
  const { state, text } = await debugCall(folder, id, options);
  printMessage(state === "returned" ? `${call} returned ${text}` : `${call} failed: ${text}`);
  return state === "returned" ? 0 : 1;
}
