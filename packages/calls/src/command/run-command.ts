// Runs a program as one call on a worker. `runCommand` is sent by reference, so workers import this module.

import { existsSync } from "node:fs";
import { hostname } from "node:os";
import { basename, resolve } from "node:path";
import { parseRecords } from "@acme/changes/records";
import type { CallUsage } from "@acme/runs";
import { onAbort } from "@acme/runtime";
import { runningTask, slotEnv } from "@acme/runtime/task";
import { exportsOf } from "@acme/serialize";
import { ObservedStart } from "../observe/observed-start.js";
import { startPatientTimer } from "../patient-timer.js";
import { type ProgramContext, programContext } from "../task-context.js";
import { prepareScript } from "./batch-script.js";
import { CommandOutputError, CommandTimeoutError, programLimits } from "./command-errors.js";
import { watchDeclaredFiles } from "./declared-files.js";
import { LeftoverProcesses, type ProgramWrites } from "./leftover-processes.js";
import { loadSpawner } from "./posix-spawn.js";
import { GroupGuard, ProcessGroup, type StoppedProcesses } from "./process-group.js";
import { ProgramOutput } from "./program-output.js";
import {
  assertFolderExists,
  type CommandSpec,
  type ProgramCall,
  readResult,
  startError,
} from "./program-result.js";
import { ScriptCall } from "./script-call.js";
import type { ProgramEnd, ProgramStart, RunningProgram } from "./start-program.js";
import { type BuiltinValues, fillText, fillWords, type Template } from "./template.js";
import { UsageMeter } from "./usage-meter.js";

/**
 * Runs the program with these inputs.
 *
 * @returns its standard output, parsed according to `spec.output`
 * @throws CommandInputError, CommandStartError, CommandFailedError, CommandTimeoutError,
 *   CommandOutputError, or the abort reason of the task's signal
 */
export function runCommand(spec: CommandSpec, ...inputs: unknown[]): Promise<unknown> {
  const context = programContext();
  const result = runProgram(spec, inputs, context);
  context.stopsWith?.(result);
  return result;
}

async function runProgram(
  spec: CommandSpec,
  inputs: readonly unknown[],
  context: ProgramContext,
): Promise<unknown> {
  const builtins = getBuiltinValues(context);
  const call = fillCall(spec, inputs, builtins);
  const { signal } = context;
  signal.throwIfAborted();
  assertFolderExists(call);
  const checkOutputs =
    spec.files && watchDeclaredFiles(spec.files, { inputs, facts: builtins, folder: call.folder });
  const script = spec.script && new ScriptCall(spec.script, call, context);
  try {
    const value = await runToEnd(call, context, script);
    checkOutputs?.();
    return value;
  } finally {
    script?.close();
  }
}

