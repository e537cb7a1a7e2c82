// How the inputs of `acme map` reach a Python function: the markers that `keywords.py` reads, and the
// check, before any worker starts, that the function takes those names. Calls are not made here.

import { pythonProcessLimits } from "@acme/calls";
import { standardError } from "@acme/runtime";
import { isPlainObject } from "@acme/runtime/values";
import { ArgumentError } from "../errors.js";
import type { AnyFunction } from "../graph/task-batch.js";
import { type CallsAnswer, type CallsQuestion, findInterpreter } from "./interpreter.js";
import type { PythonFacts } from "./python-facts.js";
import type { PythonFunction } from "./python-function.js";

/** Not part of a run's code hash, so that runs from before this marker still match their results. */
export const namedArgumentsMarker = "<named arguments>";

/** Part of the code hash: the same input was passed as a dict before this marker existed. */
const loneInputMarker = "<named inputs>";

type Call = readonly unknown[];

/**
 * @internal The function as `acme map` calls it.
 *
 * @param namedArguments - how many of the last arguments stand for names; undefined for a run that was
 *   started before those were marked
 */
export function calledFromShell(
  fn: AnyFunction,
  calls: readonly Call[],
  namedArguments: number | undefined,
): PythonFunction {
  const isLoneField = ([first, ...others]: Call) =>
    others.length === 0 && isPlainObject(first) && Object.keys(first).length === 1;
  return (fn as PythonFunction).with({
    ...(calls.some(isLoneField) && { [loneInputMarker]: true }),
    ...(namedArguments !== undefined && { [namedArgumentsMarker]: namedArguments }),
  });
}

/** The calls of a map, as far as the check needs them. */
interface MapCalls {
  readonly count: number;
  readonly argumentsOf: (position: number) => Call;
}

/** What to ask Python about the inputs of `acme map`; undefined if none of them is named. */
export function shellInputsQuestion(
  facts: PythonFacts,
  calls: MapCalls,
): CallsQuestion | undefined {
  if (!(namedArgumentsMarker in facts.keywords)) return undefined;
  const shapes = shapesOf(calls);
  return shapes.some((shape) => shape.some(isPlainObject)) ? { shapes } : undefined;
}

/** A map that first tries some calls is checked twice, and is to warn once. */
const warned = new WeakSet<PythonFacts>();

/**
 * Acts on Python's answer to that question. If Python cannot tell, as when the
 * module can be imported only on compute nodes, the calls will. Warns of a name that looks misspelt.
 *
 * @throws ArgumentError if they are certain to fail
 */
export function checkShellInputs(facts: PythonFacts, { problem, warning }: CallsAnswer = {}): void {
  if (problem) throw new ArgumentError(problem);
  if (!warning || warned.has(facts)) return;
  warned.add(facts);
  standardError.write(`acme: WARNING: ${warning}\n`);
}

/** The names by which a function takes arguments; undefined if Python cannot tell here. */
export async function pythonParameters(
  facts: PythonFacts,
  python: string | true,
): Promise<readonly string[] | undefined> {
  const cwd = process.cwd();
  const search = { mayBeElsewhere: true, needsModule: false, isStored: false, cwd };
  return (await findInterpreter(python, facts, { ...search, question: {} })).calls?.names;
}

/** The different forms of the first calls' arguments: names without values. */
function shapesOf({ count, argumentsOf }: MapCalls): Call[] {
  const withoutValues = (value: unknown) =>
    isPlainObject(value) ? Object.fromEntries(Object.keys(value).map((name) => [name, 0])) : 0;
  const shapes = new Map<string, Call>();
  for (let at = 0; at < Math.min(count, pythonProcessLimits.checkedCalls); at++) {
    const shape = argumentsOf(at).map(withoutValues);
    shapes.set(JSON.stringify(shape), shape);
  }
  return [...shapes.values()];
}
