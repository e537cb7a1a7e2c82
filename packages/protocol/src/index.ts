// Public API of this package; nothing else is reachable from outside.

// These live in @acme/runtime, and stay here for programs written against earlier versions.
export { tsxIn, unknownOption } from "@acme/runtime/text";
export { checkOptions } from "./check-options.js";
export * from "./errors.js";
export * from "./frames.js";
export * from "./ids.js";
export { keySplit, ownKey, type TaskKey, taskKey, type WireKey, wireKey } from "./key.js";
export {
  broadcastBytesMax,
  fieldLimits,
  smallFrameBytes,
  type WireLimits,
  wireLimits,
} from "./limits.js";
export * from "./map-keys.js";
export * from "./messages/columns.js";
export {
  type ConstraintSpec,
  type NativeGraph,
  type NativeRunSpec,
  outlineGraph,
  type TaskTemplate,
} from "./messages/native-graph.js";
export * from "./messages/requests.js";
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
export * from "./numpy.js";
export { type PatchedBytes, patchBytes, patchedBytes } from "./patched-bytes.js";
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
} from "./payloads.js";
export type * from "./python-side.js";
export * from "./special-values.js";
export * from "./wire-codec.js";
