// The entry point of a scheduler's thread. It starts the scheduler with the host's options, and reports its
// addresses, log and exit. No other file communicates with the parent thread.
import { parentPort, workerData } from "node:worker_threads";
import { schedulerPickles } from "@acme/python";
import type { LogRecord } from "@acme/runtime";
import { PythonGraphs } from "../python/python-graphs.js";
import {
  type SchedulerServer,
  type SchedulerServerOptions,
  startScheduler,
} from "./scheduler-server.js";

/** Messages from the thread to its host. */
export type FromSchedulerThread =
  | ({ type: "listening" } & Omit<SchedulerServer, "ended" | "close">)
  | { type: "start-failed"; error: Error }
  | { type: "log"; record: LogRecord }
  | { type: "ended"; reason: string; failed: boolean; locksAreHeld: boolean };

/** Messages from the host to the thread. */
export type ToSchedulerThread = { type: "close"; reason: string; mayReturn: boolean };

/** If `tellsLog` is true, log records go to the host instead of stderr. */
export type SchedulerThreadData = SchedulerServerOptions & { readonly tellsLog: boolean };

const post = (message: FromSchedulerThread): void => parentPort?.postMessage(message);

async function main({ tellsLog, ...options }: SchedulerThreadData): Promise<void> {
  try {
    const server = await startScheduler(options, {
      pythonSide: (parts) => new PythonGraphs(parts, options.python),
      pickles: schedulerPickles,
      onLog: tellsLog ? (record) => post({ type: "log", record }) : undefined,
    });
    const { id, address, addresses, httpPort, httpHost, httpToken, place } = server;
    parentPort?.on("message", ({ reason, mayReturn }: ToSchedulerThread) => {
      void server.close(reason, { mayReturn });
    });
    post({ type: "listening", id, address, addresses, httpPort, httpHost, httpToken, place });
    const { reason, error, locksAreHeld = false } = await server.ended;
    post({ type: "ended", reason, failed: error !== undefined, locksAreHeld });
  } catch (error) {
    post({ type: "start-failed", error: error as Error });
  }
  parentPort?.close();
}

void main(workerData as SchedulerThreadData);
