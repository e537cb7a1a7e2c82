// Starts one call of a batch script, and gives it the guarantees of a job of its own:
//
// - A call starts in a used job only if its whole time limit remains. Otherwise the worker retires, and the
//   call moves to another job without using an attempt.
// - If the script depends on its job's identity, the worker retires as soon as its first call starts.
// - A process that was killed for memory fails the call, whatever the script's exit code.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdirSync, openSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { cleanUpSync, systemErrorCode } from "@acme/runtime/files";
import { runningTask } from "@acme/runtime/task";
import { parseScriptJob, scriptJobVariable } from "@acme/runtime/values";
import { startedCallsVariable } from "../begun-calls.js";
import { batchScriptLimits } from "../limits.js";
import type { ContinuedCall, ProgramContext, TaskContext } from "../task-context.js";
import { type BatchScript, expandLogName, logLocation, prepareScript } from "./batch-script.js";
import { CommandStartError } from "./command-errors.js";
import { killMessages, recordScriptLog } from "./kill-notes.js";
import { countMemoryKills, reportsMemoryKill } from "./memory-kills.js";
import type { ProgramCall } from "./program-result.js";
import { ScriptLog } from "./script-logs.js";
import { waitForTimeLimit, waitForWarning } from "./script-time.js";
import { queryFileAppend } from "./slurm-queries.js";
import type { ProgramEnd, ProgramStart, RunningProgram } from "./start-program.js";

/** Whether this executor has already started a call in its job. */
let isJobUsed = false;

/** One attempt of a script's call. run-command.ts creates it, calls `start` and `watchTime`, and always `close`. */
export class ScriptCall {
  readonly command: ReturnType<typeof prepareScript>;
  readonly #script: BatchScript;
  /** Undefined outside of a job. */
  readonly #job = parseScriptJob(process.env[scriptJobVariable]);
  readonly #logs: ScriptLog[] = [];
  #inputFd: number | undefined;
  #copyTimer: NodeJS.Timeout | undefined;
  readonly #taskId: number;
  readonly #continued: ContinuedCall | undefined;
  readonly #exited = new AbortController();

