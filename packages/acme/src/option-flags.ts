// Turns entries of the table of map options into flags, and parsed flags back into options.
import { isInMilliseconds, longFlag, type MapOption, mapOptions } from "@acme/runtime/text";
import { type Command, InvalidArgumentError, Option } from "commander";

export function count(text: string): number {
  if (/^\d+$/.test(text)) return Number(text);
  throw new InvalidArgumentError("Give a whole number.");
}

function seconds(text: string): number {
  if (Number(text) > 0) return Number(text);
  throw new InvalidArgumentError("Give seconds, above 0.");
}

/** Returns `mem` for the value `{mem}`, and undefined for a value that names no column. */
export const columnIn = (value: unknown): string | undefined =>
  typeof value === "string" ? /^\{([^{}]+)\}$/.exec(value)?.[1] : undefined;

export function counts(text: string): number[] {
  return text.split(",").map((word) => count(word.trim()));
}

type Parser = (text: string, before?: readonly string[]) => unknown;

const parsers: Readonly<Record<NonNullable<MapOption["parse"]>, Parser>> = {
  count,
  counts,
  seconds,
  names: (text) => text.split(",").map((name) => name.trim()),
  repeatable: (text, before = []) => [...before, text],
};

/** Adds the flags of these options to the command's current section of `--help`. */
export function addFlags(command: Command, options: readonly MapOption[]): Command {
  for (const { flag, help, parse, choices, flagDefault, conflicts, perCall } of options) {
    if (flag === undefined) continue;
    const option = new Option(flag, help);
    if (choices) option.choices(choices);
    if (flagDefault) option.default(flagDefault);
    if (conflicts) option.conflicts(conflicts);
    if (parse) {
      option.argParser<unknown>((text, before) =>
        perCall && columnIn(text) ? text : parsers[parse](text, before as string[] | undefined),
      );
    }
    command.addOption(option);
  }
  return command;
}

/**
 * Returns the flags that the user gave, limited to options that satisfy `test`. Times are converted to the
 * API's unit.
 */
export function specifiedFlags(flags: object, test: (option: MapOption) => unknown) {
  return Object.entries(mapOptions).flatMap(([name, option]) => {
    if (option.flag === undefined || !test(option)) return [];
    const parsed = new Option(option.flag);
    const given: unknown = Reflect.get(flags, parsed.attributeName());
    // Commander sets a flag such as `--no-observe` to true if it is not given.
    if (given === undefined || (parsed.negate && given)) return [];
    const value = typeof given === "number" && isInMilliseconds(name) ? given * 1_000 : given;
    return { name, flag: longFlag(option.flag), value };
  });
}

/**
 * Converts flags to options for one target, such as `detach` or `resume`. The default target is
 * `compute()`. Options that may differ between calls are handled by `input-requests.ts`.
 */
export function optionsFromFlags(flags: object, target?: MapOption["target"]): object {
  const given = specifiedFlags(flags, (option) => option.target === target && !option.perCall);
  return Object.fromEntries(given.map(({ name, value }) => [name, value]));
}
