// The program of an executor thread: wires the task runner to the port of its thread and to the
// cells it shares with the control thread.
import { parentPort, workerData } from "node:worker_threads";
import { assert } from "@acme/protocol";
import { totalBytes } from "@acme/runtime/values";
import { bell, Cells, cellState, collect, type ThreadData } from "./cells.js";
import { GarbageWatch } from "./garbage.js";
import { TaskRunner } from "./inside/task-runner.js";
import { type Batch, BatchWriter, isBatch, type Report, shareCopy } from "./messages.js";

const port = parentPort;
assert(port !== null, "thread-main runs in a worker thread only");
const { limits, slotBytes, workerAddress, ...data } = workerData as ThreadData;
const cells = new Cells(data.cells, limits.cellBytes);
const garbage = new GarbageWatch(data.memoryLimitBytes);
// A result may lie in shared memory that later tasks write to, such as that of WebAssembly with threads.
const writer = new BatchWriter(shareCopy, limits.sharedFrameBytes);

/** Something ended in a cell and the control thread was not told. */
let unrung = false;

function tell(...reports: Report[]): void {
  for (const report of reports) writer.add(report);
  const batch = writer.take();
  // Copied, never transferred: once a thread has given a buffer away, V8 checks for that at each use of any
  // typed array in it. Under node 20 and 22 the loops of users then take half as long again.
  port?.postMessage(batch);
  garbage.moved(largeBytes(batch));
}

function tellEnd(cell: number, ...reports: Report[]): void {
  // Before it is posted: once the control thread has the report, the cell is its own again.
  if (cell >= 0) cells.setState(cell, cellState.endedPosted);
  tell(...reports);
}

/** Once read or sent, the shared frames of a batch are only held by garbage here. */
const largeBytes = ({ large }: Batch): number => totalBytes(large);

const runner = new TaskRunner({
  slotBytes,
  workerAddress,
  limits,
  claim(cell) {
    if (cells.swap(cell, cellState.handed, cellState.running)) return true;
    cells.setState(cell, cellState.free);
    return false;
  },
  isCancelled: (cell) => cells.state(cell) === cellState.cancelled,
  beginCall: (cell, index) => cells.setCall(cell, index),
  dropped: (bytes) => garbage.dropped(bytes),
  ended(report, cell) {
    if (report.type === "ok" && cells.put(cell, report)) {
      cells.setState(cell, cellState.endedHere);
      unrung = true;
    } else tellEnd(cell, report);
  },
  ring() {
    if (!unrung) return;
    unrung = false;
    if (cells.ring()) port.postMessage(bell);
  },
  tell,
  tellEnd,
});
process.on("uncaughtException", (error) => runner.uncaught(error));
process.on("unhandledRejection", (reason) => runner.uncaught(reason));
port.on("message", (message: unknown) => {
  if (isBatch(message)) {
    runner.receive(message);
    garbage.moved(largeBytes(message));
  } else if (message === collect) {
    garbage.collect();
    port.postMessage(collect);
  }
});
tell({ type: "ready" });
