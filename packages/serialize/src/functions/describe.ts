// Decides how to serialize a function: as a built-in name, as a module export, or as source with captured
// values. Descriptions of frequently sent functions are reused.
//
// The entry point is `describeFunction`. It first tries the cases that need no inspection, then the cache
// (description.ts), and only then examines the function through V8.

import { types } from "node:util";
import { orElse } from "@acme/runtime/values";
import { builtinReference } from "../inspect/builtins.js";
import { functionName, inspectFunction } from "../inspect/inspector.js";
import { locateFunction, type ReachedFunction } from "../inspect/located-function.js";
import { isPromise, type MaybePromise, whenReady } from "../maybe-promise.js";
import { firstSeenHash } from "../modules/versions.js";
import { FunctionShipError } from "../ship-error.js";
import { countSend, type Description, type DescriptionCacheEntry } from "./description.js";
import {
  getSendMode,
  importedName,
  isByValueModule,
  knownBinding,
  optionsVersion,
  perWorkerFactory,
} from "./function-options.js";
import { moduleWarnings, sourceWarnings } from "./function-warnings.js";
import { findReference, staticExport } from "./imports.js";
import { sourceCode } from "./source-code.js";

/** Replaces a function's captured values in its description, for example with saved copies. */
type CaptureMapper = (values: readonly unknown[]) => readonly unknown[];

const presetDescriptions = new WeakMap<object, Description>();

/** Presets the description of `target`, a placeholder for source code that is not a function in this process. */
export function describeAs(target: object, description: Description): void {
  presetDescriptions.set(target, description);
}

/** Describes a function or class reached by `path`. */
export function describeFunction(
  target: object,
  path: readonly string[],
  mapValues: CaptureMapper = (values) => values,
): MaybePromise<Description> {
  if (types.isProxy(target)) {
    throw new FunctionShipError("PROXY", {
      what: "the function is a Proxy, whose handler exists only in this process",
      hint: "pass the function behind it",
      path,
    });
  }
  const preset = presetDescriptions.get(target);
  if (preset !== undefined) return mapCaptures(preset, mapValues);
  const name = functionName(target);
  const imported = importedName(target);
  if (imported !== undefined) {
    const { url, name: exported } = imported;
    const sha256 = firstSeenHash(url) ?? null;
    const record = { name, url, path: [exported], format: "esm", sha256 } as const;
    return { kind: "reference", record, warnings: [] };
  }
  const factory = perWorkerFactory(target);
  if (factory !== undefined) {
    mapValues([factory]);
    return { kind: "perWorker", factory, key: null };
  }
  const binding = knownBinding(target);
  if (binding !== undefined)
    return mapCaptures({ kind: "bound", self: null, ...binding }, mapValues);
  const reference = builtinReference(target);
  if (reference !== undefined) return { kind: "builtin", reference };
  const cacheEntry = countSend(target);
  const describe = (): MaybePromise<Description> => {
    const cached = cacheEntry.cachedDescription();
    return cached === undefined
      ? examine(target, path, { mapValues, sendings: cacheEntry })
      : mapCaptures(cached, mapValues);
  };
  return cacheEntry.pendingSearch()?.then(describe, describe) ?? describe();
}

/** Applies `mapValues` to the values in a description. */
function mapCaptures(description: Description, mapValues: CaptureMapper): Description {
  if (description.kind === "bound") {
    const [target, self, ...args] = mapValues([
      description.target,
      description.self,
      ...description.args,
    ]);
    return { kind: "bound", target: target as object, self, args };
  }
  if (description.kind !== "source") return description;
  const { captures } = description;
  const mappedValues = mapValues(captures.values.map(({ value }) => value));
  const values = captures.values.map((held, at) => ({ ...held, value: mappedValues[at] }));
  return { ...description, captures: { ...captures, values } };
}

interface ExamineContext {
  readonly mapValues: CaptureMapper;
  readonly sendings: DescriptionCacheEntry;
}

/** Inspects the function through V8, which takes a few tenths of a millisecond. */
function examine(
  target: object,
  path: readonly string[],
  context: ExamineContext,
): MaybePromise<Description> {
  const inspected = inspectFunction(target);
  if (inspected.bound !== undefined) {
    const description = { kind: "bound", ...inspected.bound } as const;
    context.sendings.record(description);
    return mapCaptures(description, context.mapValues);
  }
  const located = locateFunction(target, inspected);
  if (located !== undefined && !located.url.startsWith("node:")) {
    return describeFromScript(target, { located, path }, context);
  }
  throw new FunctionShipError("NATIVE_CODE", {
    what: `function '${functionName(target)}' is native code, or node's own, and no global or node: module has it`,
    hint: "wrap it: () => theFunction(...), with the module it comes from imported",
    path,
  });
}

/** Describes a function whose source is in a script. */
function describeFromScript(
  target: object,
  reached: ReachedFunction,
  { mapValues, sendings }: ExamineContext,
): MaybePromise<Description> {
  const { located } = reached;
  const choice = getSendMode(target);
  const isByValue = choice === "value" || (choice === undefined && isByValueModule(located.url));
  const referenceSearch = isByValue ? undefined : findReference(target, located);
  // Capture the variables now, because they may change during the asynchronous module search.
  const earlyDescription = isPromise(referenceSearch) ? describeEarly(target, reached) : undefined;
  const mappedEarly = earlyDescription && mapCaptures(earlyDescription, mapValues);
  const version = optionsVersion();
  const described = whenReady(referenceSearch, (record): Description => {
    const description: Description =
      record === undefined
        ? (earlyDescription ?? describeSource(target, reached))
        : { kind: "reference", record, warnings: moduleWarnings(located, true) };
    if (version === optionsVersion()) sendings.record(description);
    return record === undefined
      ? (mappedEarly ?? mapCaptures(description, mapValues))
      : description;
  });
  if (isPromise(described) && earlyDescription === undefined) sendings.recordSearch(described);
  return described;
}

/** Describes a function by value in advance, if its module is unlikely to export it. */
function describeEarly(target: object, reached: ReachedFunction): Description | undefined {
  const { located } = reached;
  if (located.around.length === 0 || staticExport(located) !== undefined) return undefined;
  // Ignore errors, which do not matter if the function turns out to be exported.
  return orElse(() => describeSource(target, reached), undefined);
}

function describeSource(target: object, { located, path }: ReachedFunction): Description {
  const { location } = located;
  if (getSendMode(target) === "reference") {
    throw new FunctionShipError("NOT_IMPORTABLE", {
      what: `the function at ${location} should be sent by reference, but no module exports it`,
      hint: "export it from a module other than the main one, or leave out { by: 'reference' }",
      path,
      location,
    });
  }
  const name = functionName(target);
  const currentPath = [...path, `function '${name || "<anonymous>"}' (${location})`];
  const code = sourceCode({ located, path: currentPath }, name, target);
  const { record, captures } = code;
  return { kind: "source", record, located, captures, warnings: sourceWarnings(located, code) };
}
