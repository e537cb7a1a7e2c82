// `compareInputs` compares a map's inputs with those of the stored run. It finds which calls were added, removed or
// moved, and describes that for the user. Calls are matched one by one, by the fingerprints of `call-keys.ts`, only
// if the checksums of the whole inputs differ.

import { hash } from "node:crypto";
import { type MatchedCalls, matchCalls, taskIdAt } from "@acme/changes";
import { ArgumentError } from "@acme/protocol";
import type { EncodedInputs, Move, StoredRun } from "@acme/runs";
import { pluralize } from "@acme/runtime/text";
import { InputsChangedError } from "../errors/map-errors.js";
import { type Inputs, makeInputs } from "../inputs/inputs.js";
import { referencesAt, sharedReferences } from "../inputs/labelled-inputs.js";
import { range } from "../inputs/ranges.js";
import type { MapDefinition } from "../options/compute-options.js";
import { callKeys } from "../stored/call-keys.js";
import { getFormerMap } from "../stored/migrations/former-map.js";
import {
  describeArgumentChange,
  type PickledPair,
  partialCompareWarning,
} from "../stored/pickled-changes.js";
import { inputsToCompare } from "../stored/restore-run.js";
import type { EarlierArguments } from "./config-arguments.js";
import { usedPartOfArguments } from "./used-fields.js";

export interface InputsComparison extends MatchedCalls {
  /** Phrases that describe the differences. Empty if the calls and their order are the same. */
  readonly differences: readonly string[];
  /** Why inputs that the user may not have changed count as new. */
  readonly warnings: readonly string[];
  /** A hash of the calls' keys, if there are differences. */
  readonly identity?: string | undefined;
  /** Whether the stored inputs must be replaced. */
  readonly isRevised: boolean;
}

interface StoredRunContext {
  readonly storedRun: StoredRun;
  readonly move: Move | undefined;
  readonly pickled?: PickledPair | undefined;
  readonly earlier?: EarlierArguments | undefined;
}

/** @throws ArgumentError, InputsChangedError where calls cannot be matched */
export async function compareInputs(
  { fn, inputs, options }: Pick<MapDefinition, "fn" | "inputs" | "options">,
  { facts }: EncodedInputs,
  { storedRun, move, pickled, earlier }: StoredRunContext,
): Promise<InputsComparison> {
  const { run, paths, calls } = storedRun;
  const { update, plan, redo } = options.resume ?? {};
  if (inputs.isLazy && !inputs.growing && (update || plan || redo !== undefined)) {
    throw new ArgumentError(
      "inputs that can be read only once cannot be matched with those of a run before calls begin: " +
        "to update it, plan it or redo calls, give them as a list, as in [...generator()]",
    );
  }
  const isNew = run.code.length === 0;
  const needsKeys = !inputs.isLazy && !facts.stored;
  if (facts.sha256 === run.inputs.sha256) {
    const keys = isNew && needsKeys ? await callKeys(inputs) : calls.keys;
    const added = new Set(isNew && !inputs.isLazy && (plan || update) ? range(inputs.count) : []);
    const noChanges = { added, returned: new Map<number, number>(), dropped: [] };
    const { ids, removed } = calls;
    return {
      ids,
      removed,
      ...noChanges,
      keys,
      firstChanged: undefined,
      differences: [],
      warnings: [],
      isRevised: false,
    };
  }
  const storedCountText = run.count === null ? "any number of calls" : pluralize(run.count, "call");
  const countsText = `${storedCountText} then, ${inputs.count} now`;
  const hasCountChanged = inputs.count !== (run.count ?? Number.POSITIVE_INFINITY);
  const storedInputs = run.inputs.stored ? await inputsToCompare(storedRun) : undefined;
  const earlierKeys = storedInputs === undefined ? calls.keys : await callKeys(storedInputs);
  if (earlierKeys === undefined || inputs.isLazy) {
    const reason = "calls cannot be matched where inputs are not stored or come from a generator";
    throw new InputsChangedError(
      paths.folder,
      `${hasCountChanged ? countsText : "their checksum differs"}; ${reason}`,
    );
  }
  const movedKeys =
    storedInputs && move && (await callKeys(await inputsToCompare(storedRun, move)));
  const keys = await callKeys(inputs);
  const usedPart = await usedPartOfArguments({ fn, options }, storedRun);
  const usedKeys = usedPart && storedInputs && (await callKeys(storedInputs, usedPart));
  const revision = run.revision ?? 0;
  const storedCalls = { ...calls, keys: earlierKeys, movedKeys, usedKeys, revision };
  const formerInputs = getFormerMap(fn)?.inputs;
  const otherKeys =
    earlier && storedInputs
      ? await keysWithEarlier(inputs, storedInputs, earlier)
      : (formerInputs ?? usedPart) && (await callKeys(formerInputs ?? inputs, usedPart));
  const matched = matchCalls(storedCalls, keys, otherKeys);
  const differences = describeDifferences(matched, hasCountChanged ? countsText : undefined);
  if (differences.length > 0 && storedInputs) {
    // Python values are identified by references, whose format differs between releases. Compare them in
    // the format that the stored run uses.
    const comparableInputs =
      pickled?.before.format === pickled?.now.format ? inputs : (formerInputs ?? inputs);
    const changes = await sharedChanges(storedInputs, comparableInputs, pickled);
    const sides = { before: storedInputs, now: comparableInputs, storedRun, pickled };
    if (changes.length === 0) changes.push(...describeReplacedInput(sides, matched));
    differences.unshift(...changes);
  }
  const hasOtherKeys = keys.some((key, at) => key !== earlierKeys[at]);
  // Labels can change even if the calls do not, for example when a data frame gets a new index.
  const isRevised = differences.length > 0 || hasOtherKeys || inputs.layout.isLabelled === true;
  const warnings = partialMatchWarnings(inputs, matched, pickled);
  const identity = differences.length === 0 ? undefined : hash("sha256", keys.join("\n"));
  return {
    ...matched,
    keys: needsKeys ? keys : undefined,
    differences,
    identity,
    warnings,
    isRevised,
  };
}

