// A call that reads another run's results depends on them, so such reads must be recorded. The code that observes
// calls registers a listener with `listenToReads`, and the readers of runs report to `activeReadListener`.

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
