// The `acme-worker` command, with the flags of `dask worker`. It handles signals, the environment and the
// exit code, and starts the workers.

import { createRequire } from "node:module";
import { connect } from "node:net";
import { availableParallelism, hostname } from "node:os";
import { addressTowards, parseAddress, plaintextWarning, readSecurity } from "@acme/comm";
import { refuseUnlessEncrypted } from "@acme/credentials";
import { writePidFile } from "@acme/credentials/process-space";
import { isAcmeError, UsageError } from "@acme/protocol";
import {
  gpuVariables,
  inheritedVariable,
  isUnderNohup,
  machineMemoryBytes,
  Timer,
} from "@acme/runtime";
import { preemptionSocket, timeLimitSignal } from "@acme/runtime/values";
import { CommanderError } from "commander";
import { createCommand, type Flags } from "./cli-flags.js";
import { buildWorkerOptions, deathTimeoutMs, lifetimeMs } from "./cli-options.js";
import { type FoundScheduler, findScheduler } from "./find-scheduler.js";
import { exitCodes, shellLimits } from "./limits.js";
import { runWithNannies } from "./nanny/nanny-server.js";
import { startupExitCode } from "./shell/scheduler-link.js";
import type { WorkerServerOptions } from "./shell/worker-options.js";
import { startWorker, type WorkerServer } from "./shell/worker-server.js";

/** The exit code for each signal. Grid Engine sends USR1 and USR2 before it suspends or kills a job. */
const signalExitCodes = {
  SIGHUP: 129,
  SIGINT: 130,
  SIGTERM: 143,
  SIGUSR1: 138,
  SIGUSR2: 140,
} as const;

async function main(): Promise<number> {
  const [, , subcommand, ...rest] = process.argv;
  if (subcommand === "doctor") return (await import("./doctor/doctor.js")).doctor(rest);
  const program = createCommand().parse();
  const flags = program.opts<Flags>();
  // Lets a map started in a task's subprocess detect that a worker is already using this job.
  if (process.env.SLURM_JOB_ID) process.env.ACME_WORKER_JOB = process.env.SLURM_JOB_ID;
  // Unless acme has started this command, its environment is not inherited from a program.
  process.env[inheritedVariable] ??= "";
  const shutdown = new AbortController();
  const ignoresHangup = isUnderNohup({ guess: true });
  let firstSignalAtMs = 0;
  for (const [signal, exitCode] of Object.entries(signalExitCodes)) {
    process.on(signal, () => {
      // A closing terminal may send SIGHUP twice.
      if (signal === "SIGHUP" && (ignoresHangup || shutdown.signal.aborted)) return;
      // A signal can arrive twice: from the batch system, and forwarded by the launcher of a detached run.
      const isDuplicate =
        signal !== "SIGINT" && performance.now() - firstSignalAtMs < shellLimits.signalEchoMs;
      // A deliberate second signal exits immediately.
      if (shutdown.signal.aborted && !isDuplicate) process.exit(exitCode);
      firstSignalAtMs ||= performance.now();
      shutdown.abort(signal);
    });
  }
  writePidFile(flags.pidFile, process.pid);
  let scheduler: FoundScheduler;
  try {
    scheduler = await findScheduler({
      address: program.args[0],
      schedulerFile: flags.schedulerFile,
      cluster: flags.cluster ?? process.env.ACME_CLUSTER,
      security: readSecurity(flags, warn),
      protocol: flags.protocol,
      deathTimeoutMs: deathTimeoutMs(flags),
      signal: shutdown.signal,
      print,
    });
  } catch (error) {
    if (shutdown.signal.aborted) return exitCodes.asked;
    throw error;
  }
  await refuseUnlessEncrypted([scheduler.address]);
  if (flags.host === "auto") flags.host = await localHostFor(scheduler.address);
  const warning = plaintextWarning(scheduler.address);
  if (warning !== undefined) warn(warning);
  return run(flags, scheduler, shutdown);
}

