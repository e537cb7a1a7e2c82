// Opens Node's inspector for `acme debug --inspect`, and makes it pause where a function begins.
// Does not know what the function is.
import { open, Session, url, waitForDebugger } from "node:inspector";
import type { AnyFunction } from "../../graph/task-batch.js";

/** Where the inspector finds the function, since it can only be given an expression. */
const handOver = Symbol.for("acme.debugged");

/** Blocks until a debugger has attached. Node prints the address, and at exit waits for the debugger to leave. */
export function pauseInInspector(fn: AnyFunction): void {
  // Debuggers look at the usual port by themselves, but somebody else may have it.
  for (const port of [process.debugPort, 0]) if (url() === undefined) open(port, "127.0.0.1");
  waitForDebugger();
  const session = new Session();
  session.connect();
  session.post("Debugger.enable");
  Reflect.set(globalThis, handOver, fn);
  const expression = `globalThis[Symbol.for(${JSON.stringify(handOver.description)})]`;
  session.post("Runtime.evaluate", { expression }, (_error, answer) => {
    // A bound function has no first line. It is refused, and runs to the user's own breakpoints.
    const { objectId } = answer.result;
    session.post("Debugger.setBreakpointOnFunctionCall", { objectId }, () => {});
  });
  Reflect.deleteProperty(globalThis, handOver);
}
