// Distinctions between the states of jobs that drivers leave to the words of their batch system.
// Pure: it reads only one status at a time.
import type { JobStatus } from "../drivers/driver.js";

/** Drivers report a suspended job as running, since it keeps its processes. */
export const isSuspended = (status: JobStatus | null): boolean =>
  status?.state === "running" && /SUSP|Susp|^(?:STOPPED|R?[sSTU])$/.test(status.word);

/**
 * Whether a job cannot start only because of a limit or permission, which an administrator may restore. That is an
 * error for a new request, but a request that was possible before keeps waiting.
 */
export const isBlocked = ({ isHopeless, state, reason }: JobStatus): boolean =>
  isHopeless && state === "pending" && !/^(?:DependencyNever|ReservationDeleted)/.test(reason);
