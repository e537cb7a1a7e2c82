// Shuts down the running maps of this process cleanly on Ctrl-C and other signals.
import { isUnderNohup } from "@acme/runtime";

const exitCodes = { SIGHUP: 129, SIGINT: 130, SIGTERM: 143 } as const;

type SignalName = keyof typeof exitCodes;

/** Stops a running map, and resolves when its cleanup has finished. */
type InterruptHandler = (name: SignalName) => Promise<void>;

const activeHandlers = new Set<InterruptHandler>();

let firstSignal: SignalName | undefined;

let stopListening: (() => void) | undefined;

/**
 * Handles SIGINT, SIGTERM and SIGHUP while a map runs. The first signal stops all maps cleanly and then
 * exits; a second exits at once. Does not interfere if the program has its own handlers.
 *
 * @returns a function that unregisters the map
 */
export function handleInterrupts(interrupt: InterruptHandler): () => void {
  stopListening ??= listen();
  activeHandlers.add(interrupt);
  return () => {
    activeHandlers.delete(interrupt);
    if (activeHandlers.size > 0 || firstSignal !== undefined) return;
    stopListening?.();
    stopListening = undefined;
  };
}

function listen(): () => void {
  const hasNoListener = (name: SignalName) => process.listenerCount(name) === 0;
  const hasNoOtherListener = hasNoListener("SIGINT") && hasNoListener("SIGTERM");
  const listeners = new Map<SignalName, (name: SignalName) => void>();
  if (hasNoOtherListener) listeners.set("SIGINT", onSignal).set("SIGTERM", onSignal);
  if (isUnderNohup()) listeners.set("SIGHUP", () => {});
  else if (hasNoOtherListener && hasNoListener("SIGHUP")) listeners.set("SIGHUP", onSignal);
  for (const [name, listener] of listeners) process.on(name, listener);
  return () => {
    for (const [name, listener] of listeners) process.off(name, listener);
  };
}

function onSignal(name: SignalName): void {
  // A closing terminal may send SIGHUP twice.
  if (firstSignal !== undefined && name === "SIGHUP") return;
  if (firstSignal !== undefined) process.exit(exitCodes[name]);
  firstSignal = name;
  const cleanups = [...activeHandlers].map((interrupt) => interrupt(name));
  void Promise.allSettled(cleanups).then(() => process.exit(exitCodes[name]));
}
