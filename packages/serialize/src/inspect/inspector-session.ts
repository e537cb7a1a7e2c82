// This thread's connection to V8's inspector, which shows what JavaScript itself cannot, such as the variables of a
// closure. `sendCommand` connects on first use. Commands of the `Debugger` domain need `enableDebugger` first,
// which lasts only briefly because it slows the program down.
import type inspector from "node:inspector";
import { builtinModule } from "../modules/native-import.js";
import { FunctionShipError } from "../ship-error.js";

/** A script reported by V8. */
export interface ParsedScript {
  readonly scriptId: string;
  readonly url: string;
  readonly isModule?: boolean;
  readonly sourceMapURL?: string;
}

/** The inspector's handle for a value. */
export interface RemoteObject {
  readonly objectId?: string;
  readonly value?: unknown;
  readonly description?: string;
  readonly unserializableValue?: string;
}

/** The scripts reported while the debugger was last enabled, by id. */
export const reportedScripts = new Map<string, ParsedScript>();
export let session: inspector.Session | undefined;
let isDebugging = false;
let disableTimer: NodeJS.Timeout | undefined;

/**
 * Sends an inspector command and returns the result. A same-thread session responds synchronously.
 *
 * @throws V8's error, or FunctionShipError if there is no inspector
 */
export function sendCommand<T>(method: string, parameters: object): T {
  session ??= connect();
  let failure: Error | null = null;
  let response: object | undefined;
  const sender = session as unknown as {
    post(m: string, p: object, done: (error: Error | null, result?: object) => void): void;
  };
  sender.post(method, parameters, (error, result) => {
    failure = error;
    response = result;
  });
  if (failure !== null) throw failure;
  return response as T;
}

/**
 * Enables the debugger, which takes tens of milliseconds. It is disabled again after the current
 * synchronous code, because it makes every await several times slower.
 *
 * @param debuggerIdleMs - how much longer to keep it enabled, for callers that may need it again soon
 */
export function enableDebugger(debuggerIdleMs = 0): void {
  const wasDebugging = isDebugging;
  if (!wasDebugging) {
    // Enabling the debugger reports all live scripts again.
    reportedScripts.clear();
    sendCommand("Debugger.enable", {});
  }
  isDebugging = true;
  if (debuggerIdleMs > 0) {
    clearTimeout(disableTimer);
    disableTimer = setTimeout(stopDebugging, debuggerIdleMs).unref();
  } else if (!wasDebugging) {
    queueMicrotask(() => {
      if (disableTimer === undefined) stopDebugging();
    });
  }
}

export function listScripts(): ParsedScript[] {
  enableDebugger();
  return [...reportedScripts.values()];
}

/** Listens for the next event of this name. The session must be open. */
export function onceEvent<T>(name: string, listener: (parameters: T) => void): void {
  session?.once(name, ({ params }: { params: T }) => listener(params));
}

function stopDebugging(): void {
  disableTimer = undefined;
  isDebugging = false;
  sendCommand("Debugger.disable", {});
}

function connect(): inspector.Session {
  let newSession: inspector.Session;
  try {
    // Loaded lazily, so that runtimes without the inspector can still decode functions and values.
    const { Session } = builtinModule("node:inspector") as typeof inspector;
    newSession = new Session();
    newSession.connect();
    // Bun has the module, but evaluates nothing, and answers only later.
    let isAnswered = false;
    newSession.post("Runtime.evaluate", { expression: "0" }, (error) => {
      isAnswered = error === null;
    });
    if (!isAnswered) throw new Error("the inspector cannot evaluate expressions synchronously");
  } catch (cause) {
    throw new FunctionShipError("NO_INSPECTOR", {
      what: "functions cannot be examined here: this runtime has no working node:inspector",
      hint:
        "name the function instead: importFunction(new URL('./tasks.js', import.meta.url), " +
        "'name'); in Bun and under --permission that is the only way",
      cause,
    });
  }
  const emitter = newSession as unknown as {
    on(event: string, listener: (message: { params: ParsedScript }) => void): void;
  };
  emitter.on("Debugger.scriptParsed", ({ params }) => reportedScripts.set(params.scriptId, params));
  return newSession;
}