async function runToEnd(
  call: ProgramCall,
  context: ProgramContext,
  script: ScriptCall | undefined,
): Promise<unknown> {
  const { spec } = call;
  const { signal } = context;
  const command = script?.command ?? (await resolveCommand(call));
  const startProgram = script?.start ?? (await loadSpawner());
  signal.throwIfAborted();
  const graceMs = spec.gracePeriodMs ?? context.gracePeriodMs ?? programLimits.gracePeriodMs;
  const output = new ProgramOutput(call, (chunk) => context.write?.(chunk));
  const guard = GroupGuard.acquire();
  const { folder, stdin } = call;
  const observation =
    context.files &&
    new ObservedStart({ ...command, folder, callId: context.taskId }, context.files.preloads);
  observation?.linkLogs(context.files?.overwriteLogs);
  context.files?.beforeProgram();
  const logs = () => script?.logPaths ?? [call.log ?? []].flat();
  let unfollow: (() => void) | undefined;
  try {
    const env = Object.assign(command.env, observation?.variables, {
      ACME_GUARD: guard.begin(graceMs),
      // A map that the program starts must know that it cannot wait for this run.
      ACME_OUTPUT_DIR: context.outputDir ?? "",
      ACME_TASK_ID: `${context.taskId}`,
    });
    const start = { ...command, env, folder, stdin, ...output.listeners };
    const program = await startProgram(start).catch((error) => {
      throw startError(call, error);
    });
    const group = new ProcessGroup(program.pid, guard, graceMs);
    if (observation)
      unfollow = context.files?.follow(program.pid, () => ({
        ...observation.peek(),
        logs: logs(),
      }));
    output.onUnusable(() => void group.stop());
    const writes = {
      resultBytes: () => output.resultBytes,
      paths: () => writtenPaths(observation),
      logs,
    };
    const rules = { timeLimitMs: spec.timeLimitMs, script, graceMs, signal, writes };
    const meter = new UsageMeter(program.pid, program.hasNoUsage).start();
    const { reachedMs, stopped, usage, ...end } = await superviseProgram(program, group, rules);
    context.usage = combineUsage(meter.stop(usage), context.usage);
    signal.throwIfAborted();
    if (reachedMs !== undefined)
      throw new CommandTimeoutError(call, reachedMs, output.errorTail, script && "--time");
    if (stopped !== undefined && spec.exitCodes.includes(end.exitCode as number))
      reportLeftovers(call, context, stopped, graceMs);
    return readResult(call, end, output);
  } finally {
    guard.release();
    output.close();
    unfollow?.();
    if (observation) context.files?.observeProgram(observation.close(), logs());
  }
}

/** Returns the values of built-in placeholders such as `{seed}`. */
export function getBuiltinValues(context: ProgramContext): BuiltinValues {
  const { taskId, seed, seed31 = seed >>> 1, attempt, outputDir } = context;
  return { taskId, seed, seed31, attempt, outputDir };
}

/** Combines two usage figures, because one call may run several programs. */
const combineUsage = (one: CallUsage, other: CallUsage = {}): CallUsage => ({
  cpuMs: one.cpuMs === undefined ? other.cpuMs : one.cpuMs + (other.cpuMs ?? 0),
  peakBytes: Math.max(one.peakBytes ?? 0, other.peakBytes ?? 0) || undefined,
});

/** Sends a warning to the map's terminal if this is a map call on a worker, or else emits a process warning. */
function warn(context: ProgramContext, text: string): void {
  if (context.warn !== undefined && runningTask() !== undefined) context.warn(text);
  else process.emitWarning(text, "AcmeWarning");
}

function writtenPaths(observation: ObservedStart | undefined): string[] | undefined {
  const { text, unavailable } = observation?.peek() ?? {};
  if (text === undefined || unavailable !== undefined) return undefined;
  return [...parseRecords(text)].flatMap(({ kind, path }) => ("WAM".includes(kind) ? path : []));
}

/** @throws CommandOutputError if they were at work, except for a batch script: SLURM counts its job as done too */
function reportLeftovers(
  call: ProgramCall,
  context: ProgramContext,
  { names, work }: StoppedProcesses,
  graceMs: number,
): void {
  const text =
    `left ${[...new Set(names)].sort().join(", ")} behind, still ${work ?? "running"} after ` +
    `${graceMs / 1_000} s and then killed`;
  const advice =
    "end the script with wait, or with kill $! if that process is only a helper; or give a longer " +
    "gracePeriodMs (--grace-period)";
  if (work !== undefined && !call.spec.script)
    throw new CommandOutputError(call, `${text}: ${advice}`);
  warn(context, `${call.program} ${text}. If it was to write results, they are missing: ${advice}`);
}

