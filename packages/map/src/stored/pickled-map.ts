// Builds the function of a map that Python has pickled. Also keeps the map's description in the format of
// an earlier release, which is needed to recognize the runs of that release.

import {
  computedUnder,
  type Dependency,
  type ObservedLine,
  type ResultInfo,
  wholeRun,
} from "@acme/changes";
import type { AnyFunction } from "@acme/futures";
import { pythonFromText } from "@acme/futures";
import type { PickledMap } from "@acme/protocol";
import type { Inputs } from "../inputs/inputs.js";
import { labelledInputs } from "../inputs/labelled-inputs.js";
import { importsFromKernel } from "../python/interpreter.js";

interface LegacyMap {
  /** The code's fingerprints, or undefined if that release could not have run this code. */
  readonly parts: Readonly<Record<string, string>> | undefined;
  readonly inputs: Inputs;
  /** The settings that its results may depend on, and that it did not record. */
  readonly adopted: readonly Dependency[];
}

const legacyMaps = new WeakMap<AnyFunction, LegacyMap>();

export function pickledFunction(map: PickledMap): AnyFunction {
  const { name, imports, pickled, count, former } = map;
  const text = imports.map((module) => `import ${module}\n`).join("");
  const fn = pythonFromText({ text, filename: "<pickled function>", name, pickled });
  if (map.searched !== undefined) importsFromKernel.set(pickled, map.searched);
  if (former !== undefined) {
    const legacyArguments = map.arguments.map((one) => ({
      ...one,
      references: former.references[one.name] ?? [],
    }));
    legacyMaps.set(fn, {
      parts: former.parts,
      inputs: labelledInputs(count, legacyArguments),
      adopted: (former.settings ?? []).map((one) => [
        "setting",
        one,
        pickled.settings?.[one] ?? "",
      ]),
    });
  }
  return fn;
}

/** Returns the map in the format of the earlier release that started its run, or undefined if none did. */
export const getLegacyMap = (fn: AnyFunction): LegacyMap | undefined => legacyMaps.get(fn);

/** Returns the observations by which the results of an earlier release depend on today's settings from now on. */
export function adoptedSettings(
  fn: AnyFunction,
  results: Iterable<ResultInfo>,
  cwd: string,
): ObservedLine[] {
  const common = legacyMaps.get(fn)?.adopted ?? [];
  const revisions = new Set(common.length === 0 ? [] : Array.from(results, computedUnder));
  const line = { state: "failed", i: wholeRun, cwd, t: Date.now(), common } as const;
  return Array.from(revisions, (revision) => ({ ...line, revision }));
}
