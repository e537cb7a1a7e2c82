// The command-line options of each member of a team, a group of MPI processes that run calls together. Any
// user of the machine can read a command line, so secrets stay in the cluster directory.

export interface MemberOptions {
  /** Directory of the cluster. */
  readonly cluster: string;
  /** The name of the team and of its worker. */
  readonly name: string;
  readonly memoryLimitBytes: number | null;
  readonly localDirectory: string | null;
  /** The host to listen on. If null, the address that routes to the scheduler is used. */
  readonly host: string | null;
  readonly library: string | null;
  readonly logLevel: "debug" | "info" | "warn" | "error" | "silent";
  /** The launcher with which tasks start MPI programs. */
  readonly launcher: string;
}

/** Marks an output line as a control message from a member to the cluster. Other lines are ordinary output. */
export const statusPrefix = "\u001eacme:";

export type MemberStatus = { readonly ready: true } | { readonly failed: string };

/** The environment variable by which tasks find their team. */
export const teamVariable = "ACME_MPI_TEAM";
/** The environment variable that tells tasks which MPI launcher to use. */
export const launcherVariable = "ACME_MPI_LAUNCHER";
