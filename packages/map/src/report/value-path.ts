// A serialization error gives the path to the offending value within the map's internal task. This file
// rewrites that path in terms of the user's parameter names.

import type { AnyFunction } from "@acme/futures";
import { renamePath } from "@acme/serialize";
import type { Inputs } from "../inputs/inputs.js";
import { argumentName } from "../inputs/parameters.js";
import type { MapDefinition } from "../options/compute-options.js";

/** Rewrites the value path in an error, and returns the error. */
export function rewriteValuePath<T>(
  error: T,
  { fn, inputs }: Pick<MapDefinition, "fn" | "inputs">,
): T {
  if (error instanceof Error) renamePath(error, (path) => describePath(path, fn, inputs));
  return error;
}

function describePath(path: readonly string[], fn: AnyFunction, inputs: Inputs): readonly string[] {
  const [root = "", second] = path;
  // The user's function is bound into the task as the `fn` field of its first argument.
  if (root === "bound argument 0" && second === ".fn") return path.slice(2);
  const sharedArgumentName = (at: string) => {
    const position = inputs.layout.arguments.findIndex((source) => {
      return source.from !== "own" && source.at === Number(at);
    });
    return argumentName(fn, position);
  };
  const columnName = (at: number) => inputs.columns[at]?.name ?? `argument ${at + 1}`;
  const rewrittenRoot = root
    .replace(/^argument ([1-9]\d*)$/, (_, at: string) => sharedArgumentName(String(Number(at) - 1)))
    .replace(/^\.shared\[(\d+)\]/, (_, at: string) => sharedArgumentName(at))
    .replace(/^\.columns\[(\d+)\]/, (_, at: string) => columnName(Number(at)))
    .replace(
      /^\[0\]\.rows\[\d+\]\[(\d+)\]/,
      (_, at: string) => `an entry of ${columnName(Number(at) - 1)}`,
    )
    .replace(/^\.values\[\d+\]/, "what it returned");
  return rewrittenRoot === root ? path : [rewrittenRoot, ...path.slice(1)];
}
