// A command sees only the input fields that its placeholders name, such as some columns of a table. A call whose
// other fields have changed is therefore still the same call. `usedPartOfArguments` returns the function that drops
// those other fields before the inputs of a run are compared.
import { keyOf, readDeclared, type Template } from "@acme/calls";
import type { StoredRun } from "@acme/runs";
import { addTo, isPlainObject } from "@acme/runtime/values";
import { commandSpec } from "../command/command.js";
import { allTemplates } from "../command/program-calls.js";
import type { MapDefinition } from "../options/compute-options.js";
import { storedCommands } from "../stored/stored-code.js";

type UsedPart = (argument: unknown, at: number) => unknown;

/** Returns a function that drops the fields of an argument that none of these templates uses. */
export function usedPartFor(templates: readonly Template[]): UsedPart {
  const placeholders = templates.flat().filter((part) => typeof part !== "string");
  return (argument, position) => {
    const paths = placeholders.flatMap(({ at, fields }) =>
      (at ?? position) === position ? [fields] : [],
    );
    return pick(argument, paths);
  };
}

/** Keeps only the fields at `paths`. They may be nested, since a named table's row is a field: `{sheet.sample}`. */
function pick(value: unknown, paths: readonly (readonly string[])[]): unknown {
  if (!isPlainObject(value) || paths.some((path) => path.length === 0)) return value;
  const pathsByKey = new Map<string, string[][]>();
  for (const [first = "", ...rest] of paths) {
    const key = keyOf(value, first);
    if (key !== undefined) addTo(pathsByKey, key, rest);
  }
  return Object.fromEntries(Array.from(pathsByKey, ([key, rest]) => [key, pick(value[key], rest)]));
}

/**
 * The run's earlier commands count too: going back to one restores its results, which are only right for the
 * fields that it was given.
 *
 * @returns undefined unless the run has only ever had commands
 */
export async function usedPartOfArguments(
  { fn, options }: Pick<MapDefinition, "fn" | "options">,
  storedRun: StoredRun,
): Promise<UsedPart | undefined> {
  const spec = commandSpec(fn);
  if (spec === undefined) return undefined;
  const commands = [spec, ...(await storedCommands(storedRun))];
  if (!commands.every((one) => one !== undefined)) return undefined;
  const declared = [readDeclared(options), ...commands.map(({ files }) => files)];
  return usedPartFor([
    ...commands.flatMap(allTemplates),
    ...declared.flatMap((files) => (files ? [...files.needs, ...files.makes] : [])),
  ]);
}
