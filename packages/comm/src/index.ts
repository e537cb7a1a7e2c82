// The public API of this package.

export {
  type Address,
  formatAddress,
  isLoopback,
  isWildcard,
  parseAddress,
  type Scheme,
  urlHost,
} from "./address.js";
export { connect } from "./connect.js";
export { limitRate, logComm, type RateOptions } from "./connection-log.js";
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
export { releaseRefusal } from "./handshake.js";
export { type CommLimits, commLimits } from "./limits.js";
export { listen, listenSomewhere } from "./listen.js";
export {
  addressTowards,
  InterfaceError,
  interfaceAddress,
  outwardAddress,
} from "./local-address.js";
export { errorReply, rpcErrorOf } from "./rpc/error-reply.js";
export { ParkedReplies, type ParkedReply, RequestRefusedError } from "./rpc/parked-replies.js";
export { RpcPool, type RpcPoolOptions, type RpcRequest } from "./rpc/rpc-pool.js";
export { type ServeEnd, serve } from "./rpc/rpc-server.js";
export type {
  CallOptions,
  RpcContext,
  RpcHandler,
  RpcHandlers,
  RpcReply,
  ServeOptions,
} from "./rpc/rpc-types.js";
export { Stream, type StreamOptions } from "./stream.js";
export { plaintextWarning } from "./transports/security.js";
export {
  readSecurity,
  type SecurityFiles,
  SecurityFilesError,
} from "./transports/security-files.js";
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
