// Formats the arguments of a call for messages, in Python syntax for a Python function, and
// otherwise in JavaScript syntax.

import { getPickled, getPythonInfo } from "@acme/futures";
import { KeywordArguments } from "@acme/python";
import { argumentNames, argumentsText, passedCount, pythonText, pythonValueText } from "@acme/runs";
import { storageLimits } from "@acme/runs/limits";
import { shortenMiddle } from "@acme/runtime/text";
import { isPlainObject } from "@acme/runtime/values";
import type { MapFailure } from "../errors/map-errors.js";
import type { CallArgs } from "../inputs/call-source.js";
import { argumentsToShow } from "../inputs/inputs.js";
import type { MapDefinition } from "../options/compute-options.js";
import { namedArgumentsMarker } from "../python/shell-inputs.js";

export type ShownArguments = Pick<MapFailure, "args" | "pythonArguments">;

/** @param error - the call's error, if it has failed */
export function toShownArguments(
  { fn, inputs }: Pick<MapDefinition, "fn" | "inputs">,
  row: CallArgs,
  error?: Error,
): ShownArguments {
  const args = argumentsToShow(inputs, row).slice(0, passedCount(inputs));
  const info = getPythonInfo(fn);
  if (info === undefined) return { args };
  const positional = getPickled(fn)?.positional;
  if (positional === undefined) {
    // Only Python knows whether the function takes named inputs as keywords or as one dict. Without its
    // answer, as after a crash, assume that those of the shell are keywords.
    const keywordCount = Number(info.keywords[namedArgumentsMarker] ?? 0);
    const { positionalCount = args.length - keywordCount } = (error ?? {}) as {
      positionalCount?: number;
    };
    return { args, pythonArguments: pythonArgumentsText(args, positionalCount) };
  }
  const names = argumentNames(inputs);
  const texts = args.map((label, k) => {
    const text = shortenMiddle(pythonText(label), storageLimits.argumentsBytes);
    return k < positional.length ? text : `${names[k]}=${text}`;
  });
  return { args, pythonArguments: texts.join(", ") };
}

/** Formats arguments in Python syntax. The fields of objects after the positional arguments are keywords. */
function pythonArgumentsText(args: readonly unknown[], positionalCount: number): string {
  const texts = args.flatMap((value, at) => {
    if (value instanceof KeywordArguments) return Object.entries(value.entries).map(keywordText);
    const isExpanded = at >= positionalCount && isPlainObject(value);
    return isExpanded ? Object.entries(value).map(keywordText) : pythonValueText(value);
  });
  return texts.join(", ");
}

function keywordText([name, value]: readonly [string, unknown]): string {
  const text = pythonValueText(value);
  const isIdentifier = /^[\p{XID_Start}_]\p{XID_Continue}*$/u.test(name);
  return isIdentifier ? `${name}=${text}` : `**{${pythonText(name)}: ${text}}`;
}

/** Formats the arguments, shortened to fit on one line. */
export function shownArgumentsText({ args, pythonArguments }: ShownArguments): string {
  if (pythonArguments === undefined) return argumentsText(args);
  return shortenMiddle(pythonArguments, storageLimits.argumentsChars);
}
