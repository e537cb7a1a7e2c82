// Up to 0.2.0, `acme map` passed `1.0` to a Python function as an int. Such a run keeps its stored types until it is
// updated, so that it can be resumed without computing any call again.
import { isDeepStrictEqual } from "node:util";
import { Each, Shared, storedShellRun } from "@acme/map";
import { isPlainObject, withPlainNumbers } from "@acme/runtime/values";
import type { MapFlags } from "../map-options.js";

/** Whether the folder has such a run with these calls. Warns if that changes any of their values. */
export async function keepsFloatsAsInts(
  { name, calls }: { readonly name: string; readonly calls: readonly unknown[] },
  { outputDir, update, dryRun }: MapFlags,
  warn: (message: string) => void,
): Promise<boolean> {
  if (outputDir === undefined || update || dryRun) return false;
  const run = await storedShellRun(outputDir, name);
  const storedCalls = run?.namedArguments === undefined ? await run?.calls() : undefined;
  if (!isDeepStrictEqual(storedCalls, withPlainNumbers(calls))) return false;
  if (!isDeepStrictEqual(storedCalls, calls)) {
    warn(
      `${outputDir} was started by an earlier version, which passed floats such as 1.0 as ints. ` +
        "Its calls keep those types; add --update to compute the affected ones again with floats",
    );
  }
  return true;
}

export function withoutFloats(input: unknown): unknown {
  if (input instanceof Each) return new Each(input.values?.map(withPlainNumbers));
  if (input instanceof Shared) return new Shared(withPlainNumbers(input.value));
  if (!isPlainObject(input)) return input;
  const fields = Object.entries(input).map(([name, field]) => [name, withoutFloats(field)]);
  return Object.fromEntries(fields);
}
