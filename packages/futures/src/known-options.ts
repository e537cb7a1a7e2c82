// Helpers for validating options. Each file lists its own option names next to their type.
import { inspect } from "node:util";
import { ArgumentError } from "./errors.js";

/** Used with `satisfies` to have the compiler check that a list of option names is complete. */
export type AllOptions<Options> = Record<keyof Options, true>;

/** Rejects a value that is not one of an option's choices. @throws ArgumentError */
export function requireOneOf(option: string, value: unknown, choices: readonly unknown[]): void {
  if (value === undefined || choices.includes(value)) return;
  const choicesText = choices.map((choice) => inspect(choice)).join(" or ");
  throw new ArgumentError(`the option ${option} is ${inspect(value)}: give ${choicesText}`);
}
