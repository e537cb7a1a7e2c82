// The entry point of an executor process, which connects the task runner to the pipe on descriptor 3. It
// exits when the worker closes the pipe or dies.
import { Socket } from "node:net";
import { Worker } from "node:worker_threads";
import { provideRunningTask } from "@acme/runtime/task";
import { TaskRunner } from "./inside/task-runner.js";
import { BatchWriter, batchParser, passFrame, type Report, writeBatch } from "./messages.js";

const { limits, slotBytes, workerAddress } = JSON.parse(process.argv[2] as string);
const pipe = new Socket({ fd: 3, readable: true, writable: true });
const writer = new BatchWriter(passFrame, limits.sharedFrameBytes);

function sendReports(...reports: Report[]): void {
  for (const report of reports) writer.add(report);
  writeBatch(pipe, writer.take());
}

const runner = new TaskRunner({
  slotBytes,
  workerAddress,
  limits,
  // A process receives one execution at a time, so none is ever retracted.
  claim: () => true,
  isCancelled: () => false,
  ended: (report) => sendReports(report),
  notify() {},
  sendReports,
  sendEnd: (_cell, ...reports) => sendReports(...reports),
});
provideRunningTask(() => runner.runningTask);
process.on("uncaughtException", (error) => runner.onUncaught(error));
process.on("unhandledRejection", (reason) => runner.onUncaught(reason));
// Terminals and batch systems signal the whole group. Only record the signal, and let the worker shut down.
const groupSignals = ["SIGINT", "SIGTERM", "SIGHUP", "SIGUSR1", "SIGUSR2"] as const;
for (const signal of groupSignals) process.on(signal, () => runner.signals.onSignal(signal));

const parser = batchParser((batch) => runner.receive(batch));
pipe.on("data", (chunk: Uint8Array) => parser.push(chunk));
pipe.on("error", () => process.exit(0));
pipe.on("close", () => process.exit(0));
// Start the profiling thread now, because that is impossible once a task blocks the main thread.
const inspection = new Worker(new URL("./inspection-main.js", import.meta.url), { execArgv: [] });
inspection.unref();
// Profiling is optional, so ignore failures.
inspection.on("error", () => {});
sendReports({ type: "ready" });
