// A call should behave as it would in the user's program, the process that started the map. `enterProgram` gives an
// executor that program's working directory, environment variables, time zone and arguments. They stay until
// another map needs different ones, because loaded modules may have cached them.
import { isMainThread } from "node:worker_threads";
import { AcmeError } from "@acme/protocol";
import { inheritedVariable, systemTimeZone } from "@acme/runtime";
import { existsNow, isSameFile } from "@acme/runtime/files";
import { perSlot, runningTask, sharedThreadSlot, slotEnv } from "@acme/runtime/task";
import { hasUsersCode } from "../observe/node-packages.js";
import { nodeRecorder } from "../observe/node-records.js";
import {
  type ProgramVariables,
  type VariableChanges,
  variableChanges,
  type WorkerVariables,
} from "./variable-changes.js";

/** What a map's calls get of the program. */
export interface SentProgram extends ProgramVariables {
  /** Tells maps apart, so that only their first task in an executor compares anything. */
  readonly id: string;
  /** Only for a JavaScript function. Python and commands get theirs when their process starts. */
  readonly inExecutor?: { readonly cwd: string; readonly args: readonly string[] } | undefined;
}

/** Makes the map send its tasks again, to child processes. Users never see it. */
class NeedsProcessError extends AcmeError {
  readonly code = "NEEDS_PROCESS";

  constructor() {
    super("the calls need another working directory or time zone, which a thread cannot have");
  }
}

interface ExecutorState {
  readonly worker: WorkerVariables;
  /** The latest map that has entered. */
  id: string;
  changes: VariableChanges;
  args: readonly string[];
}

// A registered symbol, because a client's copy of this package need not be the one that is already loaded.
const stateKey = Symbol.for("acme.enteredProgram");
const stateHolder = perSlot((): { [stateKey]?: ExecutorState } =>
  sharedThreadSlot() === undefined ? (globalThis as object) : {},
);

function initialState(): ExecutorState {
  const { [inheritedVariable]: inherited = "", ...variables } = slotEnv();
  // Workers that a call starts inherit from this executor, and must describe that.
  delete slotEnv()[inheritedVariable];
  // Those of a process executor are acme's.
  if (sharedThreadSlot() === undefined) process.argv.splice(2);
  const worker = { variables, inherited, systemTimeZone: systemTimeZone() };
  return { worker, id: "", changes: new Map(), args: [] };
}

const changesText = (changes: VariableChanges): string => JSON.stringify([...changes].sort());

/** The variables in which this executor differs from its worker, as one string. */
export const programVariablesText = (): string =>
  changesText(stateHolder()[stateKey]?.changes ?? new Map());

/**
 * Applies the program's settings to this executor, once per map. Does nothing outside an executor.
 *
 * @throws the errors that move the task to a new executor, or to a child process
 */
export function enterProgram(program: SentProgram): void {
  const isInExecutor = (sharedThreadSlot() ?? runningTask()?.replaceExecutor) !== undefined;
  if (!isInExecutor || stateHolder()[stateKey]?.id === program.id) return;
  const recorder = nodeRecorder();
  if (recorder === undefined) enter(program);
  else recorder.unrecorded(() => enter(program));
}

function enter(program: SentProgram): void {
  const isShared = sharedThreadSlot() !== undefined;
  // The thread is that of another program, which has let this map's client connect.
  if (program.inExecutor && isShared) throw new NeedsProcessError();
  const holder = stateHolder();
  holder[stateKey] ??= initialState();
  const state = holder[stateKey];
  const changes = variableChanges(program, state.worker);
  const { cwd, args = state.args } = program.inExecutor ?? {};
  const changesFolder = cwd !== undefined && isAnotherFolder(cwd);
  if (program.inExecutor && !isMainThread && (changesFolder || changes.has("TZ")))
    throw new NeedsProcessError();
  const isSame =
    changesText(changes) === changesText(state.changes) &&
    JSON.stringify(args) === JSON.stringify(state.args);
  if ((changesFolder || !isSame) && !isShared && hasUsersCode())
    runningTask()?.replaceExecutor?.("its modules were loaded in another environment");
  if (changesFolder) process.chdir(cwd);
  if (!isSame) {
    const undone = [...state.changes.keys()].map((name) => [name, state.worker.variables[name]]);
    for (const [name, value] of [...undone, ...changes] as [string, string | undefined][]) {
      if (value === undefined) delete slotEnv()[name];
      else slotEnv()[name] = value;
    }
    // The script stays acme's. Otherwise a module that tests whether it is the main one would run the program.
    if (!isShared) process.argv.splice(2, Infinity, ...args);
  }
  Object.assign(state, { id: program.id, changes, args });
}

/** Whether the executor must change to this folder. If the folder is missing on this host, it stays where it is. */
const isAnotherFolder = (path: string): boolean => !isSameFile(path, ".") && existsNow(path);
