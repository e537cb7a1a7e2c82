// Runs one program as one call, where tasks run. Sent by reference: workers import this module. How a
// program is started and what it writes are not known here.
import { type ChildProcess, spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { hostname } from "node:os";
import { resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { exportsOf } from "@acme/serialize";
import { getTaskContext } from "../task-context.js";
import { CommandTimeoutError, programLimits } from "./command-errors.js";
import { ProgramOutput } from "./program-output.js";
import {
  type CommandSpec,
  notStarted,
  type ProgramCall,
  readResult,
  refuseFolder,
} from "./program-result.js";
import {
  type ProgramEnd,
  type ProgramStart,
  programStarter,
  type RunningProgram,
} from "./start-program.js";
import { fillText, fillWords, type Template } from "./template.js";

/**
 * Runs the program with these inputs.
 *
 * @returns what it wrote, as `spec.output` says
 * @throws CommandInputError, CommandStartError, CommandFailedError, CommandTimeoutError,
 *   CommandOutputError; the reason of the task's signal
 */
export async function runCommand(spec: CommandSpec, ...inputs: unknown[]): Promise<unknown> {
  const call = fillCall(spec, inputs);
  const signal = callSignal();
  signal?.throwIfAborted();
  refuseFolder(call);
  const words = await wordsOf(call);
  const startProgram = await programStarter();
  signal?.throwIfAborted();
  const output = new ProgramOutput(call);
  const guard = GroupGuard.take();
  try {
    const env = Object.assign(words.env, { ACME_GUARD: guard.begin() });
    const { folder, stdin } = call;
    const start = { ...words, env, folder, stdin, ...output.listeners };
    const program = await startProgram(start).catch((error) => {
      throw notStarted(call, error);
    });
    guard.watch(program.pid);
    output.whenUseless(() => void endGroup(program.pid, programLimits.cancelGraceMs));
    const { timeLimitMs } = spec;
    const { isTimeUp, ...end } = await overseeEnd(program, { timeLimitMs, signal });
    signal?.throwIfAborted();
    if (isTimeUp) throw new CommandTimeoutError(call, timeLimitMs as number, output.errorTail);
    return readResult(call, end, output);
  } finally {
    guard.release();
    output.close();
  }
}

/** What is started: the program, or for one of MPI what starts it several times. */
async function wordsOf(call: ProgramCall): Promise<Pick<ProgramStart, "program" | "args" | "env">> {
  const { program, args, env, spec } = call;
  const { ranks } = spec;
  if (ranks === undefined) return { program, args, env: Object.assign(ownEnvironment(), env) };
  const { launcherHere, prepareLaunch } = await import("@acme/mpi/launch");
  const launcher = launcherHere();
  const launch = await prepareLaunch({ launcher, ranks, env });
  return { program: launcher, args: [...launch.args, program, ...args], env: launch.env };
}

/** Spreading `process.env` would ask node twice for each variable. */
function ownEnvironment(): Record<string, string | undefined> {
  const copy: Record<string, string | undefined> = Object.create(null);
  for (const name of Object.getOwnPropertyNames(process.env)) copy[name] = process.env[name];
  return copy;
}

function fillCall(spec: CommandSpec, inputs: readonly unknown[]): ProgramCall {
  const { taskId, seed, attempt, outputDir } = getTaskContext();
  const facts = { taskId, seed, attempt, outputDir };
  const fill = (template: Template | null) =>
    template === null ? undefined : fillText(template, inputs, facts);
  const given = fill(spec.cwd);
  const there = existsSync(spec.defaultCwd) ? spec.defaultCwd : process.cwd();
  const folder = given === undefined ? there : resolve(there, given);
  const log = fill(spec.log);
  return {
    spec,
    program: fillText(spec.program, inputs, facts),
    args: spec.args.flatMap((template) => fillWords(template, inputs, facts)),
    host: hostname(),
    folder,
    env: Object.fromEntries(
      spec.env.map(([name, value]) => [name, fillText(value, inputs, facts)]),
    ),
    stdin: fill(spec.stdin),
    log: log === undefined ? undefined : resolve(folder, log),
  };
}

/** Ends the call: its task was cancelled, or its time is over. Told by those who make it. */
function callSignal(): AbortSignal | undefined {
  const places = globalThis as {
    [task]?: { readonly signal: AbortSignal };
    [limit]?: AbortSignal | undefined;
  };
  const signals = [places[task]?.signal, places[limit]].filter((signal) => signal !== undefined);
  return signals.length < 2 ? signals[0] : AbortSignal.any(signals);
}

const task = Symbol.for("acme.task");
const limit = Symbol.for("acme.call-signal");

// A program with all that it starts: a process group of its own, which is ended as a whole, and
// which a guard ends if the thread or process that watches over it is gone without a word.

/**
 * Holds the other end of our pipe, which closes however we end, and is told of one program after the
 * other: its number, its group, and that it is done. Should the pipe close before the group is told, the
 * program is known by a word in its environment; one that is just being started has that word a
 * moment later. The text is fixed: no word of a user gets near it.
 */
export const guardProgram = `
while read -r number; do
  if read -r group; then
    [ "$group" = done ] || read -r done || kill -s KILL -- "-$group"
  else
    for pause in 0 1; do
      sleep $pause
      for file in $(grep -lsxz "ACME_GUARD=$$.$number" /proc/[0-9]*/environ); do
        leader=\${file#/proc/}
        kill -s KILL -- "-\${leader%/environ}"
      done
    done
  fi
done 2>/dev/null`;

/** Ends a group once this thread or process is gone. Used again, since to start one takes long. */
class GroupGuard {
  static readonly #idle: GroupGuard[] = [];
  readonly #shell: ChildProcess;
  #programs = 0;

  static take(): GroupGuard {
    return GroupGuard.#idle.pop() ?? new GroupGuard();
  }

  private constructor() {
    this.#shell = spawn("/bin/sh", ["-c", guardProgram], {
      detached: true,
      cwd: "/",
      stdio: ["pipe", "ignore", "ignore"],
    });
    // Without a guard the program runs all the same.
    this.#shell.on("error", () => {});
    this.#shell.stdin?.on("error", () => {});
    this.#shell.unref();
  }

  /**
   * To be called before the program is started, so that there is no moment without a guard.
   *
   * @returns the value that the program is to have in its environment
   */
  begin(): string {
    this.#programs += 1;
    this.#tell(this.#programs);
    return `${this.#shell.pid}.${this.#programs}`;
  }

  watch(pid: number): void {
    this.#tell(pid);
  }

  /** Nothing is to be ended any more. */
  release(): void {
    this.#tell("done");
    if (this.#shell.stdin?.writable) GroupGuard.#idle.push(this);
  }

  #tell(word: number | string): void {
    this.#shell.stdin?.write(`${word}\n`);
  }
}

