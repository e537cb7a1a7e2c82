// The entry point for workers, which record what calls use. It omits the comparison and the search of scripts.

export { isFigure, isLog } from "../exemptions/file-names.js";
export { argumentParsers, compilers, observedPrograms } from "../exemptions/readers.js";
export { rerunLimits, scriptSearchLimits } from "../limits.js";
export {
  contextNames,
  type Dependency,
  isFileDependency,
  isRead,
  moveDependency,
  ownImage,
} from "../model/dependency.js";
export {
  type FileStamp,
  hasSameSizeAndTime,
  isAbsent,
  isUntouched,
} from "../model/file-versions.js";
export {
  type AttemptLine,
  type ObservationGap,
  type ObservedLine,
  type Output,
  type StaleOutput,
  wholeRun,
} from "../model/observed-lines.js";
export {
  type FileRecord,
  type FileStats,
  gapRecord,
  parseRecords,
} from "../model/record-format.js";
export { SeenFolders } from "../today/current-state.js";
export { engineImage } from "../today/engine-images.js";
export { hashWhole } from "../today/file-hashes.js";
export { stampFrom, stampOf, statOf } from "../today/file-stamp.js";
export { imageState } from "../today/image-state.js";
export {
  findProgram,
  installedPattern,
  isChosenByPath,
  softwareVersion,
} from "../today/software.js";
export {
  containerVariables,
  type Environment,
  isContainerVariable,
  isUsersVariable,
  variableState,
  variablesNamedIn,
} from "../today/variables.js";
export { acmePackageOf } from "./acme-packages.js";
export { workersImage } from "./call-images.js";
export { type FileActivity, fileActivity } from "./file-activity.js";
export { outputOf, scriptText } from "./file-roles.js";
export { LargeFiles } from "./large-files.js";
export { ancestorsOf, normalizePath } from "./path-uses.js";
export { hasNamedEntry, PersistentEntries } from "./persistent-entries.js";
export { ProcessReads } from "./process-reads.js";
export type { CallRecords, ObservedFiles } from "./process-records.js";
export { UserFiles } from "./user-files.js";
