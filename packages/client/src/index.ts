// Public API of this package; nothing else is reachable from outside. Importing it loads no code of
// schedulers or workers.

export type { BatchScript } from "@acme/calls";
export { CallTimeoutError, variableState } from "@acme/calls";
export {
  LocalCluster,
  type LocalClusterOptions,
  type LogRecord,
  type PythonWorkersOptions,
} from "@acme/cluster";
export type { Security } from "@acme/comm";
export { AcmeError, isAcmeError } from "@acme/protocol";
export {
  type KeywordArguments,
  type PythonArray,
  PythonCrashError,
  PythonException,
  PythonObject,
  PythonValueError,
  pythonFields,
} from "@acme/python";
export { jsonText, namesAsInputs } from "@acme/runs";
export {
  explainFunction,
  FunctionShipError,
  importFunction,
  perWorker,
  RemoteError,
  registerByValue,
  registerClass,
  task,
} from "@acme/serialize";
export {
  type Ambiguity,
  type ReadTableOptions,
  readInputTable,
  readTable,
  TableError,
  type TableRow,
} from "@acme/tables";
export { askUser, hasTerminal, type Question } from "./ask-user.js";
export { Client } from "./client.js";
export type { ComputeOptions, MapOptions, SubmitOptions } from "./client-options.js";
export {
  type ClusterProvider,
  chooseProvider,
  clusterOfStarter,
  type ProvidedCluster,
  provideCluster,
  registerClusterProvider,
} from "./cluster-provider.js";
export { batchCommand } from "./command/batch-command.js";
export {
  CommandFailedError,
  type CommandFunction,
  CommandInputError,
  type CommandOptions,
  type CommandOutput,
  CommandOutputError,
  CommandStartError,
  CommandTimeoutError,
  type CommandValues,
  command,
  DeclaredFileError,
  type DeclaredFilesOptions,
  programLimits,
  tinyglobby,
} from "./command/index.js";
export {} from "./command/program-calls.js";
export { findMaskingCommand } from "./command/shell-ending.js";
export { findEvaluatedInput } from "./command/shell-evaluation.js";
export type { ClientLogEntry, FutureStatus } from "./core/index.js";
export {
  type ComputeCallsOptions,
  clientOfTask,
  clusterCleanup,
  compute,
  currentClient,
  type LocalSetupOptions,
  localClusterSetup,
  setCurrentClient,
} from "./current-client.js";
export {
  type ArgumentLists,
  Delayed,
  delayed,
  type Futurable,
  type Futures,
  type Gathered,
} from "./delayed.js";
export {
  ArgumentError,
  CancelledError,
  ClientClosedError,
  FutureUseError,
  InterruptedError,
  KilledWorker,
  LostDataError,
  NoClusterError,
  RegistrationError,
  TaskError,
  TooManyPendingError,
  WaitTimeoutError,
  WorkersNotStartedError,
} from "./errors.js";
export { type CancelOptions, Future, fireAndForget, type KeyLike } from "./future.js";
export type { GatherOptions } from "./gather.js";
export { KeyReference, ref } from "./graph/references.js";
export type { GraphTask, TaskGraph } from "./graph/task-graph.js";
export { secede } from "./in-task.js";
export type {
  AskOptions,
  ClientHealth,
  RestartOptions,
  RetireOptions,
  SchedulerInfo,
} from "./inspection.js";
export type {
  CandidateJob,
  JobDemand,
  KeptCluster,
  RunJob,
  RunJobs,
  RunProcess,
  SubmitObstacle,
} from "./kept-cluster.js";
export { clientLimits } from "./limits.js";
export { localResources } from "./local-size.js";
export {
  acceptsWaitingSubmissions,
  isJobReused,
  submissionOutcome,
  submitAfterRun,
} from "./parallel-map/control/submission-outcome.js";
export {
  AmbiguityError,
  answerStop,
  arrangeStep,
  type CallArguments,
  type CallDetails,
  type CallDone,
  type CallFailed,
  CallKilledError,
  CallNotContinuedError,
  type CallOutcome,
  CallReads,
  type CallResult,
  type CallValues,
  type ChangedCalls,
  type CleanupOptions,
  type CleanupReport,
  ClosedRunError,
  CodeChangedError,
  type Computed,
  type ComputeMapOptions,
  type ComputeOnlyOptions,
  type ContainerFields,
  cancelRun,
  cleanup,
  consolidate,
  coordinate,
  type DetachedRun,
  type DetachedStatus,
  type DetachOptions,
  DiskFullError,
  DoubtfulResultsError,
  DryRunDeclinedError,
  type DryRunReport,
  debugCall,
  describeChanges,
  describeProgress,
  describeRun,
  Each,
  type EarlierStage,
  EarlierStageError,
  type EstimateOptions,
  each,
  endKeptJobs,
  type FailureRecord,
  FileOverwrittenError,
  FolderNotSharedError,
  firstCommand,
  functionTagsIn,
  Grid,
  type GrowingMap,
  getTaskContext,
  grid,
  InputsChangedError,
  JobFileSharedError,
  keepWorkersWarm,
  type Lazy,
  type ListedRun,
  type ListRunsOptions,
  type LiveRun,
  leftOutNote,
  linspace,
  listRunJobs,
  listRuns,
  liveRuns,
  MapError,
  type MapEstimate,
  type MapFailure,
  type MapFields,
  type MapProgress,
  type MapReport,
  MapRun,
  makeObjectsFolder,
  mapLimits,
  NoResultError,
  NoRunError,
  NoStopError,
  type ObjectsFolder,
  type OnError,
  type One,
  OtherUsersRunError,
  type Output,
  OutputExistsError,
  OutputFolderError,
  ParallelMap,
  type PerCallOptions,
  PythonReader,
  previewRun,
  pythonText,
  type ReadResultsOptions,
  RepeatedDrawsError,
  type ResultRow,
  type ResultShape,
  ResultShapeError,
  ResultValueError,
  type ResumeOptions,
  type ResumeRunOptions,
  type RetryOptions,
  type RowSelection,
  type RunChanges,
  type RunDescription,
  RunDetachedError,
  RunFolderLinkError,
  RunFolderLostError,
  RunInUseError,
  type RunPreview,
  type RunResults,
  type RunTarget,
  type RunWait,
  range,
  readCallLog,
  readResults,
  readSerialized,
  recordLimits,
  ScriptEditedError,
  SerializedFileError,
  Shared,
  SharedCluster,
  type StackedResults,
  StaleOutputError,
  type SubmittedOutcome,
  scriptCalls,
  shared,
  storedFunctionIn,
  storedShellRun,
  submitDeferred,
  supervise,
  type TableFormat,
  type TaskContext,
  type TypedArray,
  type TypedMap,
  tidy,
  tuple,
  type UnendedRun,
  type UpdatePlan,
  undoMoves,
  unendedRuns,
  updateContainer,
  type VerifyProblem,
  type VerifyReport,
  variablesOfCalls,
  verify,
  versionOfMap,
  type WhichMap,
  type WhichRun,
  type Whole,
  type WholeArguments,
  type WithPerCall,
  type WriteReportOptions,
  waitForRun,
  workingFolderOf,
  writeReport,
} from "./parallel-map/index.js";
export { columnUses, usesColumn } from "./parallel-map/inputs/used-columns.js";
export { readBatchScript } from "./parallel-map/rerun/batch-script-files.js";
export { identifyScript } from "./parallel-map/rerun/script-identity.js";
export type { ScriptText } from "./parallel-map/rerun/script-texts.js";
export { scriptVariables } from "./parallel-map/rerun/script-variables.js";
export type { WaitingSubmission } from "./parallel-map/status/waiting-submissions.js";
export type {
  CallNeeds,
  MapJobOptions,
  ProvideOptions,
} from "./provide-options.js";
export { callsPerGpu } from "./provide-options.js";
export { kwargs, type PythonFunction, python } from "./python/python-function.js";
export { ServedLines } from "./python/served-lines.js";
export { calledFromShell } from "./python/shell-inputs.js";
export { ReportError } from "./report.js";
export type { ScatterOptions } from "./scatter.js";
export {
  Event,
  Lock,
  Queue,
  type QueueOptions,
  Semaphore,
  type SemaphoreOptions,
  type SharedValue,
  Variable,
} from "./shared/index.js";
export type { WaitOptions } from "./shell/limited.js";
export type { CallOptions } from "./shell/session.js";
export type { BatchJobs, ClusterHandle, ConnectOptions, ConnectTarget, JobEnd } from "./target.js";
export type { CallLimits, TaskOptions } from "./task-options.js";
export {
  asCompleted,
  CompletionOrder,
  type WaitForOptions,
  type WaitResult,
  wait,
} from "./wait.js";
