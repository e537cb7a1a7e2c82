// The entry points through which a worker runs the calls of a map's task. `returnResults` is the task of a map that
// keeps its results in memory. It shares `runTaskCalls` with write-results.ts, which has the task that writes them
// to files. Workers import this module by reference, and it does not load the code that writes result files.

import { copyArrayData, type ResultLayout, ResultValueError, resultArrays } from "@acme/runs/write";
import { exportsOf } from "@acme/serialize";
import { setCallVariables } from "../call-variables.js";
import type { CallJob, ResultStore, SentCalls } from "./call-job.js";
import { type CallsReport, reportOrThrow } from "./calls-report.js";
import { enterProgram } from "./enter-program.js";
import { TaskCalls } from "./task-calls.js";

/** @param store - if omitted, results are sent back unchanged */
export async function runTaskCalls(
  mapJob: CallJob,
  sent: SentCalls,
  shared: readonly unknown[],
  store?: ResultStore,
): Promise<CallsReport> {
  const job = sent.limits === undefined ? mapJob : { ...mapJob, ...sent.limits };
  if (job.program !== undefined) enterProgram(job.program);
  const calls = new TaskCalls(job, sent, shared, store);
  const resetVariables = job.share && setCallVariables(job.share);
  try {
    await calls.run();
  } finally {
    resetVariables?.();
    // Flush even if the task ends early, so that its finished calls need not be repeated.
    await calls.close();
  }
  return calls.report;
}

export interface ReturnJob extends CallJob {
  /** If set, results are converted to arrays with this layout before they are sent back. */
  readonly layout: ResultLayout | null;
  /** Whether results are sent back at all. */
  readonly returns: boolean;
}

/** @param shared - values that all calls share */
export function returnResults(
  job: ReturnJob,
  sent: SentCalls,
  ...shared: unknown[]
): Promise<CallsReport> {
  const { layout, returns } = job;
  const store = returns
    ? layout && createArrayStore(layout, sent.rows.length)
    : { put: () => null };
  return reportOrThrow(runTaskCalls(job, sent, shared, store ?? undefined), returns);
}

/** @param callCount - the number of calls in the task */
function createArrayStore(layout: ResultLayout, callCount: number): ResultStore {
  const store = {
    bytes: 0,
    put(index: number, value: unknown) {
      const arrays = resultArrays(value, { index, layout, dtype: layout.dtype });
      if (!arrays) {
        throw new ResultValueError(
          index,
          (spell) => `it is not an array, which ${spell("resultShape")} requires`,
          undefined,
        );
      }
      if (callCount === 1) return arrays;
      for (const { data } of arrays)
        store.bytes += ArrayBuffer.isView(data) ? data.byteLength : data.join().length;
      return arrays.map((array) => ({ ...array, data: copyArrayData(array.data) }));
    },
  };
  return store;
}

exportsOf(import.meta.url, { returnResults });
