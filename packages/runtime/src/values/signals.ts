// The signals and names that the processes of a batch job must agree on.

/**
 * The signal that SLURM is asked to send shortly before a job's time limit. No batch system cancels jobs with it,
 * and a process that has no handler for it, such as the shell of a prologue, ignores it.
 */
export const timeLimitSignal = "SIGURG";

/**
 * The socket at which one process of a SLURM job tells the others on its node that the job is being preempted.
 * Whoever writes to it asks that process to check. The name is abstract, so it vanishes with the process.
 */
export const preemptionSocket = (jobId: string): string => `\0acme-preemption-${jobId}`;
