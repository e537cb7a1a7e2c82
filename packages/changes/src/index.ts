// Change detection, for the process that plans a run. Workers import the smaller `records/index.ts`.

export { countsUnder, plan } from "./compare/plan.js";
export {
  callsFor,
  countCalls,
  firstOf,
  numberedCalls,
  planText,
  reasonTexts,
} from "./compare/plan-text.js";
export type {
  ArrayFacts,
  CallNamer,
  CallsByReason,
  DesiredState,
  Evidence,
  Plan,
  ResultInfo,
} from "./compare/plan-types.js";
export { computedUnder } from "./compare/restorable.js";
export { type Listing, snapshotOf } from "./compare/snapshots.js";
export {
  type CallChange,
  foldersAbove,
  inputsIn,
  listsIn,
  moreSevere,
  outputFolders,
  resultReadsIn,
  writerOf,
} from "./compare/stage-links.js";
export { type CodeRecord, JudgedEdits, moveCode } from "./edits/code-records.js";
export {
  argumentPrefix,
  type ConfigTexts,
  type StoredArgument,
  type StoredVariables,
} from "./edits/config-texts.js";
export { type CallArguments, concerns, isSameCode, withStates } from "./edits/edits.js";
export { hiddenSettings, isFigure, isIncidental, isLog } from "./exemptions/file-names.js";
export { knownFolders } from "./exemptions/index.js";
export { isCredential, isForeignVariable, mayBeCredential } from "./exemptions/variables.js";
export { interpreterLimits, rerunLimits, scriptSearchLimits } from "./limits.js";
export {
  type Acceptance,
  contextNames,
  credentialState,
  type Dependency,
  folderListing,
  isFileDependency,
  isListedAtStart,
  isRead,
  keyOf,
  moveDependency,
  ownImage,
  type RevisionRecord,
  type SharedList,
  type Snapshot,
  type ValueDependency,
  variablesName,
} from "./model/dependency.js";
export { nameOf } from "./model/file-names.js";
export {
  absentFile,
  type FileEntries,
  type FileStamp,
  FileTable,
  type FileVersion,
  hasHash,
  hasSameContent,
  isAbsent,
  unknownFile,
} from "./model/file-versions.js";
export { expandGlob } from "./model/globs.js";
export {
  type CallList,
  type MatchedCalls,
  matchCalls,
  otherTaskId,
  taskIdAt,
} from "./model/match-calls.js";
export { Observations } from "./model/observations.js";
export {
  type AttemptLine,
  type ObservedLine,
  type Output,
  type StaleOutput,
  wholeRun,
} from "./model/observed-lines.js";
export { noRun, parseRead, type RunPart, readName, withoutMark } from "./model/run-reads.js";
export { argumentEdits, type ChangedArgument, lookupsOf } from "./modules/config-edits.js";
export { ModuleEdits } from "./modules/module-edits.js";
export { outlinePython, type PythonMap } from "./modules/python-outlines.js";
export { linesAfterCalls } from "./records/ended-calls.js";
export { listNearby } from "./records/nearby-listing.js";
export { findMentions } from "./scripts/mentioned-files.js";
export { isFile, isFolder, isInstalled, runtimeMarker } from "./scripts/script-places.js";
export {
  isProgram,
  isScript,
  readScript,
  readScriptText,
  type ScriptText,
  withoutComments,
} from "./scripts/script-texts.js";
export { scriptVariables } from "./scripts/script-variables.js";
export { readCommands, type ShellCommand, writtenBy } from "./scripts/shell-commands.js";
export { findMaskingCommand } from "./scripts/shell-ending.js";
export { findEvaluatedInput } from "./scripts/shell-evaluation.js";
export { currentValue, machineId } from "./today/current-state.js";
export { displayPath } from "./today/display-path.js";
export { filesInFolder, stampFrom, stampOf, statOf } from "./today/file-stamp.js";
export { FileSurvey, type HashFiles } from "./today/file-survey.js";
export { growthCheck, nameOrder } from "./today/list-facts.js";
export { moduleConfigs } from "./today/module-configs.js";
export { describePython, MovedPython } from "./today/moved-python.js";
export { pointerVariables } from "./today/pointer-variables.js";
export { softwareVersion } from "./today/software.js";
export { readSource, type Source } from "./today/source.js";
export { isProgramAsPlanned, lookAtToday, type MapSettings } from "./today/today.js";
export { containerVariables, variableState } from "./today/variables.js";
