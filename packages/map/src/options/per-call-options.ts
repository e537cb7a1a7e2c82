// Turns options that differ between calls, given as functions or as columns, into one validated value per
// call. The remaining options are plain data that all calls share.
import { inspect } from "node:util";
import { parseBytes } from "@acme/config";
import { ArgumentError } from "@acme/protocol";
import type { spellingFor } from "@acme/runtime/text";
import {
  type CallRequests,
  type CallValues,
  describeOrigin,
  type PerCallName,
  perCallOptionNames,
} from "../inputs/call-requests.js";
import { callArguments, type Inputs } from "../inputs/inputs.js";
import { rejectConflicts } from "./cluster-options.js";
import type { ComputeMapOptions } from "./compute-options.js";
import { optionLimits } from "./limits.js";
import { type Check, getOptionCheck } from "./option-checks.js";

/**
 * The options of a map that may be functions of a call's arguments. Each function is called once per call, before
 * the map starts. Its values are stored with the run for resuming, and changing them makes no result outdated.
 *
 * @example
 * ```ts
 * await new ParallelMap(fit, subjects).compute({ memPerCall: ({ scans }) => `${2 * scans} GB` });
 * ```
 */
export interface PerCallOptions<A extends readonly unknown[] = never> {
  /** Number of CPUs of each call. */
  readonly cpusPerCall?: number | ((...args: A) => number) | undefined;
  /** Memory of each call, in bytes or such as `"8 GB"`. */
  readonly memPerCall?: string | number | ((...args: A) => string | number) | undefined;
  /** Number of GPUs of each call; may be 0, or a share of one such as 0.25. */
  readonly gpusPerCall?: number | ((...args: A) => number) | undefined;
  /** Time limit for each attempt of a call, in milliseconds. */
  readonly timeLimitMs?: number | ((...args: A) => number) | undefined;
}

/** Options of a map, with those of {@link PerCallOptions} as values or as functions of the arguments `A`. */
export type WithPerCall<Options, A extends readonly unknown[] = never> = Omit<
  Options,
  keyof PerCallOptions
> &
  PerCallOptions<A>;

type PerCallFunction = (...args: unknown[]) => unknown;

/** Whether an option holds one value per call, either from a column of `acme map` or from a stored run. */
export const isCallValues = (value: unknown): value is CallValues<unknown> =>
  Array.isArray((value as Partial<CallValues> | null | undefined)?.values);

const timeLimitCheck: Check = {
  isValid: (ms) => typeof ms === "number" && ms > 0 && ms <= optionLimits.timeLimitMaxMs,
  expected: `milliseconds above 0, up to ${optionLimits.timeLimitMaxMs}`,
};

const getPerCallCheck = (name: PerCallName): Check =>
  name === "timeLimitMs" ? timeLimitCheck : (getOptionCheck(name) as Check);

/**
 * Separates the per-call values from the options that all calls share.
 *
 * @throws ArgumentError that names the first call without a valid value
 */
export function splitPerCall(
  rawOptions: WithPerCall<ComputeMapOptions>,
  inputs: Inputs,
): { readonly options: ComputeMapOptions; readonly requests: CallRequests | undefined } {
  const options: Record<string, unknown> = { ...rawOptions };
  const requests: Partial<Record<PerCallName, CallValues>> = {};
  for (const name of perCallOptionNames) {
    const value = options[name];
    if (typeof value !== "function" && !isCallValues(value)) continue;
    rejectConflicts(rawOptions as ComputeMapOptions);
    const values = isCallValues(value)
      ? value
      : computeCallValues(name, value as PerCallFunction, inputs);
    requests[name] = checkValues(name, values);
    delete options[name];
  }
  return { options, requests: Object.keys(requests).length === 0 ? undefined : requests };
}

function computeCallValues(
  name: PerCallName,
  fn: PerCallFunction,
  inputs: Inputs,
): CallValues<unknown> {
  if (inputs.isLazy) {
    throw new ArgumentError(
      `${name} can be a function only if all inputs are known in advance: give them as a list, as in ` +
        "[...generator()], or give one value for all calls",
    );
  }
  const values = Array.from({ length: inputs.count }, (_, index) => {
    try {
      return fn(...callArguments(inputs, index));
    } catch (cause) {
      const reason = cause instanceof Error ? cause.message : inspect(cause);
      throw new ArgumentError(
        `the function given as ${name} threw for call ${index} (${reason}): it gets the arguments of each ` +
          `call, and must return ${getPerCallCheck(name).expected}`,
        { cause },
      );
    }
  });
  return { values };
}

function checkValues(name: PerCallName, callValues: CallValues<unknown>): CallValues {
  const { isValid, expected } = getPerCallCheck(name);
  const values = callValues.values.map((value, index) => {
    if (isValid(value)) return name === "memPerCall" ? parseBytes(value as string) : Number(value);
    const column = callValues.column === undefined ? "" : ` (column ${callValues.column})`;
    throw new ArgumentError(
      (spell) =>
        `${spell(name)} is ${inspect(value)} for ${describeOrigin(callValues, index)}${column}: give ${expected}`,
    );
  });
  return { ...callValues, values };
}

/** Names the option or table cell that the user should increase after a call ran out of memory. */
export function memorySetting(
  { requests }: Inputs,
  index: number,
  spell: ReturnType<typeof spellingFor>,
): string {
  const values = requests?.memPerCall;
  if (values === undefined) return spell("memPerCall");
  if (values.column === undefined) return `its ${spell("memPerCall")}`;
  return `${values.column} in ${describeOrigin(values, index)} of the table`;
}
