// What users of maps get; handed on by the package's own index.

export type { TypedArray } from "@acme/hdf5";
export { mapLimits, recordLimits } from "../limits.js";
export type { TableFormat } from "../table/results-table.js";
export { getTaskContext, type TaskContext } from "../task-context.js";
export type { CallArguments, One, Whole, WholeArguments } from "./argument-types.js";
export type { ResultShape } from "./calls/result-values.js";
export { tuple } from "./calls/result-values.js";
export type { StackedResults } from "./calls/stacked-arrays.js";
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
} from "./compute-options.js";
export { coordinate } from "./detached/coordinator.js";
export { cancelRun, waitForRun } from "./detached/end-run.js";
export type { DetachedStatus } from "./detached/status.js";
export type { DetachedRun, DetachOptions } from "./detached/submit.js";
export type { FailureRecord } from "./failure-text.js";
export type { ContainerFields } from "./folder/container.js";
export {
  describeRun,
  type RunDescription,
  type RunTarget,
  readSerialized,
  type WhichMap,
  type WhichRun,
  workingFolderOf,
} from "./folder/describe-run.js";
export {
  type CleanupOptions,
  type CleanupReport,
  cleanup,
  consolidate,
  tidy,
  updateContainer,
} from "./folder/maintenance.js";
export { storedShellRun } from "./folder/shell-run.js";
export { type VerifyProblem, type VerifyReport, verify } from "./folder/verify.js";
export {
  CallKilledError,
  ClosedRunError,
  CodeChangedError,
  DryRunDeclinedError,
  FolderNotSharedError,
  InputsChangedError,
  MapError,
  type MapFailure,
  NoResultError,
  NoRunError,
  OtherUsersRunError,
  OutputExistsError,
  OutputFolderError,
  ResultShapeError,
  ResultValueError,
  RunDetachedError,
  RunFolderLinkError,
  RunFolderLostError,
  RunInUseError,
  ScriptEditedError,
  SerializedFileError,
} from "./map-errors.js";
export { MapRun } from "./map-run.js";
export { Each, each, Grid, grid, type Lazy, Shared, shared } from "./markers.js";
export { ParallelMap, type ResumeRunOptions } from "./parallel-map.js";
export { linspace, range } from "./ranges.js";
export { type ResultRow, type RunResults, readResults } from "./results/read-results.js";
export type { MapReport } from "./run-report.js";
export type { DryRunReport, EstimateOptions, MapEstimate } from "./trial-calls.js";
