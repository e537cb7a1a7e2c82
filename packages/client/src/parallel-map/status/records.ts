// What the processes of a detached run leave for each other. Each file has one writer at a time. The run
// folder has what anybody may see; the environment and the jobs are in a private folder below ACME_HOME.
import { readFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { publishBytes } from "@acme/hdf5";
import { systemCodeOf } from "@acme/runs";
import type { KeptCluster } from "../../provide-options.js";
import type { ComputeMapOptions } from "../options/compute-options.js";

/** `detached.json` in the records of the run, written once by the submitter. */
export interface Submission {
  readonly id: string;
  /** Name of its clusters, and its private folder. */
  readonly kept: KeptCluster;
  /** Absolute paths; a copy of the run folder is not the run. */
  readonly folder: string;
  readonly records: string;
  /** The function's name in file names. */
  readonly name: string;
  /** Undefined: the workers are processes of the submitting machine. */
  readonly batchSystem: string | undefined;
  /** The coordinator is a batch job, unless that turns out to be impossible. */
  readonly inJob: boolean;
  readonly host: string;
}

/** `request.json` in the private folder. */
export interface Request extends Submission {
  readonly options: ComputeMapOptions;
  readonly coordinatorOptions: string | readonly string[] | undefined;
  readonly thenCommand: string | undefined;
  /** The session that submitted it, and its command line. */
  readonly session: number;
  readonly command: readonly string[];
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** URL of the module that registers the batch system. */
  readonly module: string | undefined;
  /** For `partition: "auto"`, measured on the submitting machine. */
  readonly memoryEstimate: number | undefined;
}

/** `detached-state.json`, of the coordinator that runs or ran last. */
export interface CoordinatorState {
  readonly host?: string;
  readonly pid?: number;
  readonly successor?: string | undefined;
  /** Why the first coordinator job could not submit; the submitting machine coordinates then. */
  readonly cannotSubmit?: string | undefined;
  /** Calls that had ended when it started. */
  readonly ended?: number | undefined;
  /** Of its predecessors in a row, without a call that ended. */
  readonly crashes?: number;
  /** It left on a signal, as at its time limit. */
  readonly wasSignalled?: boolean;
  readonly error?: string | undefined;
  /** When calls were first sent, and how many had ended by then. */
  readonly pace?: { readonly sinceMs: number; readonly ended: number } | undefined;
}

/** `detached-end.json`; the first one counts. */
export interface RunEnd {
  readonly state: "done" | "failed" | "cancelled" | "died";
  readonly cause?: string | undefined;
}

interface Contents {
  readonly "": Submission;
  readonly "-state": CoordinatorState;
  readonly "-end": RunEnd;
  /** The marker of `acme cancel`. */
  readonly "-cancel": true;
  /** Somebody has started the `thenCommand`. */
  readonly "-then": true;
}

type Place = Pick<Submission, "records">;

export const pathOf = ({ records }: Place, part: keyof Contents) =>
  join(records, `detached${part}.json`);

export const logOf = ({ records }: Place): string => join(records, "coordinator.log");

/** Undefined if there is no such file. */
export function readJson<T>(path: string): T | undefined {
  try {
    return JSON.parse(readFileSync(path, "utf8"));
  } catch (error) {
    if (systemCodeOf(error) === "ENOENT") return undefined;
    throw error;
  }
}

/** @returns false if the file is there and is not to be replaced */
export async function writeJson(path: string, value: unknown, replace = true): Promise<boolean> {
  return (await publishBytes(path, [Buffer.from(JSON.stringify(value))], { replace })).published;
}

/** Undefined also for a damaged record. Its content is unchecked: see `submissionIn`. */
export function read<P extends keyof Contents>(place: Place, part: P): Contents[P] | undefined {
  try {
    return readJson<Contents[P]>(pathOf(place, part)) ?? undefined;
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

/** Only the state is ever replaced. @returns false if another process was first */
export const write = <P extends keyof Contents>(place: Place, part: P, value: Contents[P]) =>
  writeJson(pathOf(place, part), value, part === "-state");

/** For a run that goes on after its detached part has ended. */
export async function forgetDetached(place: Place): Promise<void> {
  for (const part of ["", "-state", "-end", "-cancel", "-then"] as const) {
    await rm(pathOf(place, part), { force: true });
  }
}

export const requestPath = (folder: string): string => join(folder, "request.json");
export const dashboardPath = ({ kept }: Submission): string => join(kept.folder, "dashboard.json");

/** The coordinator's program, which runs compiled also when this package runs from its sources. */
export function coordinatorProgram(): string {
  const manifest = createRequire(import.meta.url).resolve("@acme/client/package.json");
  return join(dirname(manifest), "dist/bundle/coordinator-main.js");
}
