// An option such as `--mem-per-call '{mem}'` takes each call's value from a column of the inputs. `extractRequests`
// reads such columns, and removes them from the inputs unless the calls use them. `resumedRequests` reads them for
// a resumed run. The map checks later whether a size or count is valid.

import { type CallValues, columnUses, Each, each, type PerCallOptions } from "@acme/map";
import { isPlainObject, withPlainNumbers } from "@acme/runtime/values";
import type { Ambiguity } from "@acme/tables";
import { MapUsageError } from "../errors.js";
import type { ClusterFlags, MapFlags } from "./map-options.js";
import { parseColumnRef, specifiedFlags } from "./option-flags.js";

const perCallFlags = (flags: ClusterFlags) => specifiedFlags(flags, ({ perCall }) => perCall);

type Row = Readonly<Record<string, unknown>>;

/** A column among the arguments of a map. */
interface InputColumn {
  readonly name: string;
  /** The position of the argument that contains the column. */
  readonly at: number;
  /** The name of the input that is the column, or whose rows contain it. Undefined for a positional input. */
  readonly field?: string | undefined;
  /** The table row of each call. Undefined if the column is itself a named input. */
  readonly rows?: readonly Row[] | undefined;
  readonly cells: readonly unknown[];
}

/**
 * Reads the per-call resource options, and removes their columns from the arguments unless the calls use
 * them.
 *
 * @param args - the arguments as `readInputs` returns them
 * @returns the remaining arguments, the command-line inputs that they come from, and the options for the
 *   map
 * @throws MapUsageError
 */
export async function extractRequests(
  fn: object,
  args: readonly unknown[],
  flags: MapFlags,
  onAmbiguity: (ambiguity: Ambiguity) => void,
) {
  const { options, columns } = readRequests(flags, args, "name a column of a table of --input");
  const filePatterns = [flags.needs ?? [], flags.makes ?? []].flat().join(" ");
  const placeholderNames = new Set(
    filePatterns.match(/\{[^{}]*\}/g)?.flatMap((one) => one.split(/[{}.:]/)),
  );
  const uses = columns.length === 0 ? undefined : await columnUses(fn, flags.python ?? true);
  const unusedColumns: InputColumn[] = [];
  for (const column of columns) {
    const { name, at, field, rows } = column;
    const place = { at, field: rows && field };
    if (placeholderNames.has(name) || uses?.names(name, place)) continue;
    unusedColumns.push(column);
    // Neither `row.mem` nor Python's `row.get("mem")` would fail.
    if (!uses?.readsFromRow(name, place)) continue;
    const text =
      `the function reads ${name}, but does not get it, since it says what each call needs: to use it as ` +
      `well, name it in the parameters, as in ({ ${name}, ...row }) or def f(${name}, **row)`;
    onAmbiguity({ text });
  }
  const removedNames = unusedColumns.flatMap(({ name, rows }) => (rows === undefined ? name : []));
  const inputFlags = flags.inputs.filter(
    ({ text }) => !removedNames.includes(text.split("=")[0]?.trim() ?? ""),
  );
  return { inputs: withoutColumns(args, unusedColumns), given: inputFlags, perCall: options };
}

/**
 * Reads the per-call options for a resumed run, which has stored only the columns that its calls use.
 *
 * @throws MapUsageError
 */
export function resumedRequests(
  pmap: { readonly calls: readonly (readonly unknown[])[] },
  flags: ClusterFlags,
): PerCallOptions<unknown[]> {
  const calls = perCallFlags(flags).some(({ value }) => parseColumnRef(value)) ? pmap.calls : [];
  const args = (calls[0] ?? []).map((_, at) => each(calls.map((call) => call[at])));
  const hint =
    "leave the option out to keep the values of the last start, or run the acme map command again " +
    "to read the table anew";
  return readRequests(flags, args, hint).options;
}

/**
 * Converts the per-call flags to map options, and returns them with the columns that they were read from.
 *
 * @param hint - the advice to show if a column does not exist
 * @throws MapUsageError
 */
