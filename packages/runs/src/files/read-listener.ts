// Connects the readers of runs with whatever observes the call in which they are used.

export interface ReadListener {
  /** False outside calls, where the states need not be computed. */
  isOn(): boolean;
  /** Receives the name and state of a dependency of the kind `result`. */
  note(name: string, state: string): void;
}

// A registered symbol, because a call's copy of this package need not be the worker's.
const listenerKey = Symbol.for("acme.readListener");
const holder = globalThis as { [listenerKey]?: ReadListener };

export function listenToReads(listener: ReadListener): void {
  holder[listenerKey] = listener;
}

export const activeReadListener = (): ReadListener | undefined =>
  holder[listenerKey]?.isOn() ? holder[listenerKey] : undefined;
