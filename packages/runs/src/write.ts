// The entry point for workers, which store results and record the files that calls use. It omits the code
// for reading run folders.

export { ResultValueError } from "./errors.js";
export type { ArrayHolder } from "./files/held-parts.js";
export { appendObserved } from "./files/observed-writer.js";
export { listenToReads } from "./files/read-listener.js";
export {
  describeResult,
  ResultFiles,
  type StorePlace,
  type WrittenResult,
} from "./files/result-files.js";
export {
  markPythonOriginal,
  markPythonTuple,
  markPythonTypes,
  PickledResult,
  type PythonTypes,
  type ResultLayout,
  type ReturnedKind,
  resultArrays,
  tuple,
} from "./files/result-values.js";
export { assertSameRun, checkRunIdentity, type RunIdentity } from "./files/run-identity.js";
export { copyArrayData } from "./files/stacked-arrays.js";
export { assembleArguments, type CallLayout, rawNumber } from "./inputs/call-layout.js";
export {
  appendLog,
  attemptHeading,
  closeLog,
  getLogPacks,
  type LogPacks,
  restartHeading,
} from "./packs/packed-logs.js";
export { PackedResults } from "./packs/packed-results.js";
