// Tells whether the calls of a map can use a column of a table, as far as that is visible before any
// call is made. In doubt a column counts as used. Reads no files.
import { commandSpec } from "../command/command.js";
import { templatesOf } from "../command/program-calls.js";
import { keyOf } from "../command/template.js";

/**
 * @internal For `acme map`.
 * @param input - the position of the row among the arguments, or its name among the named inputs
 */
export function usesColumn(fn: object, input: number | string, column: string): boolean {
  const spec = commandSpec(fn);
  if (spec === undefined) return input !== 0 || (firstPatternOf(fn)?.includes(column) ?? true);
  const { needs = [], makes = [] } = spec.files ?? {};
  const isColumn = (field?: string) => !field || keyOf({ [column]: "" }, field) !== undefined;
  return [...templatesOf(spec), ...needs, ...makes].flat().some((part) => {
    if (typeof part === "string") return false;
    const [first, second] = part.fields;
    if (typeof input === "number") return (part.at ?? input) === input && isColumn(first);
    return first === undefined || (first === input && isColumn(second));
  });
}

/** The names in `({ id, age }) => …`; undefined if the function may reach other fields of the row. */
function firstPatternOf(fn: object): string | undefined {
  const source = Function.prototype.toString.call(fn);
  const start = /^(?:async\s*)?(?:function[\s\w$]*)?\(\s*\{([^{}[\]\\/]*)\}\s*[,)]/;
  const [, pattern] = start.exec(source) ?? [];
  return pattern?.includes("...") || /\barguments\b/.test(source) ? undefined : pattern;
}
