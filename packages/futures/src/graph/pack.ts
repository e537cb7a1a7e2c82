// Serializes ("packs") calls of a JavaScript function into one template (the function and its shared arguments) plus
// the arguments of each call. Python functions, commands and MPI have their own packers; see packers.ts. The entry
// point is `packCalls`.
import {
  type EncodedTemplate,
  encodeItems,
  encodeTemplate,
  type FunctionWarning,
  findTaskSetUp,
  item,
  SavedValues,
  type StoredModules,
} from "@acme/serialize";
import { type KeyResolver, ReferenceResolver, RemoteValue } from "./references.js";
import type { AnyFunction, CallsToPack, PackedCalls, PackingAttempt } from "./task-batch.js";

/** The client and graph state that packing needs. */
export interface PackContext {
  readonly name: KeyResolver;
  /** An earlier copy of the arguments and captured variables, to pack instead of their current values. */
  readonly saved?: SavedValues | undefined;
  /** A cache for one graph or map, so that all its calls see the same captured values. */
  readonly templates?: TemplateCache | undefined;
  /** The module sources stored in the run folder, if the map has one. */
  readonly stored?: StoredModules | undefined;
  /** What an executor calls before it loads the function. */
  readonly setUp?: (() => void) | undefined;
  /** Overrides how JavaScript functions are packed, as needed for Dask's scheduler. */
  readonly packFunction?: Pack | undefined;
  /** Called with the team size when calls need MPI processes. */
  readonly onRanks?: ((ranks: number) => void) | undefined;
}

/** Packs calls of one function. @throws FunctionShipError, FutureUseError, PythonValueError */
export type Pack = (calls: CallsToPack, context: PackContext) => Promise<PackedCalls>;

/** Templates by function and number of arguments. */
export type TemplateCache = Map<AnyFunction, Map<number, Promise<TemplateAttempt>>>;

interface TemplateAttempt {
  readonly template: EncodedTemplate;
  /** If not empty, the template is invalid and must be rebuilt after these promises resolve. */
  readonly waitFor: ReadonlySet<Promise<void>>;
}

/** Packs calls of a JavaScript function. */
export function packCalls(calls: CallsToPack, context: PackContext): Promise<PackedCalls> {
  return context.packFunction?.(calls, context) ?? packWhenKeysKnown(calls, context, packOnce);
}

/** Like {@link packCalls}, but adds the program's set-up unless the caller has saved values, as a map does. */
export function packWithSetUp(calls: CallsToPack, context: PackContext): Promise<PackedCalls> {
  const args = [...(calls.callArgs[0] ?? []), ...calls.shared];
  const steps = context.saved === undefined ? findTaskSetUp(calls.fn, args) : [];
  if (steps.length === 0) return packCalls(calls, context);
  const saved = new SavedValues((value) => value instanceof RemoteValue);
  const copied = saved.take({ calls, steps });
  saved.setUp = copied.steps;
  return packCalls(copied.calls, { ...context, saved });
}

/**
 * Retries packing until all futures in the calls have keys. Retries use saved values, so they do not see
 * later changes to the arguments.
 */
export async function packWhenKeysKnown<C extends CallsToPack>(
  calls: C,
  context: PackContext,
  attempt: (calls: C, context: PackContext) => PackingAttempt | Promise<PackingAttempt>,
): Promise<PackedCalls> {
  let { saved } = context;
  let currentCalls = calls;
  const name = (value: RemoteValue) => {
    const keyOrPromise = context.name(value);
    if (typeof keyOrPromise !== "string" && saved === undefined) {
      saved = new SavedValues((each) => each instanceof RemoteValue);
      currentCalls = saved.take(currentCalls);
    }
    return keyOrPromise;
  };
  for (;;) {
    const { waitFor, ...packed } = await attempt(currentCalls, { ...context, name, saved });
    if (waitFor.length === 0) return packed;
    await Promise.all(waitFor);
  }
}

async function packOnce(calls: CallsToPack, context: PackContext): Promise<PackingAttempt> {
  const names = new ReferenceResolver(context);
  // Start both synchronously, so that both see the same values.
  const [packedArgs, { template, waitFor }] = await Promise.all([
    encodeItems(calls.callArgs, names),
    getTemplate(calls, context),
  ]);
  const warnings = [...template.warnings];
  for (const packed of packedArgs)
    if (packed.warnings.length > 0) warnings.push(...packed.warnings);
  const setUp = context.saved?.setUp;
  return {
    ...{ template, packedArgs, waitFor: [...names.waitFor, ...waitFor] },
    warnings: setUp
      ? warnings.filter(({ code }) => !isCoveredBySetUp(code, setUp.length > 0))
      : warnings,
  };
}

/**
 * Whether a warning is redundant, because `findSetUp` has already sent, rejected or ruled out the state that it is
 * about.
 */
const isCoveredBySetUp = (code: FunctionWarning["code"], hasSteps: boolean): boolean =>
  ["ASSIGNS_CAPTURE", "SHARED_MEMORY", "USER_GLOBAL"].includes(code) ||
  (code === "CHANGED_MODULE" && hasSteps);

async function getTemplate(calls: CallsToPack, context: PackContext): Promise<TemplateAttempt> {
  const arity = calls.callArgs[0]?.length ?? 0;
  const byArity = context.templates?.get(calls.fn) ?? new Map<number, Promise<TemplateAttempt>>();
  const templatePromise = byArity.get(arity) ?? newTemplate(calls, arity, context);
  context.templates?.set(calls.fn, byArity.set(arity, templatePromise));
  const attempt = await templatePromise;
  if (attempt.waitFor.size > 0) byArity.delete(arity);
  return attempt;
}

async function newTemplate(
  { fn, shared }: CallsToPack,
  arity: number,
  context: PackContext,
): Promise<TemplateAttempt> {
  const names = new ReferenceResolver(context);
  const args = [...Array.from({ length: arity }, (_, at) => item(at)), ...shared];
  return {
    template: await encodeTemplate(
      { fn, args, stored: context.stored, setUp: context.setUp },
      names,
    ),
    waitFor: names.waitFor,
  };
}
