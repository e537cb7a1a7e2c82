// Restores the resources, limits and retries of a resumed run from `provenance.json`, which records them for each
// session (start or resume) in every release. Clients and addresses are never restored. `earlierOptions` reads them,
// and `resumedOptions` merges them with the options given now.

import { inspect } from "node:util";
import { currentClient } from "@acme/futures";
import type { RunPaths } from "@acme/runs";
import { fullSessions } from "@acme/runs";
import { computeOptionNames, isInMilliseconds, mapOptions, spellingFor } from "@acme/runtime/text";
import { definedOnly } from "@acme/runtime/values";
import type { CallRequests } from "../inputs/call-requests.js";
import { ownedClusterOptions, submissionOptionNames } from "./cluster-options.js";
import type { ComputeMapOptions } from "./compute-options.js";
import { isCallValues, type WithPerCall } from "./per-call-options.js";

type SpecifiedOptions = WithPerCall<ComputeMapOptions>;

const clusterOptionNames = [...ownedClusterOptions, "setupTimeout", "local"] as const;

const storedOptionNames = computeOptionNames((option) => option.kept);

/** The options that make acme run something, and that are therefore not taken from other users' sessions. */
const executedOptionNames = ["prologue", "jobOptions", "python"];

/** Each row names an option, followed by the earlier options that are dropped when it is given. */
const supersededOptions = [
  ["cleanupPayload", "container"],
  ["memPerCall", "memPerWorker", "memoryBytes"],
  ["memPerWorker", "memPerCall"],
  ["memoryBytes", "memPerCall"],
  ["slots", "cpusPerCall"],
] as const;

/** Merges the options of the run's earlier sessions. Later sessions take precedence. */
export async function earlierOptions(paths: RunPaths): Promise<ComputeMapOptions> {
  let options: ComputeMapOptions = {};
  for (const session of await fullSessions(paths)) {
    const storedEntries = Object.entries(session.options ?? {}).filter(([name, value]) => {
      if (session.isAdopted && executedOptionNames.includes(name)) return false;
      // Skip null, which is how JSON stores Infinity.
      return value !== null && storedOptionNames.some((one) => one === name);
    });
    // Use only the latest `allocation`: every session records this option, even if it was inherited.
    options = override(omitOptions(options, ["allocation"]), Object.fromEntries(storedEntries));
  }
  return options;
}

function override<O extends SpecifiedOptions>(earlier: O, overrides: O): O {
  // Drop the earlier cluster options when a run moves between this machine and a batch system, because the
  // sizes would not fit.
  const targetsBatchSystem =
    (overrides.partition ?? overrides.batchSystem) !== undefined || overrides.allocation;
  const isLocal = overrides.local ?? (!targetsBatchSystem && earlier.local === true);
  const base =
    isLocal === (earlier.local === true) ? earlier : omitOptions(earlier, clusterOptionNames);
  const supersededNames = supersededOptions.flatMap(([name, ...others]) =>
    overrides[name] ? others : [],
  );
  return { ...omitOptions(base, supersededNames), ...definedOnly(overrides) };
}

const omitOptions = <O extends SpecifiedOptions>(options: O, names: readonly string[]): O =>
  Object.fromEntries(Object.entries(options).filter(([name]) => !names.includes(name))) as O;

/** The environment in which a run is resumed. */
export interface ResumeContext {
  /** Whether this process is inside a SLURM allocation. */
  readonly inAllocation: boolean;
}

/**
 * Returns the earlier options that still apply. Drops the job submission options if the run will use an
 * allocation, and `allocation` otherwise.
 */
function applicableOptions(
  earlier: SpecifiedOptions,
  newOptions: SpecifiedOptions,
  context: ResumeContext,
) {
  const describesJobs = submissionOptionNames.some((name) => newOptions[name] !== undefined);
  const staysInAllocation = earlier.allocation === true && context.inAllocation && !describesJobs;
  return omitOptions(
    earlier,
    (newOptions.allocation ?? staysInAllocation) ? submissionOptionNames : ["allocation"],
  );
}

