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
export { errorReply, rpcErrorOf } from "./error-reply.js";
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
export { ParkedReplies, type ParkedReply, RequestRefusedError } from "./parked-replies.js";
export { RpcPool, type RpcPoolOptions, type RpcRequest } from "./rpc-pool.js";
export { type ServeEnd, serve } from "./rpc-server.js";
export type {
  CallOptions,
  RpcContext,
  RpcHandler,
  RpcHandlers,
  RpcReply,
  ServeOptions,
} from "./rpc-types.js";
export { plaintextWarning } from "./security.js";
export { readSecurity, type SecurityFiles, SecurityFilesError } from "./security-files.js";
export { Stream, type StreamOptions } from "./stream.js";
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
