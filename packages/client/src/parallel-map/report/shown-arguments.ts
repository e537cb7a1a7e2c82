// Formats the arguments of a call for messages, in Python syntax if the map was created in Python, and
// otherwise in JavaScript syntax.
import { argumentNames, argumentsText, passedCount, pythonText } from "@acme/runs";
import { storageLimits } from "@acme/runs/limits";
import { shortenMiddle } from "@acme/runtime/text";
import { pickledOf } from "../../python/python-function.js";
import type { MapFailure } from "../errors/map-errors.js";
import type { OwnArgs } from "../inputs/call-source.js";
import { argumentsToShow } from "../inputs/inputs.js";
import type { MapDefinition } from "../options/compute-options.js";

export type ShownArguments = Pick<MapFailure, "args" | "pythonArguments">;

export function shownArgumentsOf(
  { fn, inputs }: Pick<MapDefinition, "fn" | "inputs">,
  row: OwnArgs,
): ShownArguments {
  const args = argumentsToShow(inputs, row).slice(0, passedCount(inputs));
  const positional = pickledOf(fn)?.positional;
  if (positional === undefined) return { args };
  const names = argumentNames(inputs);
  const texts = args.map((label, k) => {
    const text = shortenMiddle(pythonText(label), storageLimits.argumentsBytes);
    return k < positional.length ? text : `${names[k]}=${text}`;
  });
  return { args, pythonArguments: texts.join(", ") };
}

/** Formats the arguments, shortened to fit on one line. */
export function shownArgumentsText({ args, pythonArguments }: ShownArguments): string {
  if (pythonArguments === undefined) return argumentsText(args);
  return shortenMiddle(pythonArguments, storageLimits.argumentsChars);
}
