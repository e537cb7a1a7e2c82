// Decides which processes of local calls to end when the machine's memory runs out. Start at `decide`.
import { guardLimits } from "../limits.js";

/** A process with those that end with it. */
export interface MemoryUser {
  readonly bytes: number;
  /** Whether it only waits for a later call. */
  readonly isSpare: boolean;
}

export interface MemoryLook<User extends MemoryUser = MemoryUser> {
  readonly freeBytes: number;
  readonly totalBytes: number;
  /** The number of tasks that the workers are running. */
  readonly running: number;
  /** May be empty while at least `watchedBelowBytes` are free. */
  readonly users: readonly User[];
  readonly nowMs: number;
}

/** @internal */
export interface MemoryKill {
  /** The number of tasks that were running, including the victim's. */
  readonly running: number;
  /** Whether ending other calls could not have made room for it. */
  readonly wasAlone: boolean;
  /** The memory of the victim, unless the kernel has chosen it. */
  readonly bytes?: number;
}

export interface GuardState {
  /** The least that the users have had together since memory became scarce. */
  leastBytes: number;
  /** The last kill, whose victim takes a moment to release its memory. */
  last: { readonly untilMs: number; readonly freeBytes: number } | undefined;
  /** When the kernel has recently killed a process while at most one task ran. */
  kernelKillsMs: number[];
}

export const newGuardState = (): GuardState => ({
  leastBytes: Number.POSITIVE_INFINITY,
  last: undefined,
  kernelKillsMs: [],
});

/** The memory that stays free, since calls go on allocating between two looks. */
function reserveOf(totalBytes: number): number {
  const { reserveShare, minReserveBytes, maxReserveBytes } = guardLimits;
  return Math.min(Math.max(totalBytes * reserveShare, minReserveBytes), maxReserveBytes);
}

export const watchedBelowBytes = (totalBytes: number): number => 2 * reserveOf(totalBytes);

const sumOf = (users: readonly MemoryUser[]): number =>
  users.reduce((sum, { bytes }) => sum + bytes, 0);

export function decide<User extends MemoryUser>(
  state: GuardState,
  look: MemoryLook<User>,
): { readonly victims: readonly User[]; readonly kill?: MemoryKill } {
  const { freeBytes, totalBytes, running, users, nowMs } = look;
  const reserve = reserveOf(totalBytes);
  const ownBytes = sumOf(users);
  const isWatched = freeBytes < watchedBelowBytes(totalBytes);
  state.leastBytes = isWatched ? Math.min(state.leastBytes, ownBytes) : Number.POSITIVE_INFINITY;
  const last = state.last && nowMs < state.last.untilMs ? state.last : undefined;
  if (freeBytes >= (last ? last.freeBytes / 2 : reserve)) return { victims: [] };
  // If other programs have taken the memory, ending small calls would not help for long.
  const hasGrown = ownBytes >= reserve && ownBytes - state.leastBytes >= reserve / 4;
  if (!hasGrown && ownBytes < totalBytes * guardLimits.largeShare) return { victims: [] };
  const [largest, ...others] = users.toSorted((a, b) => b.bytes - a.bytes);
  if (largest === undefined || running === 0) return { victims: [] };
  const spares = others.filter(({ isSpare }) => isSpare);
  const endsSpares = sumOf(spares) >= reserve / 2;
  const wasAlone = running === 1 && !endsSpares && !largest.isSpare && last === undefined;
  // That ends its call for good, so it gets a part of the reserve, and must be large by itself.
  if (wasAlone && (freeBytes >= reserve / 2 || largest.bytes < reserve)) return { victims: [] };
  state.last = { untilMs: nowMs + guardLimits.releaseMs, freeBytes };
  state.leastBytes = Number.POSITIVE_INFINITY;
  const victims = endsSpares ? spares : [largest];
  return { victims, kill: { running, wasAlone, bytes: sumOf(victims) } };
}

/**
 * Describes a kill by the kernel, whose victim is unknown and may have been small. A call counts as too large only once
 * that has happened several times.
 *
 * @param running - the tasks that run now, which may or may not include the victim's
 */
export function kernelKill(state: GuardState, running: number, nowMs: number): MemoryKill {
  const recent = state.kernelKillsMs.filter((atMs) => atMs > nowMs - guardLimits.kernelKillsMs);
  state.kernelKillsMs = running > 1 ? [] : [...recent, nowMs];
  return { running: running + 1, wasAlone: state.kernelKillsMs.length > guardLimits.kernelKills };
}

/** The time in which the calls cannot use up what is free. @param tookMs - the duration of this look */
export function nextLookMs({ freeBytes, totalBytes, running }: MemoryLook, tookMs: number): number {
  const { minLookMs, maxLookMs, bytesPerMs, lookShare } = guardLimits;
  const safeMs = (freeBytes - watchedBelowBytes(totalBytes)) / (Math.max(running, 1) * bytesPerMs);
  return Math.min(Math.max(safeMs, minLookMs, tookMs / lookShare), maxLookMs);
}