/** Returns the command line and environment to start. An MPI program is wrapped in its launcher. */
export async function resolveCommand(
  call: ProgramCall,
): Promise<Pick<ProgramStart, "program" | "args" | "env">> {
  const { program, args, env, spec } = call;
  const { ranks, script } = spec;
  if (script) return prepareScript(script, call);
  if (ranks === undefined) {
    // Whether a step can be observed depends on its arguments, which the library sees only in an `exec`.
    const isStep = basename(program) === "srun" && process.env.SLURM_JOB_ID !== undefined;
    const command = isStep
      ? { program: "/usr/bin/env", args: [program, ...args] }
      : { program, args };
    return { ...command, env: Object.assign(copyEnvironment(), env) };
  }
  const { currentLauncher, prepareLaunch } = await import("@acme/mpi/launch");
  // A command that starts with a launcher must not be launched again.
  const isLauncher = /(?:^|\/)(?:mpirun|mpiexec|srun)(?:\.\w+)?$/.test(program);
  const launcher = isLauncher ? program : currentLauncher();
  const launch = await prepareLaunch({ launcher, ranks, env });
  return {
    program: launcher,
    args: [...launch.args, ...(isLauncher ? [] : [program]), ...args],
    env: launch.env,
  };
}

/** Copies the slot's variables. Spreading `process.env` would be slower, because that looks up each variable twice. */
function copyEnvironment(): Record<string, string | undefined> {
  const env = slotEnv();
  if (env !== process.env) return { ...env };
  const copy: Record<string, string | undefined> = Object.create(null);
  for (const name of Object.getOwnPropertyNames(env)) copy[name] = env[name];
  return copy;
}

export function fillCall(
  spec: CommandSpec,
  inputs: readonly unknown[],
  builtins: BuiltinValues,
): ProgramCall {
  const fill = (template: Template | null) =>
    template === null ? undefined : fillText(template, inputs, builtins);
  const callCwd = fill(spec.cwd);
  const baseFolder = existsSync(spec.defaultCwd) ? spec.defaultCwd : process.cwd();
  const folder = callCwd === undefined ? baseFolder : resolve(baseFolder, callCwd);
  const log = fill(spec.log);
  return {
    spec,
    program: fillText(spec.program, inputs, builtins),
    args: spec.args.flatMap((template) => fillWords(template, inputs, builtins)),
    host: hostname(),
    folder,
    env: Object.fromEntries(
      spec.env.map(([name, value]) => [name, fillText(value, inputs, builtins)]),
    ),
    stdin: fill(spec.stdin),
    log: log === undefined ? undefined : resolve(folder, log),
  };
}

interface SupervisionOptions {
  readonly timeLimitMs: number | null;
  /** A batch script has its own time limit. */
  readonly script: ScriptCall | undefined;
  readonly graceMs: number;
  readonly signal: AbortSignal;
  readonly writes: ProgramWrites;
}

/**
 * Waits for a program and its whole process group to exit. Stops them if the call is cancelled or times
 * out.
 *
 * @returns how the program ended, the time limit if it was reached, and the child processes that
 *   outlived it and were stopped
 */
async function superviseProgram(
  program: RunningProgram,
  group: ProcessGroup,
  { timeLimitMs, script, graceMs, signal, writes }: SupervisionOptions,
): Promise<
  ProgramEnd & {
    readonly reachedMs: number | undefined;
    readonly stopped: StoppedProcesses | undefined;
  }
> {
  const task = runningTask();
  const stop = () => void group.stop();
  // Keep the executor alive. Otherwise our pipes would close, and SIGPIPE would kill a program that prints
  // during cleanup.
  const keepExecutor = () => task?.cleansUp?.(graceMs);
  const unsubscribers = [onAbort(signal, stop), task && onAbort(task.signal, keepExecutor)];
  let reachedMs: number | undefined;
  const onTimeout = (limitMs: number) => {
    reachedMs = limitMs;
    stop();
  };
  script?.watchTime(onTimeout);
  const cancelLimit =
    timeLimitMs === null ? undefined : startPatientTimer(timeLimitMs, () => onTimeout(timeLimitMs));
  const end = await program.ended;
  cancelLimit?.();
  const stopped = await group.finish(undefined, new LeftoverProcesses(program.pid, writes));
  // A daemon has its own process group, and may keep the streams open forever.
  const cancelClose = startPatientTimer(programLimits.daemonMs, () => program.closeStreams());
  await program.closed;
  cancelClose();
  for (const stopListening of unsubscribers) stopListening?.();
  return { ...end, reachedMs, stopped };
}

exportsOf(import.meta.url, { runCommand });
