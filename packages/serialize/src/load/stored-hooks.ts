// Node's hooks for ES modules whose texts are stored. They serve both of its interfaces: the synchronous one,
// and the older one, which runs them in a thread of their own and gives promises.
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

/** The URL of a stored module whose file is gone, so that node would not find it. */
export function vanishedModule(specifier: string, parentUrl = ""): string | undefined {
  const url = resolveSpecifier(specifier, parentUrl);
  const path = filePath(url);
  return path !== undefined && storedTexts.has(path) && !existsSync(path) ? url : undefined;
}

export const resolveStored: Hook = (specifier, context, next) => {
  const url = vanishedModule(specifier, context.parentURL);
  if (url === undefined) return next(specifier, context);
  // Where node does not know TypeScript, tsx would have said what the file is.
  const isUnknown = /\.m?tsx?$/.test(url) && !Reflect.get(process.features, "typescript");
  return { url, shortCircuit: true, ...(isUnknown && { format: "module" }) };
};

/**
 * The text goes down the chain, where node takes it in place of the file, and is not returned from here:
 * so its format is detected, and tsx compiles it whether that was registered before or after this hook.
 */
export const loadStored: Hook = (url, context, next) => {
  const path = filePath(url) ?? "";
  const source = storedTexts.get(path);
  if (source === undefined) return next(url, context);
  const isUnedited = () => orElse(() => readFileSync(path).equals(source), false);
  const stored = () => next(url, { ...context, source });
  // A CommonJS module whose text comes from a hook gets a lesser `require`, so that is the last resort.
  if (!isUnedited()) return stored();
  const loaded = next(url, context);
  const checked = (module: unknown) => (isUnedited() ? module : stored());
  return isPromise(loaded) ? loaded.then(checked) : checked(loaded);
};
