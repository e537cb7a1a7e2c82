// Calls should see the command line, time zone and environment variables of the program that started the map, also
// after `acme resume`. `programState` captures these, `sentProgram` prepares them for workers, and `storeProgram` and
// `storedProgram` write and read the run's record of them.
import { hash, randomUUID } from "node:crypto";
import { renameSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { isProgramsVariable, type SentProgram } from "@acme/calls";
import { contextNames } from "@acme/changes";
import type { Ownership, StoredRun } from "@acme/runs";
import {
  type ProgramArguments,
  programArguments,
  systemTimeZone,
  timeZoneName,
} from "@acme/runtime";
import { readTextNow, removeFileSync } from "@acme/runtime/files";

export interface ProgramState
  extends ProgramArguments,
    Pick<SentProgram, "timeZone" | "variables"> {
  /** The names of variables that the original program had and this process lacks. A call that reads one fails. */
  readonly lost: readonly string[];
}

/** The values of variables may be secret, so only their names are stored. */
export interface StoredProgram extends ProgramArguments {
  readonly timeZone?: string | undefined;
  readonly names: readonly string[];
}

const storedPath = ({ paths }: StoredRun): string => join(paths.records, "program.json");

/**
 * @param earlier - the program that started the run, if this one resumes it
 * @param acceptsLosses - whether the user has chosen to go on with today's variables
 */
export function programState(earlier?: StoredProgram, acceptsLosses = false): ProgramState {
  const variables = { ...process.env };
  const ownZone = variables.TZ ?? systemTimeZone();
  const { args, script } = earlier ?? programArguments();
  const timeZone = earlier?.timeZone ?? ownZone;
  if (timeZone !== undefined && timeZoneName(timeZone) !== timeZoneName(ownZone ?? ""))
    variables.TZ = timeZone;
  const lost = acceptsLosses ? [] : (earlier?.names ?? []).filter((name) => !(name in variables));
  return { args, script, timeZone, variables, lost };
}

/**
 * Leaves out the variables that workers would not take anyway.
 *
 * @param cwd - only for a function that runs in the executor itself
 */
export function sentProgram(
  { args, variables, timeZone }: ProgramState,
  cwd?: string,
): SentProgram {
  const inExecutor = cwd === undefined ? undefined : { cwd, args };
  const entries = Object.entries(variables).filter(([name]) => isProgramsVariable(name));
  return { id: randomUUID(), variables: Object.fromEntries(entries), timeZone, inExecutor };
}

/** The states of the dependencies of the kind `context`, by name. */
export const contextStates = ({ args, timeZone = "" }: ProgramState): Map<string, string> =>
  new Map([
    [contextNames.commandLine, hash("sha256", JSON.stringify(args)).slice(0, 16)],
    [contextNames.timeZone, hash("sha256", timeZoneName(timeZone)).slice(0, 16)],
  ]);

/**
 * Only the owner can read the file, since a command line may hold a key.
 *
 * @param after - the file gets its name only once this promise has resolved
 */
export async function storeProgram(
  owner: Ownership,
  storedRun: StoredRun,
  program: ProgramState,
  after: Promise<unknown>,
): Promise<void> {
  const { args, script, timeZone, variables, lost } = program;
  // Keep the record of another user, who can still resume with it.
  if (lost.includes(contextNames.commandLine)) return;
  const names = [...Object.keys(variables), ...lost].filter(
    (name) => name !== "TZ" && isProgramsVariable(name),
  );
  const stored: StoredProgram = { args, script, timeZone, names };
  const temporary = join(storedRun.paths.records, ".program.json.tmp");
  owner.refuseUnlessHeld();
  // The mode applies only to a new file.
  removeFileSync(temporary);
  await writeFile(temporary, JSON.stringify(stored), { mode: 0o600, flush: storedRun.run.fsync });
  await after;
  owner.refuseUnlessHeld();
  renameSync(temporary, storedPath(storedRun));
}

/** Returns undefined if the run has no such record. If the record cannot be read, the command line is lost. */
export function storedProgram(storedRun: StoredRun): StoredProgram | undefined {
  try {
    const text = readTextNow(storedPath(storedRun));
    if (text === undefined) return undefined;
    const { args, script, timeZone, names } = JSON.parse(text);
    return { args: [...args], script, timeZone, names: [...names] };
  } catch {
    return { args: [], names: [contextNames.commandLine] };
  }
}

/** Loads modules with a run's command line, since they may parse it and reject the flags of `acme resume`. */
export async function withArguments<T>(
  program: ProgramArguments | undefined,
  load: () => Promise<T>,
): Promise<T> {
  if (program === undefined) return load();
  const originalArgs = process.argv.splice(2, Infinity, ...program.args);
  try {
    return await load();
  } finally {
    process.argv.splice(2, Infinity, ...originalArgs);
  }
}
