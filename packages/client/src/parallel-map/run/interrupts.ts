// Ends the maps of this process in good order on Ctrl-C and other signals.
// Must not know what ending one takes.
import { isUnderNohup } from "@acme/runtime";

const exitCodes = { SIGHUP: 129, SIGINT: 130, SIGTERM: 143 } as const;

type SignalName = keyof typeof exitCodes;

/** Ends a map that runs; resolves when nothing of it is left that has to be put in order. */
type Interrupt = (name: SignalName) => Promise<void>;

const running = new Set<Interrupt>();

let first: SignalName | undefined;

let stopListening: (() => void) | undefined;

/**
 * Ctrl-C, SIGTERM and SIGHUP while maps run: the first one lets them end in good order and the process after
 * them, the second one ends it at once. A program that listens for them itself is left alone.
 *
 * @returns how to stop it
 */
export function handleInterrupts(interrupt: Interrupt): () => void {
  stopListening ??= listen();
  running.add(interrupt);
  return () => {
    running.delete(interrupt);
    if (running.size > 0 || first !== undefined) return;
    stopListening?.();
    stopListening = undefined;
  };
}

function listen(): () => void {
  const isFree = (name: SignalName) => process.listenerCount(name) === 0;
  const isOurs = isFree("SIGINT") && isFree("SIGTERM");
  const listeners = new Map<SignalName, (name: SignalName) => void>();
  if (isOurs) listeners.set("SIGINT", interrupted).set("SIGTERM", interrupted);
  if (isUnderNohup()) listeners.set("SIGHUP", () => {});
  else if (isOurs && isFree("SIGHUP")) listeners.set("SIGHUP", interrupted);
  for (const [name, listener] of listeners) process.on(name, listener);
  return () => {
    for (const [name, listener] of listeners) process.off(name, listener);
  };
}

function interrupted(name: SignalName): void {
  // A terminal that closes may send it twice.
  if (first !== undefined && name === "SIGHUP") return;
  if (first !== undefined) process.exit(exitCodes[name]);
  first = name;
  const all = [...running].map((interrupt) => interrupt(name));
  void Promise.allSettled(all).then(() => process.exit(exitCodes[name]));
}
