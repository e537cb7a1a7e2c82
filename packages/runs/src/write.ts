// The entry point for workers, which store results and record the files that calls use. It omits the code
// for reading run folders.

export {
  contextNames,
  credentialState,
  type Dependency,
  isFileDependency,
  isRead,
  isValueDependency,
  keyOf,
  moveDependency,
  ownImage,
  privateStateMark,
  unansweredImage,
  type ValueKind,
} from "./core/dependency.js";
export {
  absentFile,
  type FileStamp,
  hasSameSizeAndTime,
  isAbsent,
  isUntouched,
} from "./core/file-versions.js";
export { escapeGlob, expandGlob } from "./core/globs.js";
export {
  type AttemptLine,
  type ObservationGap,
  type ObservedLine,
  type Output,
  type StaleOutput,
  wholeRun,
} from "./core/observed-lines.js";
export { parseRead } from "./core/run-reads.js";
export { ResultValueError } from "./errors.js";
export { HashBudget, hashWhole, sampledBytes } from "./files/file-hashes.js";
export { folderNames, stampFrom, stampOf, statOf } from "./files/file-stamp.js";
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
  fitsSlot,
  markPythonOriginal,
  markPythonTuple,
  markPythonTypes,
  PickledResult,
  type PythonTypes,
  type ResultLayout,
  type ResultShape,
  type ReturnedKind,
  resultArrays,
  resultDtype,
  resultLayout,
  tuple,
} from "./files/result-values.js";
export { assertSameRun, checkRunIdentity, type RunIdentity } from "./files/run-identity.js";
export { copyArrayData } from "./files/stacked-arrays.js";
export { assembleArguments, type CallLayout, rawNumber } from "./inputs/call-layout.js";
export { rerunLimits } from "./limits.js";
export {
  appendLog,
  attemptHeading,
  closeLog,
  getLogPacks,
  type LogPacks,
  restartHeading,
} from "./packs/packed-logs.js";
export { PackedResults } from "./packs/packed-results.js";
