// What a resumed run takes from `provenance.json`, where every version has recorded it: its resources,
// limits and retries. Clients and addresses are never kept.

import { inspect } from "node:util";
import type { RunPaths } from "@acme/runs";
import { sessionsIn } from "@acme/runs";
import { computeOptionNames, isInMilliseconds, mapOptions, spellingFor } from "@acme/runtime/text";
import { definedOnly } from "@acme/runtime/values";
import { currentClient } from "../../current-client.js";
import type { CallRequests } from "../inputs/call-requests.js";
import { ofOwnCluster, ofSubmission } from "./cluster-options.js";
import type { ComputeMapOptions } from "./compute-options.js";
import { isCallValues, type WithPerCall } from "./per-call-options.js";

type Given = WithPerCall<ComputeMapOptions>;

const ofCluster = [...ofOwnCluster, "setupTimeout", "local"] as const;

const kept = computeOptionNames((option) => option.kept);

/** An option that is given now, and the earlier ones that it would contradict. */
const replacing = [
  ["cleanupPayload", "container"],
  ["memPerCall", "memPerWorker", "memoryBytes"],
  ["memPerWorker", "memPerCall"],
  ["memoryBytes", "memPerCall"],
  ["slots", "cpusPerCall"],
] as const;

/** What earlier starts of the run were given; the latest wins. */
export async function earlierOptions({ provenance }: RunPaths): Promise<ComputeMapOptions> {
  let options: ComputeMapOptions = {};
  for (const session of await sessionsIn(provenance)) {
    const given = Object.entries(session.options ?? {}).filter(([name, value]) => {
      // JSON has made null of Infinity.
      return value !== null && kept.some((one) => one === name);
    });
    // Each start records whether it ran in an allocation, also if it took that from an earlier one.
    options = override(without(options, ["allocation"]), Object.fromEntries(given));
  }
  return options;
}

function override<O extends Given>(earlier: O, given: O): O {
  // The size of batch jobs does not suit this machine, nor the other way round.
  const isElsewhere = (given.partition ?? given.batchSystem) !== undefined || given.allocation;
  const isLocal = given.local ?? (!isElsewhere && earlier.local === true);
  const base = isLocal === (earlier.local === true) ? earlier : without(earlier, ofCluster);
  const replaced = replacing.flatMap(([name, ...others]) => (given[name] ? others : []));
  return { ...without(base, replaced), ...definedOnly(given) };
}

const without = <O extends Given>(options: O, names: readonly string[]): O =>
  Object.fromEntries(Object.entries(options).filter(([name]) => !names.includes(name))) as O;

/** Where a run is resumed. */
export interface ResumePlace {
  /** Whether it could run in a SLURM allocation. */
  readonly inAllocation: boolean;
}

/** The earlier options that suit this start: either those of an allocation, or those of submitted jobs. */
function suitable(earlier: Given, given: Given, place: ResumePlace) {
  const describesJobs = ofSubmission.some((name) => given[name] !== undefined);
  const staysInside = earlier.allocation === true && place.inAllocation && !describesJobs;
  return without(earlier, (given.allocation ?? staysInside) ? ofSubmission : ["allocation"]);
}

/**
 * The options of a resumed run: the earlier ones, unless others are given.
 *
 * @param requests - the values that the latest start had for each call
 * @returns also a sentence that names those that were kept, if any
 */
export function resumedOptions(
  recorded: ComputeMapOptions,
  given: Given,
  place: ResumePlace = { inAllocation: Boolean(process.env.SLURM_JOB_ID) },
  requests?: CallRequests,
): { readonly options: Given; readonly note: string | undefined } {
  const earlier = override(recorded, { ...requests } as unknown as Given);
  const hasCluster = !given.local && (given.client ?? currentClient()) !== undefined;
  const base = hasCluster ? without(earlier, ofCluster) : suitable(earlier, given, place);
  const options = override(base, given);
  const names = kept.filter((name) => given[name] === undefined && options[name] !== undefined);
  const texts = optionTexts(options, names, given);
  return { options, note: texts.length === 0 ? undefined : `as before: ${texts.join(", ")}` };
}

/** The options of one start of a run, and the values that it had for each call. */
interface Start {
  readonly options: ComputeMapOptions;
  readonly requests: CallRequests | undefined;
}

/** The options that decide whether a call fits its job. */
const ofSize = [
  ...["memPerCall", "memPerWorker", "walltime", "maxMem", "maxWalltime"],
  ...["cpusPerCall", "gpusPerCall", "partition"],
] as const;

/**
 * A map that is started again has only the options that it is given, unlike one that is resumed.
 *
 * @returns a sentence that names the earlier sizes that it lacks; undefined if there are none
 */
export function defaultSizesNote(earlier: Start, now: Start): string | undefined {
  const given = { ...now.options, ...now.requests } as unknown as Given;
  const { options } = resumedOptions(earlier.options, given, undefined, earlier.requests);
  const lacking = ofSize.filter((name) => given[name] === undefined && options[name] !== undefined);
  if (lacking.length === 0) return undefined;
  const texts = lacking.flatMap((name) =>
    isCallValues(options[name])
      ? `${spellingFor(given.advice)(name)} of each call`
      : optionTexts(options, [name], given),
  );
  const which = lacking.length === 1 ? "it" : "them";
  return (
    `this run was started earlier with ${texts.join(", ")}; without ${which}, the calls that are left ` +
    `fall back to the defaults: give ${which} again if the calls need ${which}`
  );
}

function optionTexts(options: Given, names: readonly (keyof Given)[], given: Given): string[] {
  const spell = spellingFor(given.advice);
  return names.map((name) => {
    const value = options[name];
    if (isCallValues(value)) {
      if (value.column === undefined) return `${spell(name)} of each call`;
      return `${spell(name)} '{${value.column}}' (the stored values; acme map reads the table again)`;
    }
    if (name === "local") return value ? spell("local: true", "--local") : "local: false";
    if (name === "allocation") return spell("allocation: true", "--allocation");
    // Flags and Python's keywords take seconds.
    const isSeconds =
      isInMilliseconds(name) &&
      mapOptions[name].flag !== undefined &&
      (given.advice === "shell" || given.advice === "python");
    return `${spell(name)} ${inspect(isSeconds ? Number(value) / 1_000 : value)}`;
  });
}
