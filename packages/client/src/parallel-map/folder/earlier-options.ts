// What a resumed run takes from `provenance.json`, where every version has recorded it: its resources,
// limits and retries, and where it began. Clients and addresses are never kept.

import { readFile } from "node:fs/promises";
import { basename, resolve } from "node:path";
import { inspect } from "node:util";
import { spellingFor } from "@acme/runtime/text";
import { definedOnly } from "@acme/runtime/values";
import { currentClient } from "../../current-client.js";
import { ofOwnCluster } from "../cluster-options.js";
import type { ComputeMapOptions } from "../compute-options.js";
import type { RunPlace } from "../rerun/project-move.js";
import type { RunPaths } from "./run-paths.js";

const ofCluster = [...ofOwnCluster, "setupTimeout", "local"] as const;

const ofCalls = [
  "retries",
  "timeLimitMs",
  "gracePeriodMs",
  "parallelism",
  "maxInFlight",
  "cpusPerCall",
  "memPerCall",
  "gpusPerCall",
  "resources",
  "slots",
  "ranks",
  "executor",
  "memoryBytes",
  "maxDurationMs",
  "priority",
  "python",
  "callsPerProcess",
  "needs",
  "makes",
] as const;

const kept = [...ofCluster, ...ofCalls, "container"] as const;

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
    options = override(options, Object.fromEntries(given));
  }
  return options;
}

function override(earlier: ComputeMapOptions, given: ComputeMapOptions): ComputeMapOptions {
  // The size of batch jobs does not suit this machine, nor the other way round.
  const isLocal =
    given.local ?? ((given.partition ?? given.batchSystem) === undefined && earlier.local === true);
  const base = isLocal === (earlier.local === true) ? earlier : without(earlier, ofCluster);
  const replaced = replacing.flatMap(([name, ...others]) => (given[name] ? others : []));
  return { ...without(base, replaced), ...definedOnly(given) };
}

const without = (options: ComputeMapOptions, names: readonly string[]): ComputeMapOptions =>
  Object.fromEntries(Object.entries(options).filter(([name]) => !names.includes(name)));

/**
 * The options of a resumed run: the earlier ones, unless others are given.
 *
 * @returns also a sentence that names those that were kept, if any
 */
export function resumedOptions(
  earlier: ComputeMapOptions,
  given: ComputeMapOptions,
): { readonly options: ComputeMapOptions; readonly note: string | undefined } {
  const hasCluster = !given.local && (given.client ?? currentClient()) !== undefined;
  const options = override(hasCluster ? without(earlier, ofCluster) : earlier, given);
  const names = kept.filter((name) => given[name] === undefined && options[name] !== undefined);
  const spell = spellingFor(given.advice);
  const texts = names.map((name) => {
    const value = options[name];
    if (name === "local") return value ? spell("local: true", "--local") : "local: false";
    if (name === "retries") return `${spell(name, "--retries")} ${inspect(value)}`;
    // The flags take seconds.
    const isSeconds = given.advice === "shell" && /^(?:timeLimit|gracePeriod)Ms$/.test(name);
    return `${spell(name)} ${inspect(isSeconds ? Number(value) / 1_000 : value)}`;
  });
  return { options, note: texts.length === 0 ? undefined : `as before: ${texts.join(", ")}` };
}

interface StoredSession {
  readonly session?: unknown;
  /** The working directory. */
  readonly folder?: string;
  readonly options?: { readonly outputDir?: string };
}

/** Where a run was begun whose `run.json` is too old to say so. */
export async function firstPlace({ provenance, folder }: RunPaths): Promise<RunPlace | undefined> {
  const [{ folder: cwd, options } = {}] = await sessionsIn(provenance);
  if (cwd === undefined) return undefined;
  return { cwd, folder: resolve(cwd, options?.outputDir ?? basename(folder)) };
}

/** None if the file is missing or damaged. */
export async function sessionsIn(path: string): Promise<StoredSession[]> {
  try {
    const { sessions } = JSON.parse(await readFile(path, "utf8"));
    return Array.isArray(sessions) ? sessions : [];
  } catch {
    return [];
  }
}
