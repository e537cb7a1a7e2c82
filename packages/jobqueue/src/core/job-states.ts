// Detects job states that drivers do not distinguish, using the batch system's own state and reason
// strings.
import type { JobStatus } from "../drivers/driver.js";

/** Whether a job is suspended. Drivers report such a job as running, since it keeps its processes. */
export const isSuspended = (status: JobStatus | null): boolean =>
  // The words of SLURM, HTCondor and LSF, of Moab and OAR, and the state letters of PBS and Grid Engine.
  status?.state === "running" && /SUSP|Susp|^(?:STOPPED|R?[sSTU])$/.test(status.word);

/**
 * Whether a job cannot start only because of a limit or permission, which an administrator may restore. That is an
 * error for a new request, but a request that was possible before keeps waiting.
 */
export const isBlocked = ({ isHopeless, state, reason }: JobStatus): boolean =>
  isHopeless && state === "pending" && !/^(?:DependencyNever|ReservationDeleted)/.test(reason);
