// From functions and arguments to packed templates and items, repeated when a future inside has no
// key yet. Everything the wire knows of user values is made here.
import { runOnTeam } from "@acme/mpi/run-on-team";
import { type EncodedTemplate, encodeItems, encodeTemplate, item, Snapshot } from "@acme/serialize";
import { commandInputs } from "../command/command.js";
import { ArgumentError, FutureUseError } from "../errors.js";
import { packByName, packPython } from "../python/pack-python.js";
import { pythonFacts } from "../python/python-function.js";
import type { AnyFunction, CallsToPack, PackedCalls, PackingAttempt } from "./call-batch.js";
import { type NameRemote, ReferenceNames, RemoteValue } from "./references.js";

/**
 * Packs calls of one function. They get values as these are now, also where a future inside has no key
 * yet and they are packed again when it has.
 *
 * @throws FunctionShipError, FutureUseError, PythonValueError
 */
export async function packCalls(
  calls: CallsToPack,
  name: NameRemote,
  makeTemplate: MakeTemplate = newTemplate,
): Promise<PackedCalls> {
  if (calls.ranks !== undefined) return packForTeam(calls, name, makeTemplate);
  const python = pythonFacts(calls.fn);
  const { isDask = false } = name;
  let { snapshot } = name;
  let taken = { calls, keywords: python?.keywords ?? {} };
  const nameInTime = (value: RemoteValue) => {
    const named = name(value);
    if (typeof named !== "string" && snapshot === undefined) {
      snapshot = new Snapshot((each) => each instanceof RemoteValue);
      taken = snapshot.take(taken);
    }
    return named;
  };
  for (;;) {
    const names = (value: RemoteValue) => nameInTime(value);
    names.isDask = isDask;
    names.snapshot = snapshot;
    const { waitFor, template, items, warnings } =
      python !== undefined
        ? packPython({ ...python, keywords: taken.keywords }, taken.calls, names)
        : isDask
          ? packByName(taken.calls, names)
          : await packNative(taken.calls, names, makeTemplate);
    if (waitFor.length === 0) return { template, items, warnings };
    await Promise.all(waitFor);
  }
}

/** The function is packed first, and all else is as it was before that. */
async function packForTeam(
  { ranks, ...given }: CallsToPack,
  name: NameRemote,
  makeTemplate: MakeTemplate,
): Promise<PackedCalls> {
  const isRemote = (value: unknown) => {
    if (!(value instanceof RemoteValue)) return false;
    // Asked for now, a future may be released while the function is packed.
    void name(value);
    return true;
  };
  const snapshot = name.snapshot ?? new Snapshot(isRemote);
  const calls = snapshot.take(given);
  const fn = await onTeam(given.fn, ranks, snapshot);
  const names = Object.assign((value: RemoteValue) => name(value), { ...name, snapshot });
  return packCalls({ ...calls, fn }, names, makeTemplate);
}

async function packNative(
  { fn, rows, shared }: CallsToPack,
  name: NameRemote,
  makeTemplate: MakeTemplate,
): Promise<PackingAttempt> {
  const names = new ReferenceNames(name);
  // Both begin at once, so that both see the values of this moment.
  const [items, { template, waitFor }] = await Promise.all([
    encodeItems(rows, names),
    makeTemplate({ fn, own: rows[0]?.length ?? 0, shared }, name),
  ]);
  const { warnings } = template;
  return { template, items, warnings, waitFor: [...names.waitFor, ...waitFor] };
}

// Makes templates. What cannot have changed since the last time, `encodeTemplate` remembers; here a template
// is used again where its function must not mean anything else.

/** What a template is made of: a function with so many own arguments, then shared ones. */
interface TemplateParts {
  readonly fn: AnyFunction;
  readonly own: number;
  readonly shared: readonly unknown[];
}

interface MadeTemplate {
  readonly template: EncodedTemplate;
  /** The template is void until these have ended, and is to be made again then. */
  readonly waitFor: ReadonlySet<Promise<void>>;
}

export type MakeTemplate = (parts: TemplateParts, name: NameRemote) => Promise<MadeTemplate>;

async function newTemplate(parts: TemplateParts, name: NameRemote): Promise<MadeTemplate> {
  const names = new ReferenceNames(name);
  const args: unknown[] = [];
  for (let i = 0; i < parts.own; i++) args.push(item(i));
  for (const value of parts.shared) args.push(value);
  const template = await encodeTemplate({ fn: parts.fn, args }, names);
  return { template, waitFor: names.waitFor };
}

/**
 * Remembers templates for the length of one graph, whose tasks all see the captured values of one
 * moment.
 */
export function templatesOfGraph(): MakeTemplate {
  const made = new Map<AnyFunction, Map<number, Promise<MadeTemplate>>>();
  return async (parts, name) => {
    const ofFunction = made.get(parts.fn) ?? new Map<number, Promise<MadeTemplate>>();
    made.set(parts.fn, ofFunction);
    let making = ofFunction.get(parts.own);
    if (making === undefined) {
      making = newTemplate(parts, name);
      ofFunction.set(parts.own, making);
    }
    const result = await making;
    if (result.waitFor.size > 0) ofFunction.delete(parts.own);
    return result;
  };
}

// Calls that several MPI processes make together: their task hands the function, as it was packed here,
// to the team of its worker. What that does with it is `@acme/mpi`'s.

/**
 * The function that a task calls in place of `fn`; `fn` itself without `ranks`.
 *
 * @param snapshot - knows what `fn` had captured when it was given
 * @throws ArgumentError for what no team can call, FunctionShipError
 */
export async function onTeam(
  fn: AnyFunction,
  ranks: number | undefined,
  snapshot: Snapshot | undefined,
): Promise<AnyFunction> {
  if (ranks === undefined) return fn;
  if (commandInputs(fn) !== undefined) {
    throw new ArgumentError(
      `every rank would start the program ${fn.name}: give ranks to command(), as in ` +
        `command("./model", [], { ranks: ${ranks} })`,
    );
  }
  if (pythonFacts(fn) !== undefined) {
    throw new ArgumentError("ranks is for functions of JavaScript: Python has mpi4py of its own");
  }
  const refOf = (value: object) => {
    if (!(value instanceof RemoteValue)) return undefined;
    throw new FutureUseError(
      `${fn.name || "the function"} has captured ${value.describe()}, which ranks cannot see: ` +
        "pass it as an argument",
    );
  };
  const { frames } = await encodeTemplate({ fn, args: [item(0)] }, { refOf, snapshot });
  const task = runOnTeam.bind(null, ranks, frames) as AnyFunction;
  return Object.defineProperty(task, "name", { value: fn.name });
}
