// `acme map` can give a Python function named inputs. `calledFromShell` marks the function, so that `keywords.py`
// knows how to pass them. Before any worker starts, `shellInputsQuery` builds the question whether the function
// accepts those names, and `checkShellInputs` reports Python's answer.

import { pythonProcessLimits } from "@acme/calls";
import type { AnyFunction, PythonFunction, PythonFunctionInfo } from "@acme/futures";
import { ArgumentError } from "@acme/protocol";
import { isPlainObject } from "@acme/runtime/values";
import { type CallsAnswer, findInterpreter, type SignatureQuery } from "./interpreter.js";

/** This marker is left out of a run's code hash, so that runs which predate it still match their results. */
export const namedArgumentsMarker = "<named arguments>";

/** This marker is part of the code hash, because it changes the call: without it, the input is passed as a dict. */
const singleInputMarker = "<named inputs>";

type Call = readonly unknown[];

/**
 * @internal Returns the function with the markers for the inputs of `acme map`.
 *
 * @param namedArguments - how many trailing arguments hold keyword arguments; undefined for a run that
 *   predates this marker
 */
export function calledFromShell(
  fn: AnyFunction,
  calls: readonly Call[],
  namedArguments: number | undefined,
): PythonFunction {
  const hasSingleField = ([first, ...others]: Call) =>
    others.length === 0 && isPlainObject(first) && Object.keys(first).length === 1;
  return (fn as PythonFunction).with({
    ...(calls.some(hasSingleField) && { [singleInputMarker]: true }),
    ...(namedArguments !== undefined && { [namedArgumentsMarker]: namedArguments }),
  });
}

/** The calls of a map, as far as the check needs them. */
interface MapCalls {
  readonly count: number;
  readonly argumentsOf: (position: number) => Call;
}

/** What to ask Python about the inputs of `acme map`; undefined if none of them is named. */
export function shellInputsQuery(
  info: PythonFunctionInfo,
  calls: MapCalls,
): SignatureQuery | undefined {
  if (!(namedArgumentsMarker in info.keywords)) return undefined;
  const shapes = argumentShapes(calls);
  return shapes.some((shape) => shape.some(isPlainObject)) ? { shapes } : undefined;
}

const misspeltInputs = new WeakMap<PythonFunctionInfo, string | undefined>();

/** Describes a name that looked misspelt to the last {@link checkShellInputs}. */
export const misspeltInput = (info: PythonFunctionInfo): string | undefined =>
  misspeltInputs.get(info);

/**
 * Reports Python's answer to {@link shellInputsQuery}. Does nothing
 * without an answer, as when the module can be imported only on compute nodes.
 *
 * @throws ArgumentError if the calls are certain to fail
 */
export function checkShellInputs(
  info: PythonFunctionInfo,
  { problem, ambiguity }: CallsAnswer = {},
): void {
  if (problem) throw new ArgumentError(problem);
  misspeltInputs.set(info, ambiguity);
}

/** Describes a function's parameters, as far as they can be determined on this machine. */
export async function pythonParameters(
  info: PythonFunctionInfo,
  python: string | true,
): Promise<Pick<CallsAnswer, "names" | "keys">> {
  const cwd = process.cwd();
  const search = { mayBeRemote: true, needsModule: false, isStored: false, cwd };
  return (await findInterpreter(python, info, { ...search, query: {} })).calls ?? {};
}

/** Returns the distinct argument shapes of the first calls, with all values replaced by 0. */
function argumentShapes({ count, argumentsOf }: MapCalls): Call[] {
  const withoutValues = (value: unknown) =>
    isPlainObject(value) ? Object.fromEntries(Object.keys(value).map((name) => [name, 0])) : 0;
  const shapes = new Map<string, Call>();
  for (let at = 0; at < Math.min(count, pythonProcessLimits.checkedCalls); at++) {
    const shape = argumentsOf(at).map(withoutValues);
    shapes.set(JSON.stringify(shape), shape);
  }
  return [...shapes.values()];
}
