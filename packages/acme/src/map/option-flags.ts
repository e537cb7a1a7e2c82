// Turns entries of the table of map options into flags, and parsed flags back into options.
import { isInMilliseconds, longFlag, type MapOption, mapOptions } from "@acme/runtime/text";
import { type Command, InvalidArgumentError, Option } from "commander";

export function parseCount(text: string): number {
  if (/^\d+$/.test(text)) return Number(text);
  throw new InvalidArgumentError("Give a whole number.");
}

function parseSeconds(text: string): number {
  if (Number(text) > 0) return Number(text);
  throw new InvalidArgumentError("Give seconds, above 0.");
}

/** Returns `mem` for the value `{mem}`, and undefined for a value that names no column. */
export const parseColumnRef = (value: unknown): string | undefined =>
  typeof value === "string" ? /^\{([^{}]+)\}$/.exec(value)?.[1] : undefined;

export function parseCountList(text: string): number[] {
  return text.split(",").map((word) => parseCount(word.trim()));
}

type Parser = (text: string, previous?: readonly string[]) => unknown;

const parsers: Readonly<Record<NonNullable<MapOption["parse"]>, Parser>> = {
  count: parseCount,
  calls: (text) => (text === "doubtful" ? text : parseCountList(text)),
  // The map says which numbers it takes.
  number: (text) => (text.trim() === "" || Number.isNaN(Number(text)) ? text : Number(text)),
  seconds: parseSeconds,
  names: (text) => text.split(",").map((name) => name.trim()),
  repeatable: (text, previous = []) => [...previous, text],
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
      option.argParser<unknown>((text, previous) =>
        perCall && parseColumnRef(text)
          ? text
          : parsers[parse](text, previous as string[] | undefined),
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
    const commanderOption = new Option(option.flag);
    const flagValue: unknown = Reflect.get(flags, commanderOption.attributeName());
    // Commander sets a flag such as `--no-observe` to true if it is not given.
    if (flagValue === undefined || (commanderOption.negate && flagValue)) return [];
    const value =
      typeof flagValue === "number" && isInMilliseconds(name) ? flagValue * 1_000 : flagValue;
    return { name, flag: longFlag(option.flag), value };
  });
}

/**
 * Converts flags to options for one target, such as `detach` or `resume`. The default target is
 * `compute()`. Options that may differ between calls are handled by `input-requests.ts`.
 */
export function optionsFromFlags(flags: object, target?: MapOption["target"]): object {
  const specified = specifiedFlags(flags, (option) => option.target === target && !option.perCall);
  return Object.fromEntries(specified.map(({ name, value }) => [name, value]));
}
