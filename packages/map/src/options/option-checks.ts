// Implements the validation checks that the table of map options refers to by name.

import { callLimits } from "@acme/calls";
import { parseBytes } from "@acme/config";
import { type ComputeOptionName, mapOptions, type OptionCheck } from "@acme/runtime/text";
import { gracePeriodRangeText, isGracePeriod } from "../command/command.js";
import { optionLimits } from "./limits.js";

export interface Check {
  readonly isValid: (value: unknown) => boolean;
  /** Describes a valid value. It completes the sentence "give …". */
  readonly expected: string;
}

const isBoolean = (value: unknown): boolean => typeof value === "boolean";
const isString = (value: unknown): boolean => typeof value === "string";
const isNonEmptyString = (value: unknown): boolean => isString(value) && value !== "";
const areNonEmptyStrings = (value: unknown): boolean => [value].flat().every(isNonEmptyString);
const isNonNegativeInteger = (value: unknown): boolean =>
  Number.isSafeInteger(value) && Number(value) >= 0;

/** A plain number means megabytes to sbatch but bytes here, so a small number is taken for a mistake. */
function isMemorySize(value: unknown): boolean {
  try {
    return parseBytes(value as string) >= optionLimits.leastCallBytes;
  } catch {
    return false;
  }
}

function isResumeOptions(value: unknown): boolean {
  const { update, plan, acceptChanges, redo = [] } = (value ?? {}) as Record<string, unknown>;
  const isRedo = redo === "doubtful" || (Array.isArray(redo) && redo.every(Number.isSafeInteger));
  return isRedo && [update, plan, acceptChanges].every((one) => isBoolean(one ?? false));
}

const checks: Readonly<Record<Exclude<OptionCheck, "choice">, Check>> = {
  boolean: { isValid: isBoolean, expected: "true or false" },
  count: { isValid: isNonNegativeInteger, expected: "a whole number of at least 0" },
  gpus: {
    isValid: (value) =>
      isNonNegativeInteger(value) || (typeof value === "number" && value > 0 && value < 1),
    expected: "a whole number of at least 0, or a share of one GPU such as 0.25",
  },
  gracePeriod: { isValid: isGracePeriod, expected: gracePeriodRangeText },
  interpreter: {
    isValid: (value) => value === true || isNonEmptyString(value),
    expected: "an interpreter, or true",
  },
  lines: { isValid: areNonEmptyStrings, expected: "a string or a list of strings" },
  logfile: {
    isValid: (value) => isString(value) || isBoolean(value),
    expected: "a path, true or false",
  },
  memory: { isValid: isMemorySize, expected: 'a size with its unit, such as "4 GB"' },
  name: { isValid: isNonEmptyString, expected: "a name" },
  patterns: { isValid: areNonEmptyStrings, expected: "a pattern or a list of patterns" },
  positiveCount: {
    isValid: (value) => isNonNegativeInteger(value) && value !== 0,
    expected: "a whole number of at least 1",
  },
  resume: {
    isValid: isResumeOptions,
    expected:
      '{ update, plan, acceptNewCode, acceptChanges } as true or false, and redo as whole numbers or "doubtful"',
  },
  seconds: {
    isValid: (value) => Number.isFinite(value) && Number(value) >= 0,
    expected: "seconds, 0 or more",
  },
  seed: {
    isValid: (value) => isNonNegativeInteger(value) && Number(value) < callLimits.seeds,
    expected: "below 2^32, from 0 on",
  },
  stages: {
    isValid: (value) =>
      [value].flat().every((one) => isNonEmptyString(isString(one) ? one : Object(one).folder)),
    expected: "the folder of a run, or a list of folders",
  },
  stopClient: {
    isValid: (value) => value === "auto" || isBoolean(value),
    expected: '"auto", true or false',
  },
  text: { isValid: isString, expected: "a string" },
  time: {
    isValid: (value) => isNonEmptyString(value) || Number(value) > 0,
    expected: 'a time such as "2:00:00"',
  },
};

function oneOf(choices: readonly string[]): Check {
  const quoted = choices.map((choice) => `"${choice}"`);
  return {
    isValid: (value) => choices.includes(value as string),
    expected: `${quoted.slice(0, -1).join(", ")} or ${quoted.at(-1)}`,
  };
}

/** Returns the check of an option, or undefined if the code that uses the option validates it. */
export function getOptionCheck(name: ComputeOptionName): Check | undefined {
  const { check, choices = [], expected } = mapOptions[name];
  if (check === undefined) return undefined;
  const baseCheck = check === "choice" ? oneOf(choices) : checks[check];
  return { isValid: baseCheck.isValid, expected: expected ?? baseCheck.expected };
}
