// The messages between the supervisor process (cli.ts) and the scheduler process. This file has no run-time
// imports, so that the supervisor stays small.
import type { SchedulerEndpoints } from "./shell/scheduler-server.js";

/** The environment variable that marks a supervised scheduler. Its value is a {@link SupervisedStart} as JSON. */
export const supervisedVariable = "ACME_SCHEDULER_LIFE";

/** The information that the supervisor passes to each scheduler process that it starts. */
export interface SupervisedStart {
  /** The supervisor's pid, which users see and send signals to. */
  readonly pid: number;
  /** The addresses and cluster of the previous scheduler process, if it crashed. */
  readonly former?: RestartState | undefined;
}

/** The addresses and cluster that a restarted scheduler reuses, so that its peers can find it. */
export interface RestartState {
  readonly place: SchedulerEndpoints;
  readonly cluster: FormerCluster;
}

export interface FormerCluster {
  readonly folder: string;
  /** True if the cluster directory is removed when the scheduler exits. */
  readonly passes: boolean;
}

/** The supervisor's reply to {@link RestartState}, which confirms that it now forwards signals. */
export const acknowledgement = "heard";

/** The shutdown signals and their exit codes. Grid Engine sends SIGUSR2 before it kills a job. */
export const exitCodeBySignal = { SIGINT: 130, SIGTERM: 143, SIGUSR2: 140 } as const;

export type TerminationSignal = keyof typeof exitCodeBySignal;
export const terminationSignals = Object.keys(exitCodeBySignal) as TerminationSignal[];
