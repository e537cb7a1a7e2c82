// Up to version 0.5.0, the calls of a Python map could get copies of one random generator, and so draw the same
// numbers. Calls now get a random stream each. `copiedGenerator` checks whether old stored results may be affected.

import { getPickled, getPythonInfo } from "@acme/futures";
import type { StoredResult } from "@acme/runs";
import type { MapInFolder } from "../options/compute-options.js";
import { RepeatedDraws } from "../report/repeated-draws.js";

/**
 * Whether each call gets its own random stream. That holds for Python functions, except in joblib's calls, on Dask's
 * workers, and if an earlier version has pickled the function.
 */
export function hasStreams({ fn, options }: MapInFolder): boolean {
  if (getPythonInfo(fn) === undefined || typeof options.python !== "string") return false;
  const pickled = getPickled(fn);
  return pickled === undefined || pickled.streams !== undefined;
}

/**
 * Returns the name of a generator whose numbers the stored results may share, or undefined. Versions up to 0.5.0
 * recorded only draws from the generators of modules.
 */
export function copiedGenerator(
  map: MapInFolder,
  results: ReadonlyMap<number, Partial<StoredResult>>,
): string | undefined {
  if (!hasStreams(map) || results.size < 2) return undefined;
  const draws = new RepeatedDraws();
  for (const [id, { entry }] of results) draws.add(id, entry?.randomStates);
  return draws.repeat?.generator ?? getPickled(map.fn)?.streams?.generators[0];
}
