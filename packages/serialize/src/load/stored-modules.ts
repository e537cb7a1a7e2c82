// A run stores copies of the user's modules, so that editing or deleting a file does not affect the calls that are
// still to run. `useStoredModules` makes this thread load those copies instead of the files. The modules keep their
// original `import.meta.url` and `__filename`.
import { hash } from "node:crypto";
import fs from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { orElse } from "@acme/runtime/values";
import { filePath } from "../modules/specifiers.js";
import { storedText, storedTexts } from "../modules/stored-texts.js";
import { areVersions, expectVersion } from "../modules/versions.js";
import { hooksThreadPort, loader } from "./hooks-thread.js";
import { deletedModuleUrl, loadStored, resolveStored } from "./stored-hooks.js";

/** Stored module sources, each in a file named by its SHA-256. */
export interface StoredModules {
  readonly folder: string;
  readonly modules: readonly (readonly [path: string, sha256: string])[];
}

/** Validates a list of stored modules received from another process. */
export const areStoredModules = (sent: unknown): sent is [string, StoredModules["modules"]] =>
  Array.isArray(sent) && typeof sent[0] === "string" && areVersions(sent[1]);

/** Sends a source to the module hooks. Undefined until they are installed. */
let sendToHooks: ((path: string, bytes: Uint8Array) => void) | undefined;

/**
 * Makes this thread load the given modules from their stored copies. If a copy is missing or damaged, the
 * module's own file is used, provided that it matches the sender's.
 *
 * @throws FunctionShipError with code MODULE_OUTDATED if another version of a module is already loaded
 * @example
 * ```ts
 * useStoredModules({ folder: "/study/out/.acme/.sources", modules: [["/study/fit.mjs", sha256]] });
 * const fit = await loadFunction(frames);
 * ```
 */
export function useStoredModules({ folder, modules }: StoredModules): void {
  for (const [path, sha256] of modules) {
    const bytes = orElse(() => fs.readFileSync(join(folder, sha256)), undefined);
    if (bytes === undefined || hash("sha256", bytes) !== sha256) continue;
    expectVersion(path, sha256);
    sendToHooks ??= installHooks();
    // Node identifies a symlinked module by its real path.
    for (const modulePath of new Set([path, orElse(() => fs.realpathSync(path), path)])) {
      if (!storedTexts.has(modulePath)) sendToHooks(modulePath, bytes);
      storedTexts.set(modulePath, bytes);
    }
  }
}

function installHooks(): NonNullable<typeof sendToHooks> {
  patchRequire();
  if (loader.registerHooks !== undefined) {
    loader.registerHooks({ resolve: resolveStored, load: loadStored });
    return () => {};
  }
  const port = hooksThreadPort();
  return (path, bytes) => port.postMessage([path, new Uint8Array(bytes)]);
}

/** Patches `require`, which bypasses the older hooks. Its handlers, including tsx's, read files directly. */
function patchRequire(): void {
  const { _resolveFilename: resolve } = loader;
  loader._resolveFilename = function (request, parent, ...rest) {
    const url = deletedModuleUrl(request, pathToFileURL(parent?.filename ?? "").href);
    return filePath(url ?? "") ?? resolve.call(this, request, parent, ...rest);
  };
  const { load } = loader.prototype;
  loader.prototype.load = function (filename) {
    const text = storedText(filename);
    if (text === undefined) return load.call(this, filename);
    const { readFileSync: original } = fs;
    // Intercept only the handler's single read, so that the module's own code sees the real files. The
    // function's name tells the observer of files that it only passes other reads on.
    fs.readFileSync = function readFileSync(...args: Parameters<typeof original>) {
      if (args[0] !== filename) return original(...args);
      fs.readFileSync = original;
      return text;
    } as typeof original;
    try {
      load.call(this, filename);
    } finally {
      fs.readFileSync = original;
    }
  };
}
