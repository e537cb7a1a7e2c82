// Implements `acme log` and `acme debug`, and reports the outcome of the call.
import { resolve } from "node:path";
import { type CallOutcome, debugCall, readCallLog } from "@acme/client";
import type { DebugFlags, LogFlags } from "./call-options.js";

const tell = (text: string): void => void process.stderr.write(`acme: ${text}\n`);

/** Prints a call's log and error to stdout. @throws NoRunError, ArgumentError */
export async function logCommand(folder: string, call: number, flags: LogFlags): Promise<void> {
  let last = "";
  const onOutput = (text: string) => {
    last = text;
    process.stdout.write(text);
  };
  const onWaiting = () => tell(`call ${call} has an empty log so far; waiting`);
  const outcome = await readCallLog(folder, call, { ...flags, onOutput, onWaiting });
  if (last !== "" && !last.endsWith("\n")) process.stdout.write("\n");
  tell(`call ${call} ${outcomeText(outcome, last !== "")}`);
  if (outcome.error !== undefined) process.stdout.write(`${outcome.error}\n`);
}

function outcomeText({ state, host, attempt = 1 }: CallOutcome, hasPrinted: boolean): string {
  const where = `${host ? ` on ${host}` : ""}${attempt > 1 ? `, in attempt ${attempt}` : ""}`;
  if (state === "failed") return `failed${where}:`;
  const text = {
    done: `succeeded${where}`,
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
  folder: string,
  call: number,
  flags: DebugFlags,
  handOverTerminal: () => AbortSignal,
): Promise<number> {
  // Resolve a relative path now, because the call executes in the run's working directory.
  const python = flags.python?.includes("/") ? resolve(flags.python) : flags.python;
  const options = { ...flags, python, tell, handOverTerminal };
  const { state, text } = await debugCall(folder, call, options);
  tell(state === "returned" ? `call ${call} returned ${text}` : `call ${call} failed: ${text}`);
  return state === "returned" ? 0 : 1;
}
