// Entry of the process in which a nanny runs one worker. Takes its options over the channel to
// the nanny, tells it of each registration, and ends with the exit code of the worker.
import { deferred, type LogRecord, leaveLostFolder } from "@acme/runtime";
import { timeLimitWarning } from "@acme/runtime/values";
import { endsForMemory } from "../exec/process-executor.js";
import { exitCodes, shellLimits } from "../limits.js";
import { exitCodeOf } from "./scheduler-link.js";
import type { FromWorkerProcess, ToWorkerProcess, WorkerServerOptions } from "./worker-options.js";

import { startWorker } from "./worker-server.js";

/** @param then - when it is on its way, or there is nobody to tell */
const tell = (message: FromWorkerProcess, then = () => {}): void => {
  if (process.connected) process.send?.(message, () => then());
  else then();
};

// Before there is a worker there is nothing to hand over.
let leave: (graceMs: number, reason: string) => void = () => process.exit(exitCodes.asked);
let signalled: (name: string) => void = () => {};
let isOnStandby = false;
let applyStandby = (): void => {};
let leaveGraceMs: number = shellLimits.leaveGraceMs;
let orphanGraceMs: number = shellLimits.orphanGraceMs;

const scheduler = deferred<string>();

async function run(options: Omit<WorkerServerOptions, "scheduler">): Promise<number> {
  leaveGraceMs = options.leaveGraceMs ?? leaveGraceMs;
  orphanGraceMs = options.orphanGraceMs ?? orphanGraceMs;
  leaveLostFolder(options.name);
  // Before anything that would look for them is loaded.
  if (options.gpus !== undefined) process.env.CUDA_VISIBLE_DEVICES = options.gpus.join(",");
  try {
    const hooks = {
      onStuck: (reason: string) => tell({ type: "stuck", reason }),
      onCleanUp: (ms: number) => tell({ type: "cleans-up", ms }),
      onRegistered: () => tell({ type: "registered" }),
      onReady: () => tell({ type: "ready" }),
      ...(options.tellsLog ? { onLog: (record: LogRecord) => tell({ type: "log", record }) } : {}),
    };
    const worker = await startWorker({ ...options, scheduler: scheduler.promise }, hooks);
    leave = (graceMs, reason) => worker.leave(graceMs, reason);
    signalled = (name) => worker.signalled(name);
    applyStandby = () => worker.setStandby(isOnStandby);
    applyStandby();
    const { exitCode, schedulerEnded } = await worker.ended;
    if (schedulerEnded) await new Promise<void>((sent) => tell({ type: "scheduler-ended" }, sent));
    return exitCode;
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    if (options.tellsLog) {
      tell({ type: "log", record: { level: "error", name: options.name, message } });
    } else process.stderr.write(`${options.name}: ${message}\n`);
    return exitCodeOf(error);
  }
}

// Options of node that only executors need, which take them from there.
process.execArgv.push(...process.argv.splice(2));
// What tasks print goes there. Its reader may leave, and a disk may be full: no reason to lose them.
process.stderr.on("error", () => {});
for (const signal of ["SIGTERM", "SIGINT", "SIGHUP", "SIGUSR1", "SIGUSR2"] as const) {
  process.on(signal, () => {
    signalled(signal);
    // Batch systems send the others to the whole job; the nanny has them too, and decides.
    if (signal === "SIGTERM" || signal === "SIGINT") leave(leaveGraceMs, signal);
  });
}
// The nanny is gone, and with it whoever would restart or stop this process.
process.once("disconnect", () => {
  if (orphanGraceMs === 0) process.exit(exitCodes.asked);
  leave(orphanGraceMs, "its nanny is gone");
});
process.on("message", (message: ToWorkerProcess) => {
  if (message.type === "ends-for-memory") endsForMemory(message.pid);
  else if (message.type === "leave") leave(leaveGraceMs, "SIGTERM");
  else if (message.type === "finish") leave(Number.POSITIVE_INFINITY, timeLimitWarning);
  else if (message.type === "scheduler") scheduler.resolve(message.address);
  else if (message.type === "standby") {
    isOnStandby = message.isOn;
    applyStandby();
  } else void run(message.options).then((code) => process.exit(code));
});