/**
 * Merges the recorded options of a resumed run with the given options, which take precedence.
 *
 * @param requests - the per-call values of the latest session
 * @returns the options, and a message that lists the reused options, if any
 */
export function resumedOptions(
  recorded: ComputeMapOptions,
  newOptions: SpecifiedOptions,
  context: ResumeContext = { inAllocation: Boolean(process.env.SLURM_JOB_ID) },
  requests?: CallRequests,
): { readonly options: SpecifiedOptions; readonly note: string | undefined } {
  const earlier = override(recorded, { ...requests } as unknown as SpecifiedOptions);
  const hasCluster = !newOptions.local && (newOptions.client ?? currentClient()) !== undefined;
  const base = hasCluster
    ? omitOptions(earlier, clusterOptionNames)
    : applicableOptions(earlier, newOptions, context);
  const options = override(base, newOptions);
  const names = storedOptionNames.filter(
    (name) => newOptions[name] === undefined && options[name] !== undefined,
  );
  const texts = optionTexts(options, names, newOptions);
  return { options, note: texts.length === 0 ? undefined : `as before: ${texts.join(", ")}` };
}

/** The options and per-call values of one session of a run. */
interface SessionOptions {
  readonly options: ComputeMapOptions;
  readonly requests: CallRequests | undefined;
}

/** The options that decide whether a call fits its job. */
const sizeOptionNames = [
  ...["memPerCall", "memPerWorker", "walltime", "maxMem", "maxWalltime"],
  ...["cpusPerCall", "gpusPerCall", "partition"],
] as const;

/**
 * Returns a warning that lists the resource options that were given earlier but not now, or undefined if
 * there are none. Unlike a resumed map, a map that is started again does not inherit options.
 */
export function defaultSizesNote(
  earlier: SessionOptions,
  current: SessionOptions,
): string | undefined {
  const newOptions = { ...current.options, ...current.requests } as unknown as SpecifiedOptions;
  const { options } = resumedOptions(earlier.options, newOptions, undefined, earlier.requests);
  const omittedNames = sizeOptionNames.filter(
    (name) => newOptions[name] === undefined && options[name] !== undefined,
  );
  if (omittedNames.length === 0) return undefined;
  const texts = omittedNames.flatMap((name) =>
    isCallValues(options[name])
      ? `${spellingFor(newOptions.advice)(name)} of each call`
      : optionTexts(options, [name], newOptions),
  );
  const pronoun = omittedNames.length === 1 ? "it" : "them";
  return (
    `this run was started earlier with ${texts.join(", ")}; without ${pronoun}, the calls that are left ` +
    `fall back to the defaults: give ${pronoun} again if the calls need ${pronoun}`
  );
}

function optionTexts(
  options: SpecifiedOptions,
  names: readonly (keyof SpecifiedOptions)[],
  newOptions: SpecifiedOptions,
): string[] {
  const spell = spellingFor(newOptions.advice);
  return names.map((name) => {
    const value = options[name];
    if (isCallValues(value)) {
      if (value.column === undefined) return `${spell(name)} of each call`;
      return `${spell(name)} '{${value.column}}' (the stored values; acme map reads the table again)`;
    }
    if (name === "local") return value ? spell("local: true", "--local") : "local: false";
    if (name === "observe")
      return value
        ? spell("observe: true", "observation")
        : spell("observe: false", "--no-observe");
    if (name === "allocation") return spell("allocation: true", "--allocation");
    // Flags and Python's keywords take seconds.
    const isSeconds =
      isInMilliseconds(name) &&
      mapOptions[name].flag !== undefined &&
      (newOptions.advice === "shell" || newOptions.advice === "python");
    return `${spell(name)} ${inspect(isSeconds ? Number(value) / 1_000 : value)}`;
  });
}
