// Determines, without running any call, whether a map uses a table column. If in doubt, the column counts as used.
// `usesColumn` asks whether the code may read the column at all, and `namesColumn` whether it asks for it by name.

import { keyOf } from "@acme/calls";
import { parametersOf } from "@acme/serialize";
import { commandSpec } from "../../command/command.js";
import { allTemplates } from "../../command/program-calls.js";
import { getPythonInfo } from "../../python/python-function.js";
import { pythonParameters } from "../../python/shell-inputs.js";

/**
 * @internal Whether the function or command may read a column. Used by `acme map`.
 *
 * @param input - the position of the row among the arguments, or its name among the named inputs
 */
export function usesColumn(fn: object, input: number | string, column: string): boolean {
  const spec = commandSpec(fn);
  if (spec === undefined)
    return input !== 0 || (firstParameterPattern(fn)?.includes(column) ?? true);
  const { needs = [], makes = [] } = spec.files ?? {};
  const isColumn = (field?: string) => !field || keyOf({ [column]: "" }, field) !== undefined;
  return [...allTemplates(spec), ...needs, ...makes].flat().some((part) => {
    if (typeof part === "string") return false;
    const [first, second] = part.fields;
    if (typeof input === "number") return (part.at ?? input) === input && isColumn(first);
    return first === undefined || (first === input && isColumn(second));
  });
}

/**
 * @internal Whether a program's placeholders or a function's parameters name a column. A parameter that takes the
 * whole row does not.
 *
 * @param place - `at`: the position of the argument; `field`: the named input whose rows have the column
 * @param python - the interpreter of a Python function
 */
export async function namesColumn(
  fn: object,
  column: string,
  { at, field }: { readonly at: number; readonly field: string | undefined },
  python: string | true,
): Promise<boolean> {
  if (commandSpec(fn) !== undefined) return usesColumn(fn, field ?? at, column);
  const info = getPythonInfo(fn);
  if (info !== undefined) return (await pythonParameters(info, python))?.includes(column) ?? true;
  const parameters = parametersOf(fn);
  if (parameters === undefined) return true;
  const pattern = parameters[at]?.name ?? "";
  const words: readonly string[] = pattern.match(/"[^"]*"|'[^']*'|[\p{L}\p{N}_$]+/gu) ?? [];
  const spellings = [column, `"${column}"`, `'${column}'`];
  return pattern.startsWith("{") && spellings.some((one) => words.includes(one));
}

/** Returns the destructured names in `({ id, age }) => …`, or undefined if the function may access other fields. */
function firstParameterPattern(fn: object): string | undefined {
  const source = Function.prototype.toString.call(fn);
  const patternRegex = /^(?:async\s*)?(?:function[\s\w$]*)?\(\s*\{([^{}[\]\\/]*)\}\s*[,)]/;
  const [, pattern] = patternRegex.exec(source) ?? [];
  return pattern?.includes("...") || /\barguments\b/.test(source) ? undefined : pattern;
}
