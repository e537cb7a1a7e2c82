// The entry point of a worker process under a nanny. It receives its options over IPC, reports each
// registration, and exits with the worker's exit code.
//
// Start at the message handler at the end: the nanny's `start` message calls `run`. The variables at the top
// let the handlers of signals and messages work before the worker exists.
import { deferred, gpuVariables, type LogRecord, leaveLostFolder } from "@acme/runtime";
import { timeLimitSignal } from "@acme/runtime/values";
import { recordMemoryKill } from "../exec/process-executor.js";
import { exitCodes, shellLimits } from "../limits.js";
import { startupExitCode } from "./scheduler-link.js";
import type { FromWorkerProcess, ToWorkerProcess, WorkerServerOptions } from "./worker-options.js";

import { startWorker } from "./worker-server.js";

/** @param onSent - called once the message is sent, or immediately if the nanny has disconnected */
const sendToNanny = (message: FromWorkerProcess, onSent = () => {}): void => {
  if (process.connected) process.send?.(message, () => onSent());
  else onSent();
};

// Until the worker has started there is nothing to hand over, so leaving just exits.
let leave: (graceMs: number, reason: string) => void = () => process.exit(exitCodes.asked);
let onSignal: (name: string) => void = () => {};
let leaveGraceMs: number = shellLimits.leaveGraceMs;
let orphanGraceMs: number = shellLimits.orphanGraceMs;

const scheduler = deferred<string>();

async function run(options: Omit<WorkerServerOptions, "scheduler">): Promise<number> {
  leaveGraceMs = options.leaveGraceMs ?? leaveGraceMs;
  orphanGraceMs = options.orphanGraceMs ?? orphanGraceMs;
  leaveLostFolder(options.name);
  // Set this before any library that reads it is loaded.
  if (options.gpus !== undefined)
    Object.assign(process.env, gpuVariables(process.env, options.gpus));
  try {
    const hooks = {
      onStuck: (reason: string) => sendToNanny({ type: "stuck", reason }),
      onCleanUp: (ms: number) => sendToNanny({ type: "cleans-up", ms }),
      onRegistered: () => sendToNanny({ type: "registered" }),
      onRunning: (tasks: number) => sendToNanny({ type: "running", tasks }),
      onReady: () => sendToNanny({ type: "ready" }),
      ...(options.tellsLog
        ? { onLog: (record: LogRecord) => sendToNanny({ type: "log", record }) }
        : {}),
    };
    const worker = await startWorker({ ...options, scheduler: scheduler.promise }, hooks);
    leave = (graceMs, reason) => worker.leave(graceMs, reason);
    onSignal = (name) => worker.signalled(name);
    const { exitCode, schedulerEnded } = await worker.ended;
    if (schedulerEnded)
      await new Promise<void>((resolve) => sendToNanny({ type: "scheduler-ended" }, resolve));
    return exitCode;
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    if (options.tellsLog) {
      sendToNanny({ type: "log", record: { level: "error", name: options.name, message } });
    } else process.stderr.write(`${options.name}: ${message}\n`);
    return startupExitCode(error);
  }
}

// The arguments are Node options for the executors, which inherit them from `execArgv`.
process.execArgv.push(...process.argv.splice(2));
// Task output goes to stderr. A closed pipe or a full disk must not kill the tasks.
process.stderr.on("error", () => {});
for (const signal of ["SIGTERM", "SIGINT", "SIGHUP", "SIGUSR1", "SIGUSR2"] as const) {
  process.on(signal, () => {
    onSignal(signal);
    // Batch systems send the other signals to the whole job, so the nanny receives and handles them.
    if (signal === "SIGTERM" || signal === "SIGINT") leave(leaveGraceMs, signal);
  });
}
// Exit if the nanny dies, since nothing else would stop or restart this process.
process.once("disconnect", () => {
  if (orphanGraceMs === 0) process.exit(exitCodes.asked);
  leave(orphanGraceMs, "its nanny is gone");
});
process.on("message", (message: ToWorkerProcess) => {
  if (message.type === "ends-for-memory") recordMemoryKill(message.pid);
  else if (message.type === "leave") leave(leaveGraceMs, "SIGTERM");
  else if (message.type === "finish") leave(Number.POSITIVE_INFINITY, timeLimitSignal);
  else if (message.type === "scheduler") scheduler.resolve(message.address);
  else void run(message.options).then((code) => process.exit(code));
});
