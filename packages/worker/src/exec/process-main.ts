// The program of an executor process: wires the task runner to the pipe at descriptor 3. It ends
// when the worker closes the pipe or is gone; the worker alone decides about its life.
import { Socket } from "node:net";
import { Worker } from "node:worker_threads";
import { TaskRunner } from "./inside/task-runner.js";
import { BatchWriter, batchParser, passFrame, type Report, writeBatch } from "./messages.js";

const { limits, slotBytes, workerAddress } = JSON.parse(process.argv[2] as string);
const pipe = new Socket({ fd: 3, readable: true, writable: true });
const writer = new BatchWriter(passFrame, limits.sharedFrameBytes);

function tell(...reports: Report[]): void {
  for (const report of reports) writer.add(report);
  writeBatch(pipe, writer.take());
}

const runner = new TaskRunner({
  slotBytes,
  workerAddress,
  limits,
  // One run is handed over at a time, so it is never taken back.
  claim: () => true,
  isCancelled: () => false,
  ended: (report) => tell(report),
  ring() {},
  tell,
  tellEnd: (_cell, ...reports) => tell(...reports),
});
process.on("uncaughtException", (error) => runner.uncaught(error));
process.on("unhandledRejection", (reason) => runner.uncaught(reason));
// A terminal and batch systems signal the whole group; the worker hands over and decides.
const groupSignals = ["SIGINT", "SIGTERM", "SIGHUP", "SIGUSR1", "SIGUSR2"] as const;
for (const signal of groupSignals) process.on(signal, () => runner.signals.received(signal));

const parser = batchParser((batch) => runner.receive(batch));
pipe.on("data", (chunk: Uint8Array) => parser.push(chunk));
pipe.on("error", () => process.exit(0));
pipe.on("close", () => process.exit(0));
// From the beginning: once a task computes, no thread can be started to look what it does.
const inspection = new Worker(new URL("./inspection-main.js", import.meta.url), { execArgv: [] });
inspection.unref();
// Tasks run without it too.
inspection.on("error", () => {});
tell({ type: "ready" });
