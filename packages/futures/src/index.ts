// The client, its futures and graphs, for acme's other packages. `@acme/client` exports the public names. Importing
// this loads no code of schedulers or workers.

export { askUser, hasTerminal, type Question } from "./ask-user.js";
export { Client } from "./client.js";
export type { ComputeOptions, MapOptions, SubmitOptions } from "./client-options.js";
export {
  type ClusterProvider,
  chooseProvider,
  clusterOfStarter,
  findProvider,
  localOptions,
  type ProvidedCluster,
  provideCluster,
  providerModules,
  registerClusterProvider,
  startLocalCluster,
  startWith,
  thisMachineTitle,
} from "./clusters/cluster-provider.js";
export type {
  CandidateJob,
  JobDemand,
  KeptCluster,
  RunJob,
  RunJobs,
  RunProcess,
  SubmitObstacle,
} from "./clusters/kept-cluster.js";
export { localResources, localSize } from "./clusters/local-size.js";
export {
  type CallNeeds,
  callsPerGpu,
  type MapJobOptions,
  type ProvideOptions,
} from "./clusters/provide-options.js";
export type {
  BatchJobs,
  ClusterHandle,
  ConnectOptions,
  ConnectTarget,
  JobEnd,
  JobTime,
} from "./clusters/target.js";
export type { ClientLogEntry, FutureStatus } from "./core/state.js";
export {
  type ComputeCallsOptions,
  clientOfTask,
  clusterCleanup,
  compute,
  currentClient,
  isClient,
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
} from "./errors.js";
export { type CancelOptions, Future, fireAndForget, type KeyLike } from "./future.js";
export type { GatherOptions } from "./gather.js";
export { type PackContext, packCalls, type TemplateCache } from "./graph/pack.js";
export { getPacker, type MapCalls, registerPacker } from "./graph/packers.js";
export { KeyReference, RemoteValue, ref } from "./graph/references.js";
export {
  type AnyFunction,
  type PackedTemplate,
  type PackedValue,
  packedBytes,
  type TaskBatch,
} from "./graph/task-batch.js";
export type { GraphTask, TaskGraph } from "./graph/task-graph.js";
export { isInTask, secede } from "./in-task.js";
export type {
  AskOptions,
  ClientHealth,
  RestartOptions,
  RetireOptions,
  SchedulerInfo,
} from "./inspection.js";
export type { AllOptions } from "./known-options.js";
export { workerOverheadBytes } from "./limits.js";
export { checkTeams } from "./mpi/check-teams.js";
export { wrapForTeam } from "./mpi/pack-for-team.js";
export {
  getFunctionReference,
  type PythonFunctionInfo,
  type PythonTarget,
} from "./python/function-info.js";
export {
  getDisplayPath,
  getPickled,
  getPythonInfo,
  kwargs,
  modulesByTarget,
  type PythonFunction,
  python,
  pythonFromText,
  sourceFile,
  type UserModule,
  withMapRules,
} from "./python/python-function.js";
export { ReportError } from "./report.js";
export type { ScatterOptions } from "./scatter.js";
export { Queue, type QueueOptions } from "./shared/queue.js";
export { Lock, Semaphore, type SemaphoreOptions } from "./shared/semaphore.js";
export { Event, type SharedValue, Variable } from "./shared/shared-values.js";
export { FutureRecord } from "./shell/future-record.js";
export type { WaitOptions } from "./shell/limited.js";
export { type CallOptions, Session } from "./shell/session.js";
export { packContext } from "./shell/submit.js";
export { batchOptions, type CallLimits, type TaskOptions } from "./task-options.js";
export { decodeResult, getFailure, requestValue } from "./values.js";
export {
  asCompleted,
  CompletionOrder,
  type WaitForOptions,
  type WaitResult,
  wait,
} from "./wait.js";
