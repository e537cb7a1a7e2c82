// Node's module hooks for a process that joined-main.ts has started. An import of one of its modules gets that
// module's exports, instead of a second copy from the file.
import type { InitializeHook, LoadHook } from "node:module";

/** The exports of each module, separated by commas, by its URL. */
type ExportNames = ReadonlyMap<string, string>;

let exportNames: ExportNames;

export const initialize: InitializeHook<ExportNames> = (data) => {
  exportNames = data;
};

export const load: LoadHook = (url, context, next) => {
  const names = exportNames.get(url);
  if (names === undefined) return next(url, context);
  const module = `globalThis[Symbol.for("acme.joinedModules")].find(${JSON.stringify(url)})`;
  return { format: "module", source: `export const { ${names} } = ${module};`, shortCircuit: true };
};
