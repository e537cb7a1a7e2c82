// From a function and the arguments of its calls to bytes: one template for all calls, and the arguments of
// each. This is the plain way; Python, commands and MPI have packers of their own (`packers.ts`).
import {
  type EncodedTemplate,
  encodeItems,
  encodeTemplate,
  item,
  Snapshot,
  type StoredModules,
} from "@acme/serialize";
import { type NameRemote, ReferenceNames, RemoteValue } from "./references.js";
import type { AnyFunction, CallsToPack, PackedCalls, PackingAttempt } from "./task-batch.js";

/** What packing needs to know of the client and the graph that the calls are for. */
export interface PackContext {
  readonly name: NameRemote;
  /** The values were taken earlier, with what functions had captured then. */
  readonly snapshot?: Snapshot | undefined;
  /** Of a graph or a map, whose calls all see the captured values of one moment. */
  readonly templates?: TemplateCache | undefined;
  /** Of a map with a run folder: the texts that its calls run. */
  readonly stored?: StoredModules | undefined;
  /** Packs JavaScript functions for a scheduler that does not take them in the plain way. */
  readonly packFunction?: Pack | undefined;
  /** Is told of calls that need a team of so many MPI processes. */
  readonly onRanks?: ((ranks: number) => void) | undefined;
}

/** Packs calls of one function. @throws FunctionShipError, FutureUseError, PythonValueError */
export type Pack = (calls: CallsToPack, context: PackContext) => Promise<PackedCalls>;

/** By function and number of arguments. */
export type TemplateCache = Map<AnyFunction, Map<number, Promise<TemplateAttempt>>>;

interface TemplateAttempt {
  readonly template: EncodedTemplate;
  /** The template is void until these have ended, and is to be made again then. */
  readonly waitFor: ReadonlySet<Promise<void>>;
}

/** Packs calls of a JavaScript function. */
export function packCalls(calls: CallsToPack, context: PackContext): Promise<PackedCalls> {
  return context.packFunction?.(calls, context) ?? packWhenNamed(calls, context, packOnce);
}

/**
 * Repeats an attempt to pack until all futures inside have keys. The calls get values as these are now,
 * also in later attempts.
 */
export async function packWhenNamed<C extends CallsToPack>(
  calls: C,
  context: PackContext,
  attempt: (calls: C, context: PackContext) => PackingAttempt | Promise<PackingAttempt>,
): Promise<PackedCalls> {
  let { snapshot } = context;
  let taken = calls;
  const name = (value: RemoteValue) => {
    const named = context.name(value);
    if (typeof named !== "string" && snapshot === undefined) {
      snapshot = new Snapshot((each) => each instanceof RemoteValue);
      taken = snapshot.take(taken);
    }
    return named;
  };
  for (;;) {
    const { waitFor, ...packed } = await attempt(taken, { ...context, name, snapshot });
    if (waitFor.length === 0) return packed;
    await Promise.all(waitFor);
  }
}

async function packOnce(calls: CallsToPack, context: PackContext): Promise<PackingAttempt> {
  const names = new ReferenceNames(context);
  // Both begin at once, so that both see the values of this moment.
  const [packedArgs, { template, waitFor }] = await Promise.all([
    encodeItems(calls.ownArgs, names),
    templateOf(calls, context),
  ]);
  const { warnings } = template;
  return { template, packedArgs, warnings, waitFor: [...names.waitFor, ...waitFor] };
}

async function templateOf(calls: CallsToPack, context: PackContext): Promise<TemplateAttempt> {
  const arity = calls.ownArgs[0]?.length ?? 0;
  const byArity = context.templates?.get(calls.fn) ?? new Map<number, Promise<TemplateAttempt>>();
  const making = byArity.get(arity) ?? newTemplate(calls, arity, context);
  context.templates?.set(calls.fn, byArity.set(arity, making));
  const attempt = await making;
  if (attempt.waitFor.size > 0) byArity.delete(arity);
  return attempt;
}

async function newTemplate(
  { fn, shared }: CallsToPack,
  arity: number,
  context: PackContext,
): Promise<TemplateAttempt> {
  const names = new ReferenceNames(context);
  const args = [...Array.from({ length: arity }, (_, at) => item(at)), ...shared];
  return {
    template: await encodeTemplate({ fn, args, stored: context.stored }, names),
    waitFor: names.waitFor,
  };
}