/** Signals all of the group `pid`; one that is gone is no error. */
function signalGroup(pid: number, signal: "SIGTERM" | "SIGKILL"): void {
  try {
    process.kill(-pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}

/** SIGTERM, and SIGKILL for those that do not heed it in time. */
async function endGroup(pid: number, graceMs: number): Promise<void> {
  signalGroup(pid, "SIGTERM");
  const stepMs = Math.min(20, graceMs);
  for (let waitedMs = 0; waitedMs < graceMs && isGroupThere(pid); waitedMs += stepMs) {
    await delay(stepMs);
  }
  signalGroup(pid, "SIGKILL");
}

/** Whether anybody is in the group `pid`. */
export function isGroupThere(pid: number): boolean {
  try {
    process.kill(-pid, 0);
    return true;
  } catch {
    return false;
  }
}

/**
 * Waits for a program, and ends it when it should end: when its call is cancelled, when its time is
 * over, and with all that it has started. Nothing of it is left when this resolves.
 */
async function overseeEnd(
  program: RunningProgram,
  rules: { readonly timeLimitMs: number | null; readonly signal: AbortSignal | undefined },
): Promise<ProgramEnd & { readonly isTimeUp: boolean }> {
  const { pid } = program;
  const { timeLimitMs, signal } = rules;
  const { cancelGraceMs, timeLimitGraceMs, leftoverMs } = programLimits;
  const timers: NodeJS.Timeout[] = [];
  let isTimeUp = false;
  let isKilled = false;
  const cancel = () => void endGroup(pid, cancelGraceMs);
  signal?.addEventListener("abort", cancel, { once: true });
  if (signal?.aborted) cancel();
  const timeUp = () => {
    isTimeUp = true;
    void endGroup(pid, timeLimitGraceMs);
  };
  if (timeLimitMs !== null) timers.push(setTimeout(timeUp, timeLimitMs));
  const end = await program.ended;
  // Somebody else has our end of its streams, and may have it for ever.
  const letGo = () => {
    isKilled = true;
    signalGroup(pid, "SIGKILL");
    // A daemon is in a group of its own.
    program.letGo();
  };
  timers.push(setTimeout(letGo, leftoverMs));
  await program.closed;
  for (const timer of timers) clearTimeout(timer);
  signal?.removeEventListener("abort", cancel);
  const isOver = !isKilled && !signal?.aborted && (await leftoversEnd(pid));
  if (!isOver) signalGroup(pid, "SIGKILL");
  return { ...end, isTimeUp };
}

/** Helpers such as `tee` end by themselves, a moment later. @returns whether all have */
async function leftoversEnd(pid: number): Promise<boolean> {
  const untilMs = performance.now() + programLimits.leftoverMs;
  for (let waitMs = 1; isGroupThere(pid); waitMs *= 2) {
    if (performance.now() > untilMs) return false;
    await delay(waitMs);
  }
  return true;
}

exportsOf(import.meta.url, { runCommand });
