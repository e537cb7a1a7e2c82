// Public API of this package; nothing else is reachable from outside. Importing it loads no code of
// schedulers or workers.
export { Backend, type Model } from "./backend.js";
export { BroadcastValue } from "./broadcast-value.js";
export {
  BackendClosedError,
  BackendInCallError,
  BroadcastLostError,
  RanksApartError,
  RanksInUseError,
  UnknownLauncherError,
  WorldSizeError,
} from "./errors.js";
export { type BackendOptions, openBackend } from "./open-backend.js";
export { ParallelData } from "./parallel-data.js";
