// Which parameter of a mapped function an argument goes to, and what messages call it.
// The text of the function is parsed by @acme/serialize.
import { type Parameter, parametersOf } from "@acme/serialize";
import type { AnyFunction } from "../../graph/task-batch.js";

/** What messages call the arguments of a function. */
export const argumentName = (fn: AnyFunction, at: number): string =>
  nameOf(parameterAt(parametersOf(fn), at), at);

export function parameterAt(
  parameters: readonly Parameter[] | undefined,
  at: number,
): Parameter | undefined {
  if (parameters === undefined) return undefined;
  const last = parameters.at(-1);
  return parameters[at] ?? (last?.isRest ? last : undefined);
}

export function nameOf(parameter: Parameter | undefined, at: number): string {
  const readable = parameter !== undefined && /^[^\s[{(]+$/.test(parameter.name);
  return readable && !parameter.isRest ? parameter.name : `argument ${at + 1}`;
}

/** Whether the text of a function speaks of `arguments`, so that it may take more than it names. */
export function usesArguments(fn: (...args: never[]) => unknown): boolean {
  return /\barguments\b/.test(Function.prototype.toString.call(fn));
}