/** The keys that calls would have with the stored run's configs, if they use the same entries of those. */
async function keysWithEarlier(
  inputs: Inputs,
  stored: Inputs,
  { names, isSameCall }: EarlierArguments,
) {
  const old = Object.entries(sharedReferences(stored)).filter(([name]) => names.includes(name));
  const references = { ...sharedReferences(inputs), ...Object.fromEntries(old) };
  const keys = await callKeys(
    makeInputs({ ...inputs, shared: inputs.shared.with(-1, references) }),
  );
  return keys.map((key, at) => (isSameCall(at) ? key : ""));
}

/** Explains the first added call that cannot be matched with calls that are stored in another format. */
function partialMatchWarnings(
  inputs: Inputs,
  { ids = [], added, dropped }: MatchedCalls,
  pickled: PickledPair | undefined,
): string[] {
  if (pickled?.now.extended === undefined || dropped.length === 0) return [];
  for (const [at, id] of ids.entries()) {
    const texts = Object.entries(added.has(id) ? referencesAt(inputs, at) : {}).flatMap(
      ([name, reference]) => partialCompareWarning(name, reference.slice(1), pickled) ?? [],
    );
    if (texts.length > 0) return texts;
  }
  return [];
}

/** @param countsText - describes the old and new number of calls, if they differ */
function describeDifferences(matched: MatchedCalls, countsText: string | undefined): string[] {
  const { added, returned, dropped, firstChanged } = matched;
  const texts = [
    ...(added.size === 0 ? [] : [pluralize(added.size, "new input")]),
    ...(returned.size === 0 ? [] : [`${pluralize(returned.size, "earlier input")} added again`]),
    ...(dropped.length === 0 ? [] : [`${pluralize(dropped.length, "input")} removed`]),
  ];
  if (texts.length === 0) return firstChanged === undefined ? [] : ["their order has changed"];
  return [`${texts.join(", ")} (${countsText ?? `call ${firstChanged} has other arguments`})`];
}

/**
 * For a Python map, explains how the first added call differs from the first removed call, if that is not
 * obvious.
 */
function describeReplacedInput(
  sides: Omit<StoredRunContext, "move"> & { readonly before: Inputs; readonly now: Inputs },
  { ids = [], added, dropped }: MatchedCalls,
): string[] {
  const { before, now, storedRun, pickled } = sides;
  const newAt = ids.findIndex((id) => added.has(id));
  const oldAt = [...range(before.count)].find((at) => taskIdAt(storedRun.calls, at) === dropped[0]);
  if (pickled === undefined || newAt < 0 || oldAt === undefined) return [];
  const oldReferences = referencesAt(before, oldAt);
  return Object.entries(referencesAt(now, newAt)).flatMap(([name, newReference]) => {
    const text = describeArgumentChange(
      name,
      [oldReferences[name] ?? newReference, newReference],
      pickled,
    );
    return text === `${name} changed` ? [] : text;
  });
}

async function sharedChanges(
  before: Inputs,
  now: Inputs,
  pickled: PickledPair | undefined,
): Promise<string[]> {
  if (!before.layout.isLabelled || !now.layout.isLabelled) {
    const isSame = (await sharedKey(before)) === (await sharedKey(now));
    return isSame ? [] : ["the shared arguments have changed"];
  }
  const [oldReferences, newReferences] = [sharedReferences(before), sharedReferences(now)];
  // A name that appears on only one side was added, removed, or changed between shared and per-call.
  const names = Object.keys({ ...oldReferences, ...newReferences });
  return names.flatMap((name) =>
    oldReferences[name] === newReferences[name]
      ? []
      : describeArgumentChange(
          name,
          [oldReferences[name] ?? "", newReferences[name] ?? ""],
          pickled,
        ),
  );
}

/** The key of a single call that has only the shared values. */
async function sharedKey(inputs: Inputs): Promise<string | undefined> {
  const shared = inputs.shared.map((_, at) => ({ from: "shared", at }) as const);
  const layout = { ownCount: 0, arguments: shared };
  return (await callKeys(makeInputs({ ...inputs, count: 1, columns: [], layout })))[0];
}
