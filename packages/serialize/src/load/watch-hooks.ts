// Module hooks that report which files are resolved and loaded. Like those for stored modules, they run
// either synchronously or in a separate thread.
import type { Stats } from "node:fs";
import { statNow } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { isPromise } from "../maybe-promise.js";
import { filePath } from "../modules/specifiers.js";
import type { Hook } from "./stored-hooks.js";

export type ModuleEvent =
  /** The module `parent` has asked for the file. It may have been loaded earlier, or never be loaded. */
  | { readonly type: "resolved"; readonly path: string; readonly parent: string | undefined }
  /** A module has asked for a file that does not exist. */
  | { readonly type: "missing"; readonly path: string }
  /** The file is about to be read. It has no version if it is missing or belongs to an installed package. */
  | {
      readonly type: "loading";
      readonly path: string;
      readonly version: Pick<Stats, "size" | "mtimeMs" | "ino" | "ctimeMs" | "dev"> | undefined;
    }
  /** A function that was sent here imports this specifier. */
  | { readonly type: "named"; readonly specifier: string };

export type ModuleListener = (event: ModuleEvent) => void;

/** Takes the version now, because the file may be edited before the event is handled. */
export function loadingEvent(path: string): ModuleEvent {
  const isInstalled = path.includes("/node_modules/");
  const stats = isInstalled ? undefined : orElse(() => statNow(path), undefined);
  if (stats === undefined) return { type: "loading", path, version: undefined };
  const { size, mtimeMs, ino, ctimeMs, dev } = stats;
  return { type: "loading", path, version: { size, mtimeMs, ino, ctimeMs, dev } };
}

const pathOf = (url = "") => orElse(() => filePath(url), undefined);

export function watchHooks(report: ModuleListener): { resolve: Hook; load: Hook } {
  return {
    resolve(specifier, context, next) {
      const parent = pathOf(context.parentURL);
      const onResolved = (resolved: unknown) => {
        const path = pathOf((resolved as { url: string }).url);
        if (path !== undefined) report({ type: "resolved", path, parent });
        return resolved;
      };
      const onMissing = (error: unknown): never => {
        const isPath = /^(?:\.|\/|file:)/.test(specifier);
        const path = orElse(() => pathOf(new URL(specifier, context.parentURL).href), undefined);
        if (isPath && path !== undefined) report({ type: "missing", path });
        throw error;
      };
      try {
        const resolved = next(specifier, context);
        return isPromise(resolved) ? resolved.then(onResolved, onMissing) : onResolved(resolved);
      } catch (error) {
        return onMissing(error);
      }
    },
    load(url, context, next) {
      const path = pathOf(url);
      if (path !== undefined) report(loadingEvent(path));
      return next(url, context);
    },
  };
}
