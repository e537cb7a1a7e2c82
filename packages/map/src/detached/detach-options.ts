// Defines the options that apply only to a detached run, and stores them so that a resumed run can reuse
// them.
import { inspect } from "node:util";
import { publishBytes } from "@acme/hdf5";
import { privateFile, type RunPaths } from "@acme/runs";
import { type Frontend, type MapOptionWith, mapOptions, spellingFor } from "@acme/runtime/text";
import { definedOnly } from "@acme/runtime/values";
import { readJson } from "../status/records.js";
import { findOtherOwner } from "../status/run-author.js";

/** The options of {@link ParallelMap.detach} that `compute()` does not have. */
export interface DetachOnlyOptions {
  /**
   * Shell command to run once when the run ends, whatever the outcome. It receives a summary on stdin and the variables
   * `ACME_RUN_STATE`, `ACME_RUN_FOLDER`, `ACME_CONTAINER`, `ACME_CALLS`, `ACME_DONE` and `ACME_FAILED`.
   */
  readonly thenCommand?: string | undefined;
  /** Where the coordinator runs: in one of the jobs if possible (default), or in a background process (`"here"`). */
  readonly coordinator?: "job" | "here" | undefined;
  /** Adds a job without a worker that may coordinate, with these directives in place of `jobOptions`. */
  readonly coordinatorOptions?: string | readonly string[] | undefined;
  /** @internal Set by `acme sbatch`, which reports the submission itself, apart from warnings. */
  readonly script?: ScriptSubmission | undefined;
}

interface ScriptSubmission {
  readonly outcomeJob: string | undefined;
  /** Whether it has `--dependency`, whose outcome job compares the results after the earlier job. */
  readonly hasDependency?: boolean | undefined;
  /** The positions of the only calls that are computed, and that decide the outcome. By default, all. */
  readonly only?: readonly number[] | undefined;
}

const storedOptionNames = Object.entries(mapOptions)
  .filter(([, { target, kept }]) => target === "detach" && kept)
  .map(([name]) => name as MapOptionWith<{ target: "detach" }>);

/** The file is private, since a shell command may hold a password. */
export const storeDetachOptions = (
  paths: RunPaths,
  { script: _, ...options }: DetachOnlyOptions,
): Promise<unknown> =>
  publishBytes(paths.detachOptions, [Buffer.from(JSON.stringify(options))], privateFile);

/** Fills in missing options from the last submission. Also returns a note on which were reused or could not be. */
export function withEarlierOptions(
  paths: RunPaths,
  requested: DetachOnlyOptions,
  frontend: Frontend,
): { readonly options: DetachOnlyOptions; readonly note: string | undefined } {
  // Do not reuse another user's options: their `thenCommand` would run under the current user's account.
  const owner = findOtherOwner([paths.detachOptions]);
  if (owner !== undefined)
    return { options: requested, note: `not taken over from ${owner}: the options for detaching` };
  const storedOptions = readJson<DetachOnlyOptions>(paths.detachOptions);
  if (storedOptions === undefined) return { options: requested, note: undefined };
  const names = storedOptionNames.filter(
    (name) => requested[name] === undefined && Boolean(storedOptions[name]),
  );
  if (names.length === 0) return { options: requested, note: undefined };
  const spell = spellingFor(frontend);
  const text = names.map((name) => `${spell(name)} ${inspect(storedOptions[name])}`).join(", ");
  const reusedOptions = Object.fromEntries(names.map((name) => [name, storedOptions[name]]));
  return { options: { ...reusedOptions, ...definedOnly(requested) }, note: `as before: ${text}` };
}
