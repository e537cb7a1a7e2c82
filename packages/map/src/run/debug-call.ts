// `debugCall` reruns one call of a stored run in this process, for `acme debug`. It uses the same task as workers
// do, but with the current code and the user's terminal, and stores no result or log. Changes the process's working
// directory and environment.

import { inspect } from "node:util";
import { callAttachedPython, runAttachedProgram } from "@acme/calls";
import { taskIdAt } from "@acme/changes";
import type { AnyFunction } from "@acme/futures";
import { getPickled, getPythonInfo } from "@acme/futures";
import { ArgumentError } from "@acme/protocol";
import { PythonException } from "@acme/python";
import {
  findRun,
  NoRunError,
  RunState,
  type StoredRun,
  type WhichRun,
  workingFolder,
} from "@acme/runs";
import { setProgramArguments } from "@acme/runtime";
import { shortenEnd, threadVariables } from "@acme/runtime/text";
import { holdsSourceText } from "@acme/serialize";
import { commandSpec } from "../command/command.js";
import { buildMapTask } from "../dispatch/map-cluster.js";
import { buildPythonSpec } from "../dispatch/python-route.js";
import { repeatCounts } from "../dispatch/repeat-counts.js";
import { OtherUsersRunError } from "../errors/map-errors.js";
import { programState, storedProgram } from "../options/program-state.js";
import { findInterpreter } from "../python/interpreter.js";
import { adaptErrorToFrontend } from "../report/advice.js";
import { stackText } from "../report/failure-text.js";
import { shownArgumentsText, toShownArguments } from "../report/shown-arguments.js";
import { positionOfCall } from "../status/find-call.js";
import { findOtherAuthor } from "../status/run-author.js";
import { storedArrayIndices } from "../status/script-run.js";
import { type RestoredMap, restoreRun } from "../stored/restore-run.js";
import { isRestored, serializeCode } from "../stored/stored-code.js";

/** Limits on the return value that `acme debug` prints: total characters, and entries per list. */
const debugLimits = Object.freeze({ valueChars: 1_000, valueEntries: 10 });

/** @internal */
export interface DebugOptions extends WhichRun {
  /** Whether a JavaScript function waits for a debugger at Node's inspector. */
  readonly inspect?: boolean | undefined;
  /** An interpreter to use instead of the run's. */
  readonly python?: string | undefined;
  /** Gets each message for the user. */
  readonly tell: (text: string) => void;
  /** Called before a child process takes over the terminal. Returns a signal that stops the child. */
  readonly handOverTerminal: () => AbortSignal;
}

/** @internal The call's return value or error, formatted as text. */
export interface DebugOutcome {
  readonly state: "returned" | "failed";
  readonly text: string;
}

/**
 * @internal
 * @throws NoRunError, OtherUsersRunError, ArgumentError, FunctionShipError if the call cannot be made
 */
export async function debugCall(
  folder: string,
  id: number,
  options: DebugOptions,
): Promise<DebugOutcome> {
  const storedRun = await findRun(folder, { name: options.name });
  const position = positionOfCall(storedRun, id);
  assertDebuggable(storedRun);
  const { tell: print } = options;
  const indices = await storedArrayIndices(storedRun);
  const [callLabel, frontend] = indices
    ? [`index ${indices[position]}`, "sbatch" as const]
    : [`call ${id}`, "shell" as const];
  print(
    `${callLabel} runs again and stores no result; if it writes files itself, it may overwrite them`,
  );
  const run = await restoreInProcess(storedRun, print);
  const row = run.inputs.row(position);
  const attempt = await lastAttempt(storedRun, position);
  print(
    `${callLabel}: ${storedRun.run.function}(${shownArgumentsText(toShownArguments(run, row))})`,
  );
  for (const note of await environmentNotes(run)) print(note);
  const fn = await attachedRunner(run, options).catch((error: unknown) => {
    throw adaptErrorToFrontend(error, frontend);
  });
  const taskOptions = {
    ...run.options,
    output: "memory",
    resultShape: undefined,
    resultDtype: undefined,
    seed: storedRun.run.seed ?? 0,
    ranks: commandSpec(run.fn)?.ranks ?? run.options.ranks,
  } as const;
  const definition = { fn, inputs: run.inputs, options: taskOptions, isHere: true };
  const idOf = (at: number) => taskIdAt(storedRun.calls, at);
  const repeats = getPythonInfo(run.fn) && (await repeatCounts(run.inputs, idOf));
  const { task, shared, limitsOf } = await buildMapTask(definition, undefined, repeats);
  try {
    const batch = { attempt, rows: [[id, ...row] as const], limits: limitsOf?.(position) };
    const [value] = (await task(batch, ...(shared as never[]))).values;
    return { state: "returned", text: getPythonInfo(run.fn) ? String(value) : valueText(value) };
  } catch (error) {
    return { state: "failed", text: errorText(adaptErrorToFrontend(error, frontend)) };
  }
}

