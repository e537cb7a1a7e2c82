// Determines, without running any call, whether a map uses a table column. If in doubt, the column counts as used.
// `usesColumn` asks whether the code may read the column at all, and `columnUses` also how, and for Python.

import { keyOf } from "@acme/calls";
import { getPythonInfo } from "@acme/futures";
import { parametersOf } from "@acme/serialize";
import { commandSpec } from "../command/command.js";
import { allTemplates } from "../command/program-calls.js";
import { pythonParameters } from "../python/shell-inputs.js";

/**
 * @internal Whether the function or command may read a column. Used by `acme map`.
 *
 * @param input - the position of the row among the arguments, or its name among the named inputs
 */
export function usesColumn(fn: object, input: number | string, column: string): boolean {
  const spec = commandSpec(fn);
  if (spec === undefined) {
    const isUnknown = typeof input === "string" || getPythonInfo(fn) !== undefined;
    return isUnknown || (fieldsText(fn, input)?.includes(column) ?? true);
  }
  const { needs = [], makes = [] } = spec.files ?? {};
  const isColumn = (field?: string) => !field || keyOf({ [column]: "" }, field) !== undefined;
  return [...allTemplates(spec), ...needs, ...makes].flat().some((part) => {
    if (typeof part === "string") return false;
    const [first, second] = part.fields;
    if (typeof input === "number") return (part.at ?? input) === input && isColumn(first);
    return first === undefined || (first === input && isColumn(second));
  });
}

/** `at`: the position of an argument; `field`: the named input whose rows have the column. */
interface ColumnPlace {
  readonly at: number;
  readonly field: string | undefined;
}

/** @internal How a program or function uses the columns of its inputs. */
export interface ColumnUses {
  /** Whether a placeholder or parameter names the column. A parameter that takes the whole row does not. */
  names(column: string, place: ColumnPlace): boolean;
  /** Whether the function is seen to read the column from a whole row. */
  readsFromRow(column: string, place: ColumnPlace): boolean;
  /** False only if a Python function is certain to ignore a column. {@link usesColumn} answers for other code. */
  mayUse(column: string, inputNames: ReadonlySet<string>): boolean;
}

/** @internal Starts Python for a Python function, with the interpreter `python`. */
export async function columnUses(fn: object, python: string | true): Promise<ColumnUses> {
  const info = getPythonInfo(fn);
  if (info !== undefined) {
    const { names, keys } = await pythonParameters(info, python);
    const parameters = Object.entries(keys ?? {});
    const readsFromRow = (column: string) => parameters.some(([, read]) => read?.includes(column));
    const isNamed = (column: string) => names?.includes(column) ?? true;
    const mayUse = (column: string, inputNames: ReadonlySet<string>) =>
      keys === undefined ||
      isNamed(column) ||
      readsFromRow(column) ||
      // A sole parameter gets the row, even if a column has its name.
      parameters.some(
        ([name, read]) => !read && (!inputNames.has(name) || parameters.length === 1),
      );
    return { names: isNamed, readsFromRow, mayUse };
  }
  const isProgram = commandSpec(fn) !== undefined;
  return {
    names: (column, { at, field }) =>
      isProgram ? usesColumn(fn, field ?? at, column) : destructures(fn, at, column),
    readsFromRow: (column, { at }) => !isProgram && readsField(fn, at, column),
    mayUse: () => true,
  };
}

const wordsOf = (text: string): readonly string[] =>
  text.match(/"[^"]*"|'[^']*'|[\p{L}\p{N}_$]+/gu) ?? [];

const hasWord = (text: string, column: string): boolean =>
  [column, `"${column}"`, `'${column}'`].some((one) => wordsOf(text).includes(one));

function destructures(fn: object, at: number, column: string): boolean {
  const parameters = parametersOf(fn);
  if (parameters === undefined) return true;
  const pattern = parameters[at]?.name ?? "";
  return pattern.startsWith("{") && hasWord(pattern, column);
}

const sourceOf = (fn: object): string => Function.prototype.toString.call(fn);

const member = String.raw`\??\.[\p{L}\p{N}_$]+|(?:\?\.)?\[(?:"[^"\\]*"|'[^'\\]*')\]`;

/** Whether the source has `row.column` or `{ column } = row`, for a variable of the parameter at this position. */
function readsField(fn: object, at: number, column: string): boolean {
  const variables = wordsOf(parametersOf(fn)?.[at]?.name ?? "");
  const source = sourceOf(fn);
  const chains = source.matchAll(new RegExp(String.raw`([\p{L}\p{N}_$]+)((?:${member})+)`, "gu"));
  const patterns = source.matchAll(/(\{[^{}]*\})\s*=\s*([\w$]+)/g);
  return [...chains, ...[...patterns].map(([all, fields, name]) => [all, name, fields])].some(
    ([, name = "", fields = ""]) => variables.includes(name) && hasWord(fields, column),
  );
}

/**
 * Returns a text with all fields that a function reads of an argument, as in `({ id, age }) => …` or
 * `(row) => row.id`. Returns undefined if it may read others.
 */
function fieldsText(fn: object, at: number): string | undefined {
  const source = sourceOf(fn);
  const parameters = parametersOf(fn)?.slice(0, at + 1) ?? [];
  const name = parameters[at]?.name;
  if (name === undefined || parameters.some(({ isRest }) => isRest)) return undefined;
  if (/\b(?:arguments|eval)\b/.test(source)) return undefined;
  if (!/^\w+$/.test(name))
    return /^\{[^{}[\]\\/]*\}$/.test(name) && !name.includes("...") ? name : undefined;
  const uses = [...source.matchAll(new RegExp(String.raw`\b${name}\b(${member})?`, "gu"))];
  // One use without a field is the parameter itself.
  const isOnlyByField = uses.filter(([, field]) => field === undefined).length === 1;
  return isOnlyByField ? uses.map(([, field]) => field).join(" ") : undefined;
}