async function localHostFor(scheduler: string): Promise<string> {
  try {
    return await addressTowards(parseAddress(scheduler).host);
  } catch (cause) {
    const reason = (cause as Error).message;
    throw new UsageError(`--host auto: no route to ${scheduler}: ${reason}`, { cause });
  }
}

const print = (line: string) => process.stderr.write(`acme-worker: ${line}\n`);
const warn = (text: string) => print(`WARNING: ${text}`);

async function run(
  flags: Flags,
  scheduler: FoundScheduler,
  shutdown: AbortController,
): Promise<number> {
  const workers = buildWorkerOptions(flags, scheduler, {
    cores: availableParallelism(),
    memoryBytes: machineMemoryBytes(),
    name: `${hostname()}-${process.pid}`,
    validate: process.env.ACME_VALIDATE === "1",
    environment: process.env,
  });
  await refuseUnlessEncrypted(
    workers.flatMap(({ worker, nannyListen }) => [worker.listen, nannyListen].flat()),
  );
  const ms = lifetimeMs(flags, Math.random());
  if (ms !== null) new Timer(() => shutdown.abort("the lifetime is over"), ms).unref();
  const timeLimitController = new AbortController();
  process.on(timeLimitSignal, () => timeLimitController.abort());
  process.on(timeLimitSignal, suspectPreemption);
  const [firstWorker] = workers;
  if (!flags.nanny && firstWorker !== undefined) {
    const { gpus } = firstWorker.worker;
    if (gpus !== undefined) Object.assign(process.env, gpuVariables(process.env, gpus));
    return runWithoutNanny(firstWorker.worker, shutdown.signal, timeLimitController.signal);
  }
  const entry = createRequire(import.meta.url).resolve("@acme/worker/worker-process");
  return runWithNannies({
    workers,
    entry,
    signal: shutdown.signal,
    warning: timeLimitController.signal,
  });
}

try {
  // Exit explicitly, because tasks may have left handles open.
  process.exit(await main());
} catch (error) {
  if (error instanceof CommanderError) process.exitCode = error.exitCode;
  else if (isAcmeError(error)) {
    process.stderr.write(`acme-worker: ${error.message}\n`);
    process.exitCode = isAcmeError(error, "SCHEDULER_LOST") ? startupExitCode(error) : 1;
  } else throw error;
}

/** Runs a worker without a nanny, and returns its exit code. */
async function runWithoutNanny(
  options: WorkerServerOptions,
  shutdown: AbortSignal,
  warning: AbortSignal,
): Promise<number> {
  let worker: WorkerServer;
  try {
    worker = await startWorker(options, { signal: shutdown });
  } catch (error) {
    if (shutdown.aborted) return exitCodes.asked;
    process.stderr.write(`${options.name}: ${(error as Error).message}\n`);
    return startupExitCode(error);
  }
  const graceMs = options.leaveGraceMs ?? shellLimits.leaveGraceMs;
  const leave = () => worker.leave(graceMs, String(shutdown.reason));
  for (const signal of Object.keys(signalExitCodes))
    process.on(signal, () => worker.signalled(signal));
  shutdown.addEventListener("abort", leave, { once: true });
  if (shutdown.aborted) leave();
  warning.addEventListener("abort", () => worker.leave(Number.POSITIVE_INFINITY, timeLimitSignal));
  const { exitCode, message } = await worker.ended;
  process.stderr.write(`Worker ${options.name} ended: ${message}\n`);
  return exitCode;
}

/** With `preempt_send_user_signal`, SLURM announces a preemption by the time limit's signal, and by no other. */
function suspectPreemption(): void {
  const jobId = process.env.SLURM_JOB_ID;
  if (jobId === undefined) return;
  // Nobody listens unless a call has checkpoints.
  connect(preemptionSocket(jobId))
    .on("error", () => {})
    .unref()
    .end("?");
}
