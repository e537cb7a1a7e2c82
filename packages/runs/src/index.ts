// The main entry point, through which the client reads and writes run folders. Workers import the smaller
// `write.ts`.

export {
  beginContainer,
  type ContainerFields,
  endContainer,
  fieldsIn,
  isCopied,
  isSafeView,
  type LinkReason,
  linkResults,
  ownAttributes,
} from "./container/container.js";
export { type ContainerContent, EarlyGroups } from "./container/container-results.js";
export { EarlyCopy } from "./container/early-copy.js";
export { EarlyFields } from "./container/field-collector.js";
export { ownName } from "./container/fields.js";
export { refersToFiles } from "./container/held-results.js";
export { readFields, tryAsArray } from "./container/object-files.js";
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
} from "./errors.js";
export { frameParts, readFrames, writeFrames } from "./files/frame-files.js";
export { activeReadListener, listenToReads } from "./files/read-listener.js";
export {
  holdsNothing,
  ResultFiles,
  type ResultOrigin,
  type StorePlace,
  type WrittenResult,
} from "./files/result-files.js";
export {
  checkDims,
  type FileOutputKind,
  type ResultShape,
  resultDtype,
  resultLayout,
  type StorageRules,
  tuple,
} from "./files/result-values.js";
export { type StackedResults, stackValues } from "./files/stacked-arrays.js";
export { argumentsRecord, argumentsText, wholeArgumentsText } from "./inputs/arguments-text.js";
export {
  type ArgumentSource,
  assembleArguments,
  type CallLayout,
  passedCount,
  shownArguments,
} from "./inputs/call-layout.js";
export {
  argumentColumns,
  argumentNames,
  plainEntries,
  TakenArguments,
  type TakenEntries,
  takenColumns,
} from "./inputs/given-arguments.js";
export { jsonText } from "./inputs/json-text.js";
export { decodeLabel } from "./inputs/labels.js";
export { pythonText, pythonValueText } from "./inputs/python-text.js";
export { packLimits, recordLimits, resultLimits } from "./limits.js";
export { runSeedOf } from "./records/call-seed.js";
export {
  FileRecord,
  noFormerScripts,
  type WatchedFiles,
} from "./records/dependencies/file-record.js";
export { mergeObservations, readObservations } from "./records/dependencies/observed-journal.js";
export {
  type Answer,
  callsOfStop,
  readStops,
  type Stop,
  writeStops,
} from "./records/dependencies/stops.js";
export { storedSource, storeSources } from "./records/dependencies/stored-sources.js";
export {
  findRun,
  folderOf,
  holdsSeveral,
  nameText,
  type RunTarget,
  reopenRun,
  runNamesIn,
  type WhichRun,
} from "./records/find-run.js";
export { FolderWatch } from "./records/folder-watch.js";
export {
  type CallMetadata,
  type DoneEntry,
  entryIn,
  type FailedEntry,
  Journal,
} from "./records/journal.js";
export { adoptUnrecorded, currentRules } from "./records/migrations/exemptions.js";
export { adoptEarlierResults, withEarlierResults } from "./records/migrations/results.js";
export {
  currentSchema,
  isOlderRun,
  lastEarlierRevision,
  migratedRun,
  olderCodeHash,
  olderCommandFrames,
  revisionOfOlderLines,
  rulesAsBegun,
} from "./records/migrations/schemas.js";
export { isTokenName } from "./records/owner-files.js";
export { isOtherUsers, privateFile } from "./records/private-files.js";
export { isPrivateOption, publicCommand } from "./records/private-values.js";
export {
  isSameProject,
  type Move,
  moveBetween,
  placeOf,
  workingFolder,
} from "./records/project-move.js";
export {
  earlierAttributes,
  fullSessions,
  type GitState,
  gitAttributes,
  provenanceAttributes,
  readGitState,
  type SessionLocation,
  type SessionStart,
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
export type { CodeVersion, RunFile, RunWarning, StoredRun } from "./records/run-file.js";
export {
  assertUnowned,
  isAbandoned,
  isOwned,
  type Ownership,
  OwnerToken,
  ownerOf,
  ownRunsFor,
  releaseDead,
} from "./records/run-owner.js";
export {
  codePath,
  codeSummaryPath,
  errorFilePath,
  fileNameOf,
  forEachFile,
  givenFolder,
  guestFunctionName,
  isRunFile,
  isRunFolderName,
  mainRecords,
  makeRunFolder,
  type RunPaths,
  removeIfEmpty,
  runPaths,
} from "./records/run-paths.js";
export { isLink, refuseLinks } from "./records/run-trust.js";
export {
  type EncodedInputs,
  encodeInputs,
  givenArguments,
  type InputsReading,
  readInputs,
  readTaken,
  recordColumns,
  refOf,
} from "./records/stored-inputs.js";
export {
  appendSubmitted,
  countSubmitted,
  readSubmitted,
  type SubmittedLine,
  submittedArguments,
} from "./records/submitted-calls.js";
export { type CallUsage, type MeasuredCall, UsageColumns } from "./records/usage-columns.js";
export { CallKills } from "./state/call-kills.js";
export { ResultListing } from "./state/result-listing.js";
export { type CallState, callsIn, RunState, type StoredResult } from "./state/run-state.js";
export {
  detailColumns,
  isResultsTable,
  namesAsInputs,
  parseCategories,
} from "./table/call-columns.js";
export { logReader } from "./table/call-logs.js";
export { columnNames } from "./table/column-names.js";
export { FrameColumns } from "./table/frames/frame-columns.js";
export { isUnreadFrame } from "./table/frames/long-table.js";
export type { FrameVector, ResultFrame } from "./table/frames/result-frames.js";
export { createInputFields } from "./table/input-columns.js";
export { type OpenTable, openTable } from "./table/open-table.js";
export { PythonValues, type ResultForPython } from "./table/python-values.js";
export { type ReadResultsOptions, type RunResults, readResults } from "./table/read-results.js";
export { readSerialized } from "./table/read-serialized.js";
export {
  type NumericArray,
  objectParts,
  outputParts,
  type ResultPart,
} from "./table/result-parts.js";
export type { TableFormat } from "./table/results-table.js";
export type { CallDetails, MapFields, ResultRow, TypedMap } from "./table/row-types.js";
export { currentRunParts, findRunToRead, RunParts } from "./table/run-parts.js";
export type { RowSelection } from "./table/select-rows.js";
export { acceptPlan } from "./upkeep/accept-plan.js";
export { compactPacks } from "./upkeep/compact-packs.js";
export { dropCopied } from "./upkeep/drop-copied.js";
export { dropObjects } from "./upkeep/drop-objects.js";
export { releaseUnopened, removeRecords, removeTemporaries } from "./upkeep/left-overs.js";
export {
  consolidateRun,
  damagedFiles,
  damagedText,
  refreshContainer,
  securedContent,
  tidyRun,
  withOwnership,
} from "./upkeep/maintenance.js";
export { deleteReplaced, ensureRoomForRecords, lacksRoom } from "./upkeep/make-room.js";
export { closeRecords } from "./upkeep/migrations/close-records.js";
export { restoredResult, restoreResults } from "./upkeep/restore-results.js";
export { onlyInContainer, secureResults } from "./upkeep/secure-results.js";
export { promote } from "./upkeep/staged-results.js";
export { type VerifyProblem, type VerifyReport, verify } from "./upkeep/verify.js";
