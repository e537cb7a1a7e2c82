// The names of signals that the processes of a batch job must agree on.

/**
 * The signal that SLURM is asked to send shortly before a job's time limit. No batch system cancels jobs with it,
 * and a process that has no handler for it, such as the shell of a prologue, ignores it.
 */
export const timeLimitSignal = "SIGURG";
