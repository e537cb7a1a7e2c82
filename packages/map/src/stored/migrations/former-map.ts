// The fingerprints of Python's functions and values differ between releases, and can only be made from the objects. So
// for a run that an earlier release began, Python also describes the map as that release would have. This file keeps
// that description, by which the run's code and calls are recognized.

import {
  computedUnder,
  type Dependency,
  type ObservedLine,
  type ResultInfo,
  wholeRun,
} from "@acme/changes";
import type { AnyFunction } from "@acme/futures";
import type { PickledMap } from "@acme/protocol";
import type { Inputs } from "../../inputs/inputs.js";
import { labelledInputs } from "../../inputs/labelled-inputs.js";

interface FormerMap {
  /** The code's fingerprints, or undefined if that release could not have run this code. */
  readonly parts: Readonly<Record<string, string>> | undefined;
  readonly inputs: Inputs;
  /** The settings that its results may depend on, and that it did not record. */
  readonly adopted: readonly Dependency[];
}

const formerMaps = new WeakMap<AnyFunction, FormerMap>();

export function keepFormerMap(fn: AnyFunction, map: PickledMap): void {
  const { pickled, count, former } = map;
  if (former === undefined) return;
  const formerArguments = map.arguments.map((one) => ({
    ...one,
    references: former.references[one.name] ?? [],
  }));
  formerMaps.set(fn, {
    parts: former.parts,
    inputs: labelledInputs(count, formerArguments),
    adopted: (former.settings ?? []).map((one) => ["setting", one, pickled.settings?.[one] ?? ""]),
  });
}

/** Returns the map in the format of the earlier release that started its run, or undefined if none did. */
export const getFormerMap = (fn: AnyFunction): FormerMap | undefined => formerMaps.get(fn);

/** Returns the observations by which the results of an earlier release depend on today's settings from now on. */
export function adoptedSettings(
  fn: AnyFunction,
  results: Iterable<ResultInfo>,
  cwd: string,
): ObservedLine[] {
  const common = formerMaps.get(fn)?.adopted ?? [];
  const revisions = new Set(common.length === 0 ? [] : Array.from(results, computedUnder));
  const line = { state: "failed", i: wholeRun, cwd, t: Date.now(), common } as const;
  return Array.from(revisions, (revision) => ({ ...line, revision }));
}
