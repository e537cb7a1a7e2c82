// The public API of this package.

export type { MPIClusterOptions } from "./cluster-options.js";
export {
  type Communicator,
  CommunicatorError,
  type NumericArray,
  type Received,
  type Reduction,
  soloCommunicator,
} from "./communicator.js";
export { MpiStartError, NotOnTeamError, StuckTeamError, TeamLostError } from "./errors.js";
export { type Launcher, readLauncher } from "./launcher.js";
export { MPICluster, type MPIClusterEvents, type TeamReport } from "./mpi-cluster.js";
