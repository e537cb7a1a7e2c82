// Creates the map of a Python function for `acme map`. Its inputs keep their floats, except when it resumes a
// run of an earlier release, which passed `1.0` as an int: that run keeps its stored types until it is updated.
import { isDeepStrictEqual } from "node:util";
import { calledFromShell, Each, type ParallelMap, Shared, storedShellRun } from "@acme/map";
import { isPlainObject, withPlainNumbers } from "@acme/runtime/values";
import { countNamedArguments } from "./map-inputs.js";
import type { MapFlags } from "./map-options.js";

type AnyFunction = (...args: unknown[]) => unknown;
type AnyMap = ParallelMap<readonly unknown[], unknown>;

interface MapParts {
  readonly fn: AnyFunction;
  /** The arguments returned by `readInputs`. */
  readonly inputs: readonly unknown[];
  readonly createMap: (fn: AnyFunction, inputs: readonly unknown[]) => AnyMap;
}

/** Creates the map, and warns if it keeps the ints of an earlier release. */
export async function pythonMap(
  { fn, inputs, createMap }: MapParts,
  flags: MapFlags,
  warn: (message: string) => void,
): Promise<AnyMap> {
  const { calls } = createMap(fn, inputs);
  const isUpdate = flags.update || flags.dryRun;
  const legacyCalls = isUpdate ? undefined : await readLegacyCalls(fn, flags.outputDir);
  const resumesLegacyRun = legacyCalls && isDeepStrictEqual(legacyCalls, withPlainNumbers(calls));
  if (!resumesLegacyRun)
    return createMap(calledFromShell(fn, calls, countNamedArguments(flags.inputs)), inputs);
  if (!isDeepStrictEqual(legacyCalls, calls)) {
    warn(
      `${flags.outputDir} was started by an earlier version, which passed floats such as 1.0 as ints. ` +
        "Its calls keep those types; add --update to compute the affected ones again with floats",
    );
  }
  return createMap(calledFromShell(fn, calls, undefined), inputs.map(withoutFloats));
}

/** Returns the stored calls if the folder has a run from a release that passed `1.0` as an int. */
async function readLegacyCalls(fn: AnyFunction, folder: string | undefined) {
  if (folder === undefined) return undefined;
  const run = await storedShellRun(folder, fn.name);
  return run?.namedArguments === undefined ? run?.calls() : undefined;
}

function withoutFloats(input: unknown): unknown {
  if (input instanceof Each) return new Each(input.values?.map(withPlainNumbers));
  if (input instanceof Shared) return new Shared(withPlainNumbers(input.value));
  if (!isPlainObject(input)) return input;
  const fields = Object.entries(input).map(([name, field]) => [name, withoutFloats(field)]);
  return Object.fromEntries(fields);
}
