// Finds the processes of a call that handle SIGUSR1, which would kill any other.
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
 * Returns the topmost such processes, since forked helpers inherit a handler that is not meant for them. Empty
 * without /proc.
 */
export function handlersBelow(pid: number): number[] {
  const executable = orElse(() => readlinkSync(`/proc/${pid}/exe`), "");
  const handles = catches(pid, "SIGUSR1") && !runtimesWithOwnUse.test(executable);
  // A shell with a trap on EXIT catches every fatal signal, so a handler among its children is more telling.
  if (handles && !catches(pid, "SIGVTALRM")) return [pid];
  const below = childrenOf(pid).flatMap(handlersBelow);
  return handles && below.length === 0 ? [pid] : below;
}
