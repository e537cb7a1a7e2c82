// Records which files a call's JavaScript code uses. `hookFs` wraps the functions of `fs` in all their forms
// (synchronous, callback, promise and stream), without changing their results or errors. node-fs-operations.ts says
// what to record for each.

import type { EventEmitter } from "node:events";
import fs from "node:fs";
import { fileURLToPath } from "node:url";
import { fsOperations, type Operation } from "./node-fs-operations.js";
import { type AnyFunction, type HookContext, intercept } from "./node-intercept.js";

/** Runs an operation, and calls `onEnd` when its outcome is known. */
type Form = (
  args: unknown[],
  proceed: () => unknown,
  onEnd: (hasSucceeded: boolean, result?: unknown) => void,
) => unknown;

const synchronous: Form = (_args, proceed, onEnd) => {
  const result = proceed();
  onEnd(true, result);
  return result;
};

const withCallback: Form = (args, proceed, onEnd) => {
  const at = args.findLastIndex((one) => typeof one === "function");
  const callback = args[at] as AnyFunction;
  if (at < 0) return proceed();
  args[at] = function (this: unknown, ...results: unknown[]) {
    onEnd(!results[0], results[1]);
    return callback.apply(this, results);
  };
  return proceed();
};

// Return the derived promise, so that a rejection which the program ignores is still reported.
const withPromise: Form = (_args, proceed, onEnd) =>
  (proceed() as Promise<unknown>).then(
    (result) => {
      onEnd(true, result);
      return result;
    },
    (error: unknown) => {
      onEnd(false);
      throw error;
    },
  );

const withStream: Form = (_args, proceed, onEnd) => {
  const stream = proceed() as EventEmitter | undefined;
  if (stream === undefined) onEnd(true);
  return stream?.once("open", () => onEnd(true)).once("close", () => onEnd(false));
};

/** These call functions of the program, whose own operations count. */
const callsProgram = /^(?:cp|glob)(?:Sync)?$/;

/** @param onLoaderRead - receives the modules that Node's loader reads */
export function hookFs(context: HookContext, onLoaderRead?: (path: string) => void): void {
  const { recording, findCaller } = context;

  function hook(holder: object, name: string, form: Form, operation: Operation): void {
    const onRead = /^(?:readFile|open)/.test(name) ? onLoaderRead : undefined;
    const isLeaf = !callsProgram.test(name);
    intercept(holder, name, (args, original, trap) => {
      const [path] = args;
      // The loader of ES modules passes URLs.
      if (onRead && path instanceof URL && findCaller(trap) === "loader")
        recording.quietly(() => onRead(fileURLToPath(path)));
      if (!recording.isOn || typeof path === "number") return original();
      // Skip the search for a caller in the operations that this one consists of.
      const proceed = isLeaf ? () => recording.unrecorded(original) : original;
      if (!recording.counts(findCaller(trap))) return proceed();
      const outcome = recording.quietly(() => operation(args));
      const endMarks = recording.beginMarks(Array.isArray(outcome) ? outcome : []);
      if (outcome === undefined && endMarks === undefined) return proceed();
      const endChanges = Array.isArray(outcome) ? recording.beginChanges(outcome) : undefined;
      const onEnd = (hasSucceeded: boolean, result?: unknown) => {
        endChanges?.(hasSucceeded);
        if (!hasSucceeded) return;
        if (typeof outcome === "function") recording.quietly(() => outcome(result));
        endMarks?.();
      };
      try {
        return form(args, proceed, onEnd);
      } catch (error) {
        onEnd(false);
        throw error;
      }
    });
  }

  const { files, streams, read } = fsOperations(context);
  const resolve = files.realpath as Operation;
  hook(fs.realpath, "native", withCallback, resolve);
  hook(fs.realpathSync, "native", synchronous, resolve);
  for (const [name, operation] of Object.entries(files)) {
    hook(fs, name, withCallback, operation);
    hook(fs, `${name}Sync`, synchronous, operation);
    hook(fs.promises, name, withPromise, operation);
  }
  for (const [name, operation] of Object.entries(streams)) {
    hook(fs, name, withStream, operation);
    hook(fs, `create${name}`, withStream, operation);
  }
  hook(fs, "openAsBlob", withPromise, read);
  hook(fs, "openAsBlobSync", synchronous, read);
  hook(process, "loadEnvFile", synchronous, read);
  hook(process, "chdir", synchronous, resolve);
}
