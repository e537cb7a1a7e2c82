// Maps and their runs, for acme's other packages. `@acme/client` exports the public names.

export { arrangeStep, undoMoves, versionOfMap } from "./block/arrange-step.js";
export { batchCommand } from "./command/batch-command.js";
export { type CommandFunction, type CommandOptions, command } from "./command/command.js";
export { answerStop } from "./control/answer-stop.js";
export { type CleanupOptions, type CleanupReport, cleanup } from "./control/cleanup.js";
export { cancelRun, waitForRun } from "./control/end-run.js";
export {
  acceptsWaitingSubmissions,
  isJobReused,
  submissionOutcome,
  submitAfterRun,
} from "./control/submission-outcome.js";
export { consolidate, tidy, updateContainer } from "./control/upkeep.js";
export { readBatchScript } from "./dependencies/batch-script-files.js";
export { coordinate, listRunJobs } from "./detached/coordinator.js";
export { submitDeferred } from "./detached/deferred.js";
export type { DetachedRun, DetachOptions } from "./detached/submit.js";
export { supervise } from "./detached/supervisor.js";
export { endKeptJobs } from "./dispatch/jobs/kept-jobs.js";
export { keepWorkersWarm } from "./dispatch/local-workers.js";
export { SharedCluster } from "./dispatch/shared-cluster.js";
export { DiskFullError } from "./errors/disk-full.js";
export {
  AmbiguityError,
  CallKilledError,
  ClosedRunError,
  CodeChangedError,
  DoubtfulResultsError,
  DryRunDeclinedError,
  FolderNotSharedError,
  InputsChangedError,
  MapError,
  type MapFailure,
  NoStopError,
  OtherUsersRunError,
  RepeatedDrawsError,
  RunDetachedError,
} from "./errors/map-errors.js";
export { EarlierStageError } from "./errors/stage-errors.js";
export type { CallArguments, One, Whole, WholeArguments } from "./inputs/argument-types.js";
export type { CallValues } from "./inputs/call-requests.js";
export { Each, each, Grid, grid, type Lazy, Shared, shared } from "./inputs/markers.js";
export { linspace, range } from "./inputs/ranges.js";
export { columnUses, usesColumn } from "./inputs/used-columns.js";
export type {
  CallDone,
  CallFailed,
  CallResult,
  Computed,
  ComputeMapOptions,
  ComputeOnlyOptions,
  MapProgress,
  OnError,
  Output,
  ResumeOptions,
  RetryOptions,
} from "./options/compute-options.js";
export { optionLimits } from "./options/limits.js";
export type { PerCallOptions, WithPerCall } from "./options/per-call-options.js";
export type { EarlierStage } from "./options/stage-options.js";
export { ParallelMap, type ResumeRunOptions } from "./parallel-map.js";
export { ServedLines } from "./python/served-lines.js";
export { calledFromShell } from "./python/shell-inputs.js";
export { leftOutNote } from "./report/advice.js";
export type { FailureRecord } from "./report/failure-text.js";
export type { MapReport } from "./report/run-report.js";
export type { ChangedCalls, UpdatePlan } from "./rerun/plan-report.js";
export { type WriteReportOptions, writeReport } from "./results-page/write-report.js";
export { debugCall } from "./run/debug-call.js";
export { GrowingMap, type SubmittedOutcome } from "./run/growing-map.js";
export { MapRun } from "./run/map-run.js";
export type { DryRunReport, EstimateOptions, MapEstimate } from "./run/trial-calls.js";
export { makeObjectsFolder, type ObjectsFolder } from "./session/planning/objects-folder.js";
export {
  functionTagsIn,
  storedFunctionIn,
  variablesOfCalls,
} from "./session/planning/pickled-run.js";
export { type CallOutcome, readCallLog } from "./status/call-log.js";
export { CallReads } from "./status/call-reads.js";
export {
  describeChanges,
  describeProgress,
  describeRun,
  type RunDescription,
} from "./status/describe-run.js";
export { type ListedRun, type ListRunsOptions, listRuns } from "./status/list-runs.js";
export { type LiveRun, liveRuns } from "./status/live-runs.js";
export { previewRun, type RunPreview } from "./status/preview-run.js";
export { PythonReader } from "./status/python-reader.js";
export { firstCommand, scriptCalls } from "./status/script-run.js";
export type { RunChanges } from "./status/stages/change-check.js";
export type { DetachedStatus } from "./status/status.js";
export { type UnendedRun, unendedRuns } from "./status/unended-runs.js";
export type { RunWait } from "./status/wait-reason.js";
export type { WaitingSubmission } from "./status/waiting-submissions.js";
export { type WhichMap, workingFolderOf } from "./stored/restore-run.js";
export { identifyScript } from "./stored/script-identity.js";
export { storedShellRun } from "./stored/shell-run.js";
