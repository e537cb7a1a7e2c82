// Public API of this package; nothing else is reachable from outside.
export {
  type Address,
  addressTowards,
  formatAddress,
  InterfaceError,
  interfaceAddress,
  isLoopback,
  isWildcard,
  parseAddress,
  type Scheme,
  urlHost,
} from "./address.js";
export { connect } from "./connect.js";
export {
  AddressError,
  ConnectError,
  ConnectionClosedError,
  HandshakeError,
  ListenError,
  type RemoteFailure,
  RpcAbortedError,
  RpcError,
  RpcTimeoutError,
  TlsError,
  TlsRequiredError,
} from "./errors.js";
export { type CommLimits, commLimits } from "./limits.js";
export { listen, listenSomewhere } from "./listen.js";
export {
  type Logger,
  type LogRecord,
  lazyLogger,
  limitRate,
  logComm,
  processLogger,
  type RateOptions,
  recordLogger,
  terminalLines,
} from "./logger.js";

export { leaveLostFolder } from "./lost-folder.js";
export { machineMemoryBytes } from "./machine-memory.js";
export { isUnderNohup } from "./nohup.js";
export { onAbort } from "./on-abort.js";
export { RpcPool, type RpcPoolOptions, type RpcRequest } from "./rpc-pool.js";
export {
  errorReply,
  ParkedReplies,
  type ParkedReply,
  RequestRefusedError,
  rpcErrorOf,
  type ServeEnd,
  serve,
} from "./rpc-server.js";

export type {
  CallOptions,
  RpcContext,
  RpcHandler,
  RpcHandlers,
  RpcReply,
  ServeOptions,
} from "./rpc-types.js";
export {
  plaintextWarning,
  readSecurity,
  type SecurityFiles,
  SecurityFilesError,
} from "./security.js";

export { standardError } from "./standard-error.js";
export { Stream, type StreamOptions } from "./stream.js";

export { Timer, timerMsMax } from "./timer.js";
export { TurnLoop, type TurnLoopOptions, type Wakeable } from "./turn-loop.js";
export type {
  Allocate,
  CloseInfo,
  CommLogEntry,
  CommOptions,
  Connection,
  ConnectionCounters,
  ConnectOptions,
  Listener,
  ListenOptions,
  OnLog,
  Security,
} from "./types.js";