function readRequests(flags: ClusterFlags, args: readonly unknown[], hint: string) {
  const options: Record<string, unknown> = {};
  const columns = new Map<string, InputColumn>();
  for (const { name: option, flag, value: flagValue } of perCallFlags(flags)) {
    const name = parseColumnRef(flagValue);
    if (name === undefined) {
      options[option] = flagValue;
      continue;
    }
    const locationText = `${flag} '${flagValue}'`;
    const column = findColumn(
      args,
      name,
      (reason) => new MapUsageError(`${locationText}: ${reason}`),
      hint,
    );
    const rows = rowNumbers(column);
    const values = column.cells.map((cell, at) => {
      const location = `${locationText}: row ${rows?.[at] ?? at + 1}`;
      return cellValue(option, withPlainNumbers(cell), location);
    });
    options[option] = { values, column: name, rows } satisfies CallValues<unknown>;
    columns.set(name, column);
  }
  return { options: options as PerCallOptions<unknown[]>, columns: [...columns.values()] };
}

/** Converts a table cell to the value of a map option. Time limits are written in seconds. */
function cellValue(option: string, cell: unknown, location: string): unknown {
  const text = String(cell ?? "").trim();
  if (text === "" || Number.isNaN(cell)) {
    throw new MapUsageError(`${location} has no value in that column: give one for every row`);
  }
  if (option === "memPerCall") return cell;
  if (option !== "timeLimitMs") return Number.isNaN(Number(text)) ? cell : Number(text);
  if (Number(text) > 0) return Number(text) * 1_000;
  throw new MapUsageError(`${location} has ${text}: give seconds, above 0`);
}

/** Finds the one named input or table column that has this name. Throws if there is none, or several. */
function findColumn(
  args: readonly unknown[],
  name: string,
  makeError: (reason: string) => Error,
  hint: string,
): InputColumn {
  const lists = args.flatMap((arg, at) => {
    const fields = isPlainObject(arg) ? Object.entries(arg) : [[undefined, arg] as const];
    return fields.flatMap(([field, list]) =>
      list instanceof Each ? { at, field, values: Array.from<unknown>(list.values ?? []) } : [],
    );
  });
  const matches = lists.flatMap(({ at, field, values }): InputColumn[] => {
    if (field === name) return [{ name, at, field, cells: values }];
    if (!values.every(isPlainObject) || !values.some((row) => Object.hasOwn(row, name))) return [];
    return [{ name, at, field, rows: values, cells: values.map((row) => row[name]) }];
  });
  const [column, other] = matches;
  if (other !== undefined) throw makeError(`several inputs have a column ${name}: rename one`);
  if (column !== undefined) return column;
  const names = lists.flatMap(({ field, values: [first] }) =>
    isPlainObject(first) ? Object.keys(first) : (field ?? []),
  );
  const availableText = names.length === 0 ? "" : `, only ${names.join(", ")}`;
  throw makeError(`the inputs have no column ${name}${availableText}: ${hint}`);
}

/** Returns each call's row number if calls share rows, as with `--grid`. Otherwise returns undefined. */
function rowNumbers({ rows }: InputColumn): number[] | undefined {
  const numbers = new Map([...new Set(rows)].map((row, at) => [row, at + 1]));
  return numbers.size === rows?.length ? undefined : rows?.map((row) => numbers.get(row) as number);
}

/** Returns the arguments without these columns. An object of named inputs is dropped if it becomes empty. */
function withoutColumns(args: readonly unknown[], columns: readonly InputColumn[]) {
  const omitKey = (row: Row, name: string) =>
    Object.fromEntries(Object.entries(row).filter(([key]) => key !== name));
  const remainingArgs = [...args];
  for (const { name, at, field, rows } of columns) {
    const fields = remainingArgs[at] as Row;
    const dropColumn = (list: unknown) =>
      each(((list as Each<Row>).values as Row[]).map((row) => omitKey(row, name)));
    if (field === undefined) remainingArgs[at] = dropColumn(remainingArgs[at]);
    else if (rows === undefined) remainingArgs[at] = omitKey(fields, name);
    else remainingArgs[at] = { ...fields, [field]: dropColumn(fields[field]) };
  }
  return remainingArgs.filter((arg) => !isPlainObject(arg) || Object.keys(arg).length > 0);
}
