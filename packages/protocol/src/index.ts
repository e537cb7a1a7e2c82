// Public API of this package; nothing else is reachable from outside.

export { checkOptions } from "./check-options.js";
export type { CodeAspect, CodePart, CodeUse, ModuleName } from "./code-outline.js";
export type {
  ConfigKey,
  ConfigNode,
  ConfigTree,
  Flow,
  FunctionFlows,
  ModuleConfig,
  ModuleFlows,
  PickledConfigs,
  ProgramConfigs,
} from "./config-flows.js";
export {
  AcmeError,
  ArgumentError,
  assert,
  assertNever,
  expectKind,
  isAcmeError,
  isConnectionError,
  LimitError,
  ProgramError,
  type PythonException,
  RemoteError,
  UnserializableError,
  UsageError,
  valueOfFlag,
  WireFormatError,
  type WireFormatErrorOptions,
  WorkersNotStartedError,
  wrongArgument,
} from "./errors.js";
export {
  type ClientId,
  clientId,
  jobOfWorker,
  pythonWorkerPrefix,
  type RunId,
  runCounter,
  runId,
  runIncarnation,
  type StimulusId,
  stimulusId,
  type WorkerAddress,
  workerAddress,
} from "./ids.js";
export { keySplit, ownKey, type TaskKey, taskKey, type WireKey, wireKey } from "./key.js";
export {
  broadcastBytesMax,
  fieldLimits,
  smallFrameBytes,
  type WireLimits,
  wireLimits,
} from "./limits.js";
export type { LineRequest } from "./line-frames.js";
export {
  encodeLineFrames,
  type LineFrame,
  LineFrameReader,
  lineKinds,
  type RelayedBytes,
  readRelayed,
  toRelayed,
} from "./line-frames.js";
export {
  callsOfKey,
  internalKey,
  interruptionsTopic,
  isInternalKey,
  mapKeyPrefix,
  mapOfKey,
  mapTasksTopic,
} from "./map-keys.js";
export {
  type Columns,
  computeTasks,
  keysInMemory,
  messagesInColumns,
  tasksFinished,
} from "./messages/columns.js";
export {
  type ConstraintSpec,
  type NativeGraph,
  type NativeRunSpec,
  outlineGraph,
  type TaskTemplate,
} from "./messages/native-graph.js";
export {
  acmeProtocol,
  type ExtensionRequest,
  extensionOps,
  isOldDask,
  type NannyRequest,
  nannyRequest,
  type OwnWorkers,
  oldestDask,
  type SchedulerRequest,
  schedulerRequest,
  type WorkerRequest,
  withdrawableOps,
  workerRequest,
} from "./messages/requests.js";
export { type MessageReader, type Shape, type UnknownOp, workerNameOf } from "./messages/schema.js";
export {
  type ClientToScheduler,
  clientToScheduler,
  type Death,
  deaths,
  type ExtensionMessage,
  lostInputsReason,
  type SchedulerToClient,
  type SchedulerToWorker,
  schedulerCloseReason,
  schedulerToClient,
  schedulerToWorker,
  unknownKeyReason,
  type WorkerStatus,
  type WorkerToScheduler,
  workerToScheduler,
} from "./messages/streams.js";
export { type FromTeam, messageFromTeam, messageToTeam, type ToTeam } from "./messages/teams.js";
export type {
  DependencyRows,
  MaterializedGraph,
  PlacedShuffle,
  ProgressRequest,
  SpecSlab,
  SpreadPlugin,
  UnplacedShuffle,
  UploadedFile,
} from "./python-side.js";
export { otherReleaseText, release } from "./release.js";
export type {
  Arrangement,
  ArrangeRequest,
  MappedArgument,
  MovedRun,
  PickledFunction,
  PickledMap,
  PlaceRequest,
  ServeEvent,
  ServeRequest,
  StoredRequest,
  SubmittedCall,
  SubmittedVariables,
  ValueData,
  VariablesRequest,
} from "./serve-messages.js";
export {
  FrameParser,
  type FrameParserOptions,
  frameHeader,
  WsFrameAssembler,
  wsFrameCount,
} from "./wire/frames.js";
export {
  decodeBytes,
  decodeNumpy,
  encodeBytes,
  encodeNumpy,
  isNumpy,
  type NumpyArray,
  type NumpyData,
} from "./wire/numpy.js";
export { type PatchedBytes, patchBytes, patchedBytes } from "./wire/patched-bytes.js";
export {
  type CollectionPart,
  encodePlainError,
  type Inflate,
  logicalFrames,
  type MsgpackPart,
  openPayload,
  type PayloadHeader,
  type PayloadHeaderInit,
  type PayloadPart,
  Pickled,
  plainErrorFields,
  plainErrorOf,
  Serialized,
  type ValuePart,
} from "./wire/payloads.js";
export {
  LongValue,
  type PackedPart,
  plainNumber,
  plainNumbers,
  WholeFloat,
  type WrittenPart,
} from "./wire/special-values.js";
export {
  decodeMessage,
  encodeMessage,
  packAhead,
  type WireMap,
  type WireValue,
} from "./wire/wire-codec.js";
