// The entry point of a thread that runs tasks. It connects the task runner to the message port and to the
// "cells", the shared memory that holds each task's state and result (see cells.ts).
import { parentPort, workerData } from "node:worker_threads";
import { assert } from "@acme/protocol";
import { provideRunningTask } from "@acme/runtime/task";
import { totalBytes } from "@acme/runtime/values";
import { Cells, cellState, collectMessage, type ThreadData, wakeMessage } from "./cells.js";
import { GarbageWatch } from "./garbage.js";
import { TaskRunner } from "./inside/task-runner.js";
import { type Batch, BatchWriter, isBatch, type Report, shareCopy } from "./messages.js";

const port = parentPort;
assert(port !== null, "thread-main runs in a worker thread only");
const { limits, slotBytes, workerAddress, ...data } = workerData as ThreadData;
const cells = new Cells(data.cells, limits.cellBytes);
const garbageWatch = new GarbageWatch(data.memoryLimitBytes);
// Always copy results, because later tasks may overwrite shared memory, such as that of threaded
// WebAssembly.
const writer = new BatchWriter(shareCopy, limits.sharedFrameBytes);

/** Whether a cell has a result that the control thread has not been notified of. */
let hasUnsignalledResult = false;

function sendReports(...reports: Report[]): void {
  for (const report of reports) writer.add(report);
  const batch = writer.take();
  // Never transfer buffers. After one transfer, V8 checks every typed array access in the thread for
  // detachment, which slows user loops by 50 % on Node 20 and 22.
  port?.postMessage(batch);
  garbageWatch.recordTraffic(largeBytes(batch));
}

function sendEnd(cell: number, ...reports: Report[]): void {
  // Set the state first, because the control thread may reuse the cell as soon as it has the report.
  if (cell >= 0) cells.setState(cell, cellState.endedPosted);
  sendReports(...reports);
}

/** The size of a batch's shared frames, which become garbage in this thread once they are read or sent. */
const largeBytes = ({ large }: Batch): number => totalBytes(large);

const runner = new TaskRunner({
  slotBytes,
  workerAddress,
  limits,
  claim(cell) {
    if (cells.compareAndSwap(cell, cellState.handed, cellState.running)) return true;
    cells.setState(cell, cellState.free);
    return false;
  },
  isCancelled: (cell) => cells.state(cell) === cellState.cancelled,
  beginCall: (cell, index) => cells.setCallIndex(cell, index),
  dropped: (bytes) => garbageWatch.onResultDropped(bytes),
  ended(report, cell) {
    if (report.type === "ok" && cells.storeResult(cell, report)) {
      cells.setState(cell, cellState.endedHere);
      hasUnsignalledResult = true;
    } else sendEnd(cell, report);
  },
  notify() {
    if (!hasUnsignalledResult) return;
    hasUnsignalledResult = false;
    if (cells.flagResults()) port.postMessage(wakeMessage);
  },
  sendReports,
  sendEnd,
});
provideRunningTask(() => runner.runningTask);
process.on("uncaughtException", (error) => runner.onUncaught(error));
process.on("unhandledRejection", (reason) => runner.onUncaught(reason));
port.on("message", (message: unknown) => {
  if (isBatch(message)) {
    runner.receive(message);
    garbageWatch.recordTraffic(largeBytes(message));
  } else if (message === collectMessage) {
    garbageWatch.collect();
    port.postMessage(collectMessage);
  }
});
sendReports({ type: "ready" });
