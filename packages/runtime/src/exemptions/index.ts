// All that makes something not count for a result because of its name; see `exemption.ts`.
export {
  hiddenSettings,
  isFigure,
  isIncidental,
  isLog,
  isNote,
  isProjectText,
  isToolState,
} from "./file-names.js";
export * as knownFolders from "./folders.js";
export { argumentParsers, compilers, observedPrograms } from "./readers.js";
export { isLoggerMember, isLogSetting } from "./set-up.js";
export {
  gridEngineJob,
  isCredential,
  isForeignVariable,
  mayBeCredential,
  possibleLoginVariables,
} from "./variables.js";
