// Workers observe which files each call uses, but that is not always possible, as on Dask's workers or in MPI
// processes. This file predicts from a map's function and options whether its calls can be observed, and gives the
// reason (a "gap") if not.
import { observationOff, observerLibrary, observerLimits } from "@acme/calls";
import { loadConfig } from "@acme/config";
import { getPythonInfo } from "@acme/futures";
import { commandSpec } from "../command/command.js";
import type { ComputeMapOptions, MapDefinition } from "../options/compute-options.js";

export const isObservationOn = ({ observe }: Pick<ComputeMapOptions, "observe">): boolean =>
  observe ?? loadConfig().getBoolean("map.observe", true);

export const runsOnDask = ({ fn, options }: MapDefinition): boolean =>
  getPythonInfo(fn) !== undefined && typeof options.python !== "string";

const isJavaScript = ({ fn }: MapDefinition): boolean =>
  commandSpec(fn) === undefined && getPythonInfo(fn) === undefined;

/** Returns why workers cannot observe this map's calls at all, or undefined if they can. */
export function gapOfAllCalls(map: MapDefinition): string | undefined {
  if (runsOnDask(map)) return "the calls ran on Dask's workers";
  if (!isJavaScript(map)) return undefined;
  if (map.isHere) return "the calls ran in the submitting process";
  return map.options.ranks === undefined ? undefined : "the calls ran in MPI processes";
}

/**
 * Returns why the calls of a map are not expected to be fully observed, if so. This compiles the library if
 * need be, for the nodes that have no compiler.
 */
export function expectedGap(map: MapDefinition): string | undefined {
  if (runsOnDask(map) || isJavaScript(map)) return gapOfAllCalls(map);
  const library = isObservationOn(map.options) ? observerLibrary() : observationOff;
  return typeof library === "string" ? library : undefined;
}

/**
 * Returns how many observed entries each call may record.
 *
 * @param count - the number of calls; infinite for inputs from a generator
 */
export const entriesPerCall = (count: number): number =>
  Math.max(Math.floor(observerLimits.entriesPerRun / count), observerLimits.leastEntriesPerCall);
