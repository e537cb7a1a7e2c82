// Module hooks that load ES modules from the copies stored with a run (see stored-modules.ts). They support
// both Node's synchronous hooks and the older, promise-based hooks that run in a separate thread.
import { existsSync, readFileSync } from "node:fs";
import { orElse } from "@acme/runtime/values";
import { isPromise } from "../maybe-promise.js";
import { filePath, resolveSpecifier } from "../modules/specifiers.js";
import { storedTexts } from "../modules/stored-texts.js";

interface Context {
  readonly parentURL?: string | undefined;
  readonly source?: Uint8Array;
}

export type Hook = (
  name: string,
  context: Context,
  next: (name: string, context: Context) => unknown,
) => unknown;

/** Returns the URL of a stored module if its file no longer exists, in which case Node could not resolve it. */
export function deletedModuleUrl(specifier: string, parentUrl = ""): string | undefined {
  const url = resolveSpecifier(specifier, parentUrl);
  const path = filePath(url);
  return path !== undefined && storedTexts.has(path) && !existsSync(path) ? url : undefined;
}

export const resolveStored: Hook = (specifier, context, next) => {
  const url = deletedModuleUrl(specifier, context.parentURL);
  if (url === undefined) return next(specifier, context);
  // Without Node's TypeScript support, supply the format that tsx's resolver would have reported.
  const needsFormat = /\.m?tsx?$/.test(url) && !Reflect.get(process.features, "typescript");
  return { url, shortCircuit: true, ...(needsFormat && { format: "module" }) };
};

/**
 * Passes the stored source to the next hook instead of returning it. That way Node detects the format, and
 * tsx compiles it whether tsx was registered before or after this hook.
 */
export const loadStored: Hook = (url, context, next) => {
  const path = filePath(url) ?? "";
  const source = storedTexts.get(path);
  if (source === undefined) return next(url, context);
  const isUnedited = () => orElse(() => readFileSync(path).equals(source), false);
  const loadFromCopy = () => next(url, { ...context, source });
  // Prefer an unedited file, because a CommonJS module whose source comes from a hook gets a limited
  // `require`.
  if (!isUnedited()) return loadFromCopy();
  const loaded = next(url, context);
  const recheck = (module: unknown) => (isUnedited() ? module : loadFromCopy());
  return isPromise(loaded) ? loaded.then(recheck) : recheck(loaded);
};