  /** @throws CommandStartError if the call must not be repeated; the error that reschedules the task */
  constructor(script: BatchScript, call: ProgramCall, context: ProgramContext) {
    this.#script = script;
    this.#taskId = context.taskId;
    this.#continued = context.start;
    const { stepWarningLeadMs: stepLeadMs } = script;
    if (context.start && this.#job && stepLeadMs !== undefined)
      context.start.warning.scriptSignal = { stepLeadMs };
    if (this.#job !== undefined) {
      const isRetiring = this.#retireIfExhausted();
      if (isRetiring && isJobUsed) runningTask()?.reschedule?.();
      isJobUsed = true;
      if (!script.mayRequeue && !context.start) rejectRequeue(call, context);
    }
    // Scripts that are written for requeueing go by this to load their checkpoint.
    const count = context.start?.earlierStarts;
    const env = count ? { ...call.env, SLURM_RESTART_COUNT: `${count}` } : call.env;
    this.command = prepareScript(script, { ...call, env });
  }

  /** Calls `onTimeout` with the time that the script has had, if it reaches its limit before it exits. */
  watchTime(onTimeout: (limitMs: number) => void): void {
    const limitMs = this.#timeLimitMs();
    if (limitMs === null) return;
    const noteAndStop = (usedMs: number) => {
      this.#logs.at(-1)?.write(killMessages.time);
      onTimeout(usedMs);
    };
    waitForTimeLimit(limitMs, this.#job?.jobLimitMs, this.#exited.signal).then(
      noteAndStop,
      () => {},
    );
  }

  /** The limit that the worker enforces. Null if there is none, or if the end of the job is the limit. */
  #timeLimitMs(): number | null {
    if (this.#continued) return null;
    const { timeLimitMs = null } = this.#script;
    if (timeLimitMs === null || this.#job === undefined) return timeLimitMs;
    const { callLimitMs, jobLimitMs } = this.#job;
    return jobLimitMs > callLimitMs ? callLimitMs + batchScriptLimits.overTimeMs : null;
  }

  get logPaths(): string[] {
    return this.#logs.flatMap(({ path, oldPaths }) => [path, ...oldPaths]);
  }

  /** Retires the worker unless its job can take another call, and returns whether it did. */
  #retireIfExhausted(): boolean {
    if (this.#job === undefined) return false;
    const { startMs, callLimitMs, jobLimitMs } = this.#job;
    const remainingMs = startMs + jobLimitMs - Date.now();
    const isExhausted =
      this.#script.isJobPerCall || remainingMs < callLimitMs + batchScriptLimits.jobEndMs;
    if (isExhausted) runningTask()?.retireWorker?.();
    return isExhausted;
  }

  /** Starts the script with its output going to its log files. It takes the place of the usual `StartProgram`. */
  readonly start = async (start: ProgramStart): Promise<RunningProgram> => {
    const { program, args, folder, env, onError } = start;
    const stdio = await this.#openFiles(start);
    const errorLog = this.#logs.at(-1) as ScriptLog;
    const removeLogRecords = recordScriptLog(
      this.#taskId,
      [errorLog.archivePath ?? [], errorLog.path].flat(),
    );
    const killsBefore = countMemoryKills();
    const child = spawn(program, args, { cwd: folder, env, detached: true, stdio });
    if (child.pid === undefined) {
      const [{ code }] = await once(child, "error");
      throw new Error(`${program}, which its first line names, cannot be started (${code})`);
    }
    let wasStepKilled = false;
    const forwardChunk = (chunk: Uint8Array) => {
      if (reportsMemoryKill(`${chunk}`, env.SLURM_JOB_ID ?? "")) wasStepKilled = true;
      onError(chunk);
    };
    const copyLogs = () => {
      for (const log of this.#logs) log.copyTo(forwardChunk);
    };
    this.#copyTimer = setInterval(copyLogs, batchScriptLimits.copyMs);
    this.#scheduleWarning((signal) => child.kill(signal as NodeJS.Signals));
    const ended = once(child, "exit").then(([exitCode, signal]): ProgramEnd => {
      this.#exited.abort();
      copyLogs();
      if (exitCode === 0) removeLogRecords();
      const isOutOfMemory = this.#job && (wasStepKilled || countMemoryKills() > killsBefore);
      if (!isOutOfMemory) return { exitCode: exitCode ?? undefined, signal: signal ?? undefined };
      // The log may be /dev/null, so do not rely on its copy.
      clearInterval(this.#copyTimer);
      errorLog.write(killMessages.memory);
      onError(Buffer.from(killMessages.memory));
      return { exitCode: undefined, signal: "SIGKILL" };
    });
    return { pid: child.pid, ended, closed: ended, hasNoUsage: true, closeStreams() {} };
  };

  async #openFiles(start: ProgramStart) {
    const script = this.#script;
    const { output, error = output, input } = script;
    const shouldAppend = async () =>
      Boolean(this.#continued?.earlierStarts) ||
      (script.appends ?? (this.#job !== undefined && queryFileAppend()));
    try {
      for (const pattern of [output, error]) {
        const location = logLocation(pattern, script, start);
        if (location.path !== this.#logs[0]?.path)
          this.#logs.push(await ScriptLog.open(location, shouldAppend));
      }
      if (input !== undefined)
        this.#inputFd = openSync(
          resolve(start.folder, expandLogName(input, script, start.env)),
          "r",
        );
    } catch (cause) {
      throw new Error(`check its --output, --error and --input: ${(cause as Error).message}`, {
        cause,
      });
    }
    return [
      this.#inputFd ?? ("ignore" as const),
      this.#logs[0]?.descriptor,
      this.#logs.at(-1)?.descriptor,
    ];
  }

  /** Sends the signal of `--signal=B:…` to the script when it is due. */
  #scheduleWarning(send: (signal: string | number) => void): void {
    const { warning } = this.#script;
    if (!warning || !this.#job) return;
    if (this.#continued) this.#continued.warning.scriptSignal = () => send(warning.signal);
    const leftMs = this.#job.startMs + this.#job.jobLimitMs - Date.now();
    waitForWarning(warning.leadMs, leftMs, this.#exited.signal).then(
      () => {
        this.#continued?.warning.give();
        send(warning.signal);
      },
      () => {},
    );
  }

  close(): void {
    clearInterval(this.#copyTimer);
    this.#exited.abort();
    for (const log of this.#logs) log.close();
    if (this.#inputFd !== undefined) closeSync(this.#inputFd);
    cleanUpSync(this.command.copyFolder);
    this.#retireIfExhausted();
  }
}

/** Implements `--no-requeue` with a marker for each attempt, in the private folder of the detached run. */
function rejectRequeue(call: ProgramCall, { taskId, attempt }: TaskContext): void {
  const notesFolder = process.env[startedCallsVariable];
  if (notesFolder === undefined) return;
  try {
    mkdirSync(join(dirname(notesFolder), `call-${taskId}-${attempt}`));
  } catch (error) {
    if (systemErrorCode(error) !== "EEXIST") return;
    const reason =
      "it was interrupted before, and has --no-requeue: check its files, then submit it again";
    throw new CommandStartError(call, reason, process.env.PATH ?? "");
  }
}
