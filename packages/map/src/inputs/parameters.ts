// Matches arguments to the parameters of a mapped function, and names them for messages.

import type { AnyFunction } from "@acme/futures";
import { type Parameter, parametersOf } from "@acme/serialize";

/** Returns the name that messages use for an argument. */
export const argumentName = (fn: AnyFunction, at: number): string =>
  parameterLabel(parameterAt(parametersOf(fn), at), at);

export function parameterAt(
  parameters: readonly Parameter[] | undefined,
  at: number,
): Parameter | undefined {
  if (parameters === undefined) return undefined;
  const last = parameters.at(-1);
  return parameters[at] ?? (last?.isRest ? last : undefined);
}

export function parameterLabel(parameter: Parameter | undefined, at: number): string {
  const isPlainName = parameter !== undefined && /^[^\s[{(]+$/.test(parameter.name);
  return isPlainName && !parameter.isRest ? parameter.name : `argument ${at + 1}`;
}

/**
 * Whether a function's source mentions `arguments`, in which case it may accept more than its declared
 * parameters.
 */
export function usesArguments(fn: (...args: never[]) => unknown): boolean {
  return /\barguments\b/.test(Function.prototype.toString.call(fn));
}