function assertDebuggable(storedRun: StoredRun): void {
  const { run, paths } = storedRun;
  const owner = findOtherAuthor(storedRun);
  if (owner !== undefined) {
    const reason =
      "debugging a call would execute their code with your permissions. If you trust them, copy " +
      "the folder and debug the copy";
    throw new OtherUsersRunError(paths.folder, owner, reason);
  }
  if (run.inputs.stored) return;
  throw new NoRunError(
    paths.folder,
    "its inputs were not stored, because they were too large or came from a generator, so a call " +
      "cannot be made from the folder: run the map's own program with compute({ debug: true })",
  );
}

/** Restores the map after setting the working directory and environment, which modules may read when they load. */
async function restoreInProcess(storedRun: StoredRun, print: DebugOptions["tell"]) {
  const { run, paths } = storedRun;
  const cwd = workingFolder(run.place, paths.folder);
  if (cwd !== process.cwd()) print(`working in ${cwd}`);
  process.chdir(cwd);
  const { args, script, variables } = programState(storedProgram(storedRun));
  setProgramArguments({ args, script });
  process.argv.splice(2, Infinity, ...args);
  if (variables.TZ !== undefined) process.env.TZ = variables.TZ;
  // Use the same thread limits as a worker.
  for (const name of threadVariables) process.env[name] ??= "1";
  return restoreRun(paths.folder, { name: paths.name, reload: true }, { reload: true });
}

/**
 * Returns the number of the last attempt, whose error the run shows. A call's behaviour may depend on this
 * number.
 */
async function lastAttempt(storedRun: StoredRun, position: number): Promise<number> {
  const state = await RunState.load(storedRun, { streams: true });
  const [call] = await state.callsAt([position]);
  return (call?.failure ?? call?.entry)?.attempt ?? 1;
}

/**
 * Returns notes on what may surprise the user: stored code in place of the current code, or an environment
 * that differs from the run's.
 */
async function environmentNotes({ fn, options: { prologue = [], ranks } }: RestoredMap) {
  const prologueText = [prologue].flat().join("; ");
  const storedCodeText = `${fn.name || "the function"} runs as it was stored with the run`;
  const notes = [
    (await isStoredCode(fn)) &&
      `${storedCodeText}; only edits of the modules that it imports count`,
    prologueText !== "" &&
      `the run's prologue is not run here; if needed, type it first: ${prologueText}`,
    ranks !== undefined && `the call has one rank here, and had ${ranks} in the run`,
  ];
  return notes.filter((note) => note !== false);
}

/**
 * Whether the stored code must be used, because the function was defined in a notebook or script, or its
 * file is gone.
 */
async function isStoredCode(fn: AnyFunction): Promise<boolean> {
  if (getPythonInfo(fn) !== undefined) return getPickled(fn) !== undefined || isRestored(fn);
  return commandSpec(fn) === undefined && holdsSourceText((await serializeCode(fn)).frames);
}

/** Returns a function that runs the call attached to the terminal. */
async function attachedRunner(run: RestoredMap, options: DebugOptions): Promise<AnyFunction> {
  const { tell: print, handOverTerminal } = options;
  const [pythonInfo, program] = [getPythonInfo(run.fn), commandSpec(run.fn)];
  if (options.inspect && (pythonInfo ?? program) !== undefined) {
    const hint = pythonInfo ? "in Python, use breakpoint()" : "a program's command line is printed";
    throw new ArgumentError(`--inspect is for JavaScript functions: leave it out; ${hint}`);
  }
  if (options.python !== undefined && pythonInfo === undefined) {
    throw new ArgumentError("--python is for runs of a Python function: leave it out");
  }
  if (pythonInfo !== undefined) {
    const search = { mayBeRemote: false, needsModule: false, isStored: false, cwd: run.cwd };
    const interpreter = options.python ?? (run.options.python || true);
    // Without stored texts, modules are imported from their files.
    const { executable } = await findInterpreter(interpreter, pythonInfo, search);
    const spec = buildPythonSpec({ ...run, program: undefined }, executable, []);
    return (...inputs: unknown[]) => callAttachedPython(spec, inputs, handOverTerminal());
  }
  if (program !== undefined) {
    const onLine = (line: string) => print(`the command line:\n${line}`);
    return (...inputs: unknown[]) =>
      runAttachedProgram(program, inputs, { stop: handOverTerminal(), onLine });
  }
  if (!options.inspect) return run.fn;
  print("WARNING: while the inspector is open, every user of this machine can run code as you");
  print("waiting for a debugger, such as chrome://inspect or VS Code; Ctrl-C gives up");
  const { pauseInInspector } = await import("./pause-in-inspector.js");
  pauseInInspector(run.fn);
  return run.fn;
}

function valueText(value: unknown): string {
  const { valueChars, valueEntries } = debugLimits;
  return shortenEnd(inspect(value, { maxArrayLength: valueEntries }), valueChars);
}

function errorText(error: unknown): string {
  if (!(error instanceof Error)) return valueText(error);
  if (!(error instanceof PythonException)) return stackText(error, Number.POSITIVE_INFINITY);
  // Python has printed the traceback.
  return error.summary;
}
