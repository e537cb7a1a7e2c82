// What the client needs of run folders; nothing else is reachable from outside.
// Workers import the smaller `write.ts`.

export { type ContainerContent, EarlyGroups } from "./container/container-results.js";
export {
  type ContainerFields,
  type LinkReason,
  beginContainer,
  endContainer,
  fieldsIn,
  isCopied,
  isSafeView,
  linkResults,
  ownAttributes,
  removeCopied,
} from "./container/container.js";
export { refersToFiles } from "./container/held-results.js";
export { readFields } from "./container/object-files.js";
export {
  type FileStamp,
  type FileVersion,
  hasSameContent,
  hasSameSizeAndTime,
} from "./core/file-versions.js";
export { type FileFacts, type FileGroup, folderListing } from "./core/fingerprints.js";
export {
  type CallList,
  type MatchedCalls,
  matchCalls,
  otherTaskId,
  taskIdAt,
} from "./core/match-calls.js";
export { Observations } from "./core/observations.js";
export {
  type FilesLine,
  type ObservedLine,
  type PythonEnvironment,
  anyCall,
} from "./core/observed-lines.js";
export { firstOf, planText, reasonTexts, updateText } from "./core/plan-text.js";
export { type Plan, type PlanMap, type ResultFacts } from "./core/plan-types.js";
export { plan } from "./core/plan.js";
export {
  NoResultError,
  NoRunError,
  OutputExistsError,
  OutputFolderError,
  ResultShapeError,
  ResultValueError,
  RunFolderLinkError,
  RunFolderLostError,
  RunInUseError,
  SerializedFileError,
  systemCodeOf,
} from "./errors.js";
export { filesInFolder, stampFrom, stampOf, statOf } from "./files/file-stamp.js";
export { frameParts, readFrames, writeFrames } from "./files/frame-files.js";
export {
  ResultFiles,
  type ResultOrigin,
  type StorePlace,
  type WrittenResult,
  describeResult,
  holdsNothing,
} from "./files/result-files.js";
export {
  type FileOutputKind,
  type ResultShape,
  type StorageRules,
  checkDims,
  resultDtype,
  resultLayout,
  tuple,
} from "./files/result-values.js";
export { type StackedResults, stackValues } from "./files/stacked-arrays.js";
export { argumentsRecord, argumentsText, wholeArgumentsText } from "./inputs/arguments-text.js";
export { type ArgumentSource, type CallLayout, assembleArguments } from "./inputs/call-layout.js";
export {
  TakenArguments,
  type TakenEntries,
  argumentColumns,
  plainEntries,
  takenColumns,
} from "./inputs/given-arguments.js";
export { recordLimits, rerunLimits, resultLimits } from "./limits.js";
export { FileRecord, type WatchedFiles } from "./records/file-record.js";
export {
  type RunTarget,
  type WhichRun,
  findRun,
  folderOf,
  holdsSeveral,
  nameText,
} from "./records/find-run.js";
export { type CallFacts, type FailedEntry, Journal, entryIn } from "./records/journal.js";
export { currentSchema, isOlderRun, migratedRun, rulesAsBegun } from "./records/migration.js";
export { mergeObservations, readObservations } from "./records/observed-journal.js";
export {
  type Move,
  isSameProject,
  moveBetween,
  placeOf,
  workingFolder,
} from "./records/project-move.js";
export {
  type SessionFacts,
  type SessionStart,
  earlierAttributes,
  provenanceAttributes,
  sessionStart,
  sessionsIn,
  writeProvenance,
} from "./records/provenance.js";
export {
  describedRun,
  isInContainer,
  knownRun,
  readRunFile,
  recordedName,
  storedRules,
  warningsOf,
  writeRunFile,
} from "./records/run-description.js";
export {
  type CodeVersion,
  type KnownRun,
  type RunFile,
  type RunWarning,
} from "./records/run-file.js";
export { FolderWatch, OwnerToken, isOwned, ownerOf, releaseDead } from "./records/run-owner.js";
export {
  type RunPaths,
  codePath,
  discardRunFolder,
  fileNameOf,
  forEachFile,
  givenFolder,
  mainRecords,
  makeRunFolder,
  namesIn,
  removeIfEmpty,
  removeTemporaries,
  runPaths,
} from "./records/run-paths.js";
export { entryAt, isLink, refuseLinks } from "./records/run-trust.js";
export {
  type EncodedInputs,
  type InputsReading,
  encodeInputs,
  givenArguments,
  readInputs,
  readTaken,
  recordColumns,
  refOf,
} from "./records/stored-inputs.js";
export { type Source, readSource, storedSource } from "./records/stored-sources.js";
export { type CallUsage, type MeasuredCall, UsageColumns } from "./records/usage-columns.js";
export { FileSurvey, type HashFiles } from "./state/file-survey.js";
export { ResultListing } from "./state/result-listing.js";
export { type CallState, RunState, type StoredResult, callsIn } from "./state/run-state.js";
export { columnNames } from "./table/column-names.js";
export { type ResultRow, type RunResults, readResults } from "./table/read-results.js";
export { readSerialized } from "./table/read-serialized.js";
export { type TableFormat, isResultsTable, jsonText, unescaped } from "./table/results-table.js";
export { acceptPlan } from "./upkeep/accept-plan.js";
export {
  type CleanupOptions,
  type CleanupReport,
  cleanup,
  tidyRunFolders,
} from "./upkeep/cleanup.js";
export {
  consolidateRun,
  damagedFiles,
  damagedText,
  refreshContainer,
  securedContent,
  tidyRun,
} from "./upkeep/maintenance.js";
export { onlyInContainer, secureResults } from "./upkeep/secure-results.js";
export { promote } from "./upkeep/staged-results.js";
export { type VerifyProblem, type VerifyReport, verify } from "./upkeep/verify.js";
