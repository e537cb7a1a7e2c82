// A call's result depends on the modules that it loads, so acme records them. `watchModules` reports each module
// that this thread resolves or loads, by `import` or by `require`.
//
// The `recordSent…` functions note which code has been sent to this thread, and `hasReceivedCode` queries that.
import { syncBuiltinESMExports } from "node:module";
import { resolve as resolvePath } from "node:path";
import { type MessagePort, receiveMessageOnPort } from "node:worker_threads";
import { hasHooksThread, hooksThreadPort, loader } from "./hooks-thread.js";
import { loadingEvent, type ModuleEvent, type ModuleListener, watchHooks } from "./watch-hooks.js";

export interface ModuleWatch {
  /** Delivers the events that the hooks thread has sent so far. */
  receive(): void;
  /**
   * Reports a module that Node's loader reads through `fs`. Defined only before Node 22.15, whose hooks do
   * not see `require` of an ES module, and need a thread that is not started for watching alone.
   */
  readonly onLoaderRead: ((path: string) => void) | undefined;
}

let listener: ModuleListener | undefined;
/** Set if modules are watched, and the hooks for that need a thread. */
let watchInThread: (() => void) | undefined;
let hasSentFunctions = false;
const sentModules = new Set<string>();

/** Records that a function which was sent as text is about to be compiled. */
export function recordSentFunction(text: string): void {
  hasSentFunctions = true;
  // Only hooks see an import of a package that acme has already loaded for itself.
  if (watchInThread !== undefined && /\bimport\s*\(/.test(text)) watchInThread();
}

/** Records that a module is about to be loaded for a function that was sent here. */
export function recordSentModule(specifier: string): void {
  sentModules.add(specifier);
  listener?.({ type: "named", specifier });
}

/** Whether this thread has received a function as text, or one whose module satisfies `isCounted`. */
export const hasReceivedCode = (isCounted: (specifier: string) => boolean): boolean =>
  hasSentFunctions || [...sentModules].some(isCounted);

/** Starts reporting modules, which may be reported more than once. Call it only once in a thread. */
export function watchModules(report: ModuleListener): ModuleWatch {
  listener = report;
  watchRequire(report);
  if (loader.registerHooks !== undefined) {
    loader.registerHooks(watchHooks(report));
    return { receive() {}, onLoaderRead: undefined };
  }
  let port: MessagePort | undefined;
  let isStarted = false;
  watchInThread = () => {
    if (isStarted) return;
    isStarted = true;
    port = hooksThreadPort();
    port.postMessage("watch");
  };
  whenLoadsLeaveThread(watchInThread);
  const receive = () => {
    for (let sent = port && receiveMessageOnPort(port); sent; ) {
      report(sent.message as ModuleEvent);
      sent = port && receiveMessageOnPort(port);
    }
  };
  return { receive, onLoaderRead: (path) => report(loadingEvent(path)) };
}

/**
 * Calls `start` as soon as anyone registers module hooks, because ES modules are then read in the hooks' thread.
 * Command-line options may have registered some already.
 */
function whenLoadsLeaveThread(start: () => void): void {
  const options = [...process.execArgv, process.env.NODE_OPTIONS].join(" ");
  if (
    hasHooksThread() ||
    /(^|\s)(-r|--(import|require|(experimental[-_])?loader))\b/.test(options)
  ) {
    start();
    return;
  }
  const { register } = loader;
  loader.register = (...args) => {
    register(...args);
    start();
  };
  syncBuiltinESMExports();
}

/** `require` bypasses the older hooks, and tsx's handlers bypass the newer ones. */
function watchRequire(report: ModuleListener): void {
  const { _resolveFilename: resolve } = loader;
  loader._resolveFilename = function (request, parent, ...rest) {
    const asker = parent?.filename ?? undefined;
    try {
      const path = resolve.call(this, request, parent, ...rest);
      if (path.startsWith("/")) report({ type: "resolved", path, parent: asker });
      return path;
    } catch (error) {
      if (asker !== undefined && /^[./]/.test(request))
        report({ type: "missing", path: resolvePath(asker, "..", request) });
      throw error;
    }
  };
  const { load } = loader.prototype;
  loader.prototype.load = function (filename, ...rest) {
    // tsx may append a query.
    report(loadingEvent(filename.replace(/\?[^/]*=[^/]*$/, "")));
    return load.call(this, filename, ...rest);
  };
}
