// Opens Node's inspector for `acme debug --inspect`, and sets a breakpoint at the start of a function.
import { open, Session, url, waitForDebugger } from "node:inspector";
import type { AnyFunction } from "@acme/futures";

/** The global key through which the function is passed to the inspector, which accepts only expressions. */
const debuggedKey = Symbol.for("acme.debugged");

/** Blocks until a debugger has attached. Node prints the address, and at exit waits for the debugger to leave. */
export function pauseInInspector(fn: AnyFunction): void {
  // Prefer the default port, which debuggers discover automatically. If it is taken, use any free port.
  for (const port of [process.debugPort, 0]) if (url() === undefined) open(port, "127.0.0.1");
  waitForDebugger();
  const session = new Session();
  session.connect();
  session.post("Debugger.enable");
  Reflect.set(globalThis, debuggedKey, fn);
  const expression = `globalThis[Symbol.for(${JSON.stringify(debuggedKey.description)})]`;
  session.post("Runtime.evaluate", { expression }, (_error, answer) => {
    // This fails for a bound function, which has no source. It then runs until the user's own breakpoints.
    const { objectId } = answer.result;
    session.post("Debugger.setBreakpointOnFunctionCall", { objectId }, () => {});
  });
  Reflect.deleteProperty(globalThis, debuggedKey);
}
