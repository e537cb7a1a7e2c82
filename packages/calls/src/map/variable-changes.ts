// Calls should see the environment variables of the user's program, but a worker may have been started with others.
// `variableChanges` computes which to set or remove. It leaves alone those that describe the job or the node, and
// the values from a job's prologue that the program has not changed.

import { type Environment, isUsersVariable } from "@acme/changes/records";
import { readInherited, timeZoneName } from "@acme/runtime";

/** New values by name. Undefined removes a variable. */
export type VariableChanges = ReadonlyMap<string, string | undefined>;

/** The variables and the time zone of a program. */
export interface ProgramVariables {
  readonly variables: Environment;
  /** Undefined if it has no `TZ`, and its machine does not name the zone. */
  readonly timeZone: string | undefined;
}

/** A worker as it was started. */
export interface WorkerVariables {
  readonly variables: Environment;
  /** The description of the environment that it was started from, or "" if that is unknown. */
  readonly inherited: string;
  readonly systemTimeZone: string | undefined;
}

const isSearchPath = (name: string): boolean => /^(?:LD_LIBRARY_|PYTHON)?PATH$/.test(name);

/** Sites set these to a folder of the job or the node. With any other value, `TEMP` may be a temperature. */
const isScratchFolder = (name: string, value: Value): boolean =>
  /^(?:(?:LOCAL_?)?SCRATCH|TE?MP)$/.test(name) && value?.startsWith("/") === true;

/** Whether a variable is the program's to decide, as opposed to describing a job, a node or a login. */
export const isProgramsVariable = (name: string, env?: Environment): boolean =>
  isSearchPath(name) || isUsersVariable(name, env);

/** Whether this is a job that began with a fresh environment, which its prologue has filled. */
const isFreshJob = (env: Environment): boolean =>
  (env.PBS_JOBID ?? env.JOB_ID ?? env.LSB_JOBID ?? env.OAR_JOB_ID ?? env._CONDOR_JOB_AD) !==
    undefined || !(env.SLURM_EXPORT_ENV ?? "ALL").startsWith("ALL");

export function variableChanges(
  program: ProgramVariables,
  worker: WorkerVariables,
): VariableChanges {
  const wanted = valueChooser(worker);
  const changes = new Map<string, string | undefined>();
  for (const name of Object.keys({ ...worker.variables, ...program.variables })) {
    const workerValue = worker.variables[name];
    if (!isProgramsVariable(name, worker.variables) || program.variables[name] === workerValue)
      continue;
    const value = wanted(name, program.variables[name], workerValue);
    if (value !== workerValue) changes.set(name, value);
  }
  // A node's own zone need not be that of the program's machine.
  const isUnset = (changes.has("TZ") ? changes.get("TZ") : worker.variables.TZ) === undefined;
  const [zone, nodeZone] = [program.timeZone, worker.systemTimeZone];
  if (isUnset && zone && nodeZone && timeZoneName(zone) !== timeZoneName(nodeZone))
    changes.set("TZ", zone);
  return changes;
}

type Value = string | undefined;

/** Returns a function that chooses a variable's value, given the program's (`value`) and the worker's (`own`). */
function valueChooser({ inherited, variables }: WorkerVariables) {
  const wasInherited = inherited === "" ? undefined : readInherited(inherited);
  const isFresh = isFreshJob(variables);
  return (name: string, value: Value, own: Value): Value => {
    const isOfNode = isScratchFolder(name, own) && wasInherited?.(name, own) !== true;
    if (isOfNode && (value === undefined || isScratchFolder(name, value))) return own;
    if (wasInherited === undefined) {
      if (isSearchPath(name)) return own;
      return isFresh ? (own ?? value) : (value ?? own);
    }
    // The program has not changed it, so the difference comes from a prologue or the node.
    if (wasInherited(name, value)) return own;
    const hasOwnFolders = isSearchPath(name) && own !== undefined && !wasInherited(name, own);
    return hasOwnFolders ? withFoldersOf(value, own) : value;
  };
}

/** Puts the program's further folders ahead of a search path that a prologue has extended. */
function withFoldersOf(programPath: Value, workerPath: string): string {
  const workerFolders = workerPath.split(":");
  const added = programPath?.split(":").filter((folder) => !workerFolders.includes(folder)) ?? [];
  return [...added, ...workerFolders].join(":");
}
