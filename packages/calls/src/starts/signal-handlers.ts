// A call with `checkpoints` is sent SIGUSR1 shortly before its job ends, so that it can save its state. That signal
// kills a process without a handler. So `handlersBelow` searches a call's process tree for those that have one.
import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { constants } from "node:os";
import { orElse } from "@acme/runtime/values";

/** These catch the signal whatever the user's code does: Node opens its debugger to all users, and R quits. */
const runtimesWithOwnUse = /\/(?:node|nodejs|R)(?: \(deleted\))?$/;

const readProc = (path: string): string => orElse(() => readFileSync(`/proc/${path}`, "utf8"), "");

function catches(pid: number, signal: keyof typeof constants.signals): boolean {
  const mask = /^SigCgt:\s*(\w+)/m.exec(readProc(`${pid}/status`))?.[1] ?? "0";
  return (BigInt(`0x${mask}`) >> BigInt(constants.signals[signal] - 1)) % 2n === 1n;
}

const childrenOf = (pid: number): number[] =>
  orElse(() => readdirSync(`/proc/${pid}/task`), []).flatMap((thread) =>
    readProc(`${pid}/task/${thread}/children`).split(" ").filter(Boolean).map(Number),
  );

/**
 * Returns the topmost processes that handle SIGUSR1, from `pid` down. Their forked helpers inherit a handler that
 * is not meant for them. Empty without /proc.
 */
export function handlersBelow(pid: number): number[] {
  const executable = orElse(() => readlinkSync(`/proc/${pid}/exe`), "");
  const handles = catches(pid, "SIGUSR1") && !runtimesWithOwnUse.test(executable);
  // A shell with a trap on EXIT catches every fatal signal, so a handler among its children is more telling.
  if (handles && !catches(pid, "SIGVTALRM")) return [pid];
  const below = childrenOf(pid).flatMap(handlersBelow);
  return handles && below.length === 0 ? [pid] : below;
}
