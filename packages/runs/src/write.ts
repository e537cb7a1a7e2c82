// What a worker needs to store results and to record the files of its calls.
// Loads nothing that reads a run folder.

export { type FileStamp, hasSameSizeAndTime, isUntouched } from "./core/file-versions.js";
export { type FileRead, type FilesLine, type ObservedLine } from "./core/observed-lines.js";
export { ResultValueError, systemCodeOf } from "./errors.js";
export { filesInFolder, stampFrom, stampOf, statOf } from "./files/file-stamp.js";
export { appendObserved } from "./files/observed-writer.js";
export {
  ResultFiles,
  type StorePlace,
  type WrittenResult,
  describeResult,
} from "./files/result-files.js";
export {
  PickledResult,
  type ResultLayout,
  type ResultShape,
  fitsSlot,
  markPythonTuple,
  resultArrays,
  resultDtype,
  resultLayout,
  tuple,
} from "./files/result-values.js";
export { copyOf } from "./files/stacked-arrays.js";
export { type CallLayout, assembleArguments, rawNumber } from "./inputs/call-layout.js";
export { rerunLimits } from "./limits.js";
