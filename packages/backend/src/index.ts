// The public API of this package. Importing it does not load scheduler or worker code.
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
