// Synchronization primitives for clients: events (called flags here), semaphores, and multi-locks, which
// acquire several names together. A lock is a semaphore with one lease. Corresponds to Dask's
// EventExtension, SemaphoreExtension and MultiLockExtension.
//
// The file has three sections in that order. Each exported handler serves one request (see ../table.ts), except for
// `expireLeases` and the `end…` functions, which clean up after a wait that timed out or was cancelled.
import { assert, type WireKey } from "@acme/protocol";
import { getOrInsert } from "@acme/runtime/values";
import { hasPredecessor } from "../../engine/failures/recovery.js";
import { log, rejectRequest, reply, type TurnWith, wakeBy } from "../../engine/turn.js";
import { coreLimits } from "../../limits.js";
import {
  type EventState,
  type Extensions,
  hasRoomForName,
  type LockHolder,
  type Name,
  type PendingRequest,
  type PendingRequestOf,
  park,
  pythonStr,
  type Semaphore,
  takeNextWaiter,
  toName,
  unpark,
  usedLeases,
} from "../waiting.js";

type Turn = TurnWith<{ extensions: Extensions }>;

export function setEvent(turn: Turn, pending: PendingRequestOf<"event_set">): void {
  const eventState = getOrCreateEvent(turn, pending);
  if (eventState === null) return;
  eventState.isSet = true;
  reply(turn, pending.requestId, null);
  for (
    let nextWaiter = takeNextWaiter(turn, eventState.waiters);
    nextWaiter;
    nextWaiter = takeNextWaiter(turn, eventState.waiters)
  ) {
    reply(turn, nextWaiter.requestId, true);
  }
}

function getOrCreateEvent(
  turn: Turn,
  pending: PendingRequestOf<"event_set"> | PendingRequestOf<"event_wait">,
): EventState | null {
  const { flags } = turn.state.extensions;
  const name = toName(pending.request.name);
  if (!flags.has(name) && !hasRoomForName(turn, pending)) return null;
  return getOrInsert(flags, name, () => ({ isSet: false, waiters: new Set() }));
}

export function clearEvent(
  turn: Turn,
  { requestId, request }: PendingRequestOf<"event_clear">,
): void {
  const { flags } = turn.state.extensions;
  const name = toName(request.name);
  const eventState = flags.get(name);
  if (eventState !== undefined) {
    eventState.isSet = false;
    if (eventState.waiters.size === 0) flags.delete(name);
  }
  reply(turn, requestId, null);
}

export function replyEventIsSet(
  turn: Turn,
  { requestId, request }: PendingRequestOf<"event_is_set">,
): void {
  const eventState = turn.state.extensions.flags.get(toName(request.name));
  reply(turn, requestId, eventState?.isSet === true);
}

export function waitForEvent(turn: Turn, pending: PendingRequestOf<"event_wait">): void {
  const eventState = getOrCreateEvent(turn, pending);
  if (eventState === null) return;
  if (eventState.isSet) reply(turn, pending.requestId, true);
  else if (!park(turn, pending, eventState.waiters)) endEventWait(turn, pending, false);
}

/** Ends an `event_wait` that was cancelled or, if `hasTimedOut`, has timed out. */
export function endEventWait(
  turn: Turn,
  pending: PendingRequestOf<"event_wait">,
  hasTimedOut: boolean,
): void {
  const { flags } = turn.state.extensions;
  const name = toName(pending.request.name);
  const eventState = flags.get(name);
  if (eventState !== undefined) {
    unpark(turn, pending.requestId, eventState.waiters);
    if (eventState.waiters.size === 0 && !eventState.isSet) flags.delete(name);
  }
  if (hasTimedOut) reply(turn, pending.requestId, false);
}

// Semaphores. A client holds a lease, which expires unless the client refreshes it.

const findSemaphore = (turn: Turn, name: WireKey): Semaphore | undefined =>
  turn.state.extensions.semaphores.get(toName(name));

export function registerSemaphore(
  turn: Turn,
  pending: PendingRequestOf<"semaphore_register">,
): void {
  const { name, max_leases, lease_timeout } = pending.request;
  const semaphore = findSemaphore(turn, name) ?? addSemaphore(turn, name, pending);
  if (semaphore === undefined) return;
  if (semaphore.maxLeases === null) {
    semaphore.maxLeases = max_leases;
    semaphore.leaseTimeoutMs = lease_timeout === undefined ? null : lease_timeout * 1000;
    if (hasPredecessor(turn)) reserveLeases(turn, semaphore);
  } else if (semaphore.maxLeases !== max_leases) {
    const text = `Inconsistent max leases: ${max_leases}, expected: ${semaphore.maxLeases}`;
    rejectRequest(turn, pending.requestId, text, "ValueError");
    return;
  }
  reply(turn, pending.requestId, null);
}

/** @returns undefined if the request was refused */
function addSemaphore(turn: Turn, name: WireKey, pending: PendingRequest): Semaphore | undefined {
  if (!hasRoomForName(turn, pending)) return undefined;
  const [leases, waiters] = [new Map<string, number>(), new Set<number>()];
  const created = { maxLeases: null, leaseTimeoutMs: null, leases, reserved: 0, waiters };
  turn.state.extensions.semaphores.set(toName(name), created);
  return created;
}

/** After a restart, reserves all free leases until their previous holders have had time to refresh them. */
function reserveLeases(turn: Turn, semaphore: Semaphore): void {
  if (semaphore.leaseTimeoutMs === null) return;
  if (!isExpired(turn, semaphore, turn.state.settings.startedMs)) {
    semaphore.reserved = Math.max(0, leaseLimit(semaphore) - semaphore.leases.size);
  }
  if (usedLeases(semaphore) > 0) turn.state.extensions.leased.add(semaphore);
}

const leaseLimit = ({ maxLeases }: Semaphore): number =>
  Math.min(maxLeases ?? 0, coreLimits.leases);

/** Consumes one reserved lease. Returns false if there is none. */
function takeReserved(semaphore: Semaphore): boolean {
  if (semaphore.reserved === 0) return false;
  semaphore.reserved -= 1;
  return true;
}

const isExpired = ({ nowMs }: Turn, { leaseTimeoutMs }: Semaphore, seenMs: number): boolean =>
  seenMs < nowMs - (leaseTimeoutMs ?? 0);

export function acquireLease(turn: Turn, pending: PendingRequestOf<"semaphore_acquire">): void {
  const { name, lease_id } = pending.request;
  const { forgottenLeaseMs } = turn.state.extensions;
  let semaphore = findSemaphore(turn, name);
  if (semaphore === undefined && forgottenLeaseMs !== undefined) {
    // Recreate a lock that was evicted to make room for other names. Its client will not register it again.
    semaphore = addSemaphore(turn, name, pending);
    if (semaphore === undefined) return;
    semaphore.maxLeases = 1;
    semaphore.leaseTimeoutMs = forgottenLeaseMs;
  }
  if (semaphore === undefined || semaphore.maxLeases === null)
    rejectUnknownSemaphore(turn, pending);
  else if (semaphore.leases.has(lease_id) || canGrantNow(semaphore))
    grantLease(turn, semaphore, pending);
  else park(turn, pending, semaphore.waiters);
}

/** Checks whether a lease can be granted now. Requests that are already waiting take precedence. */
const canGrantNow = (semaphore: Semaphore): boolean =>
  semaphore.waiters.size === 0 && isBelowLeaseLimit(semaphore);

const isBelowLeaseLimit = (semaphore: Semaphore): boolean =>
  usedLeases(semaphore) < leaseLimit(semaphore);

function grantLease(
  turn: Turn,
  semaphore: Semaphore,
  pending: PendingRequestOf<"semaphore_acquire">,
): void {
  recordLease(turn, semaphore, pending.request.lease_id);
  reply(turn, pending.requestId, true);
}

function recordLease(turn: Turn, semaphore: Semaphore, leaseId: string): void {
  semaphore.leases.set(leaseId, turn.nowMs);
  if (semaphore.leaseTimeoutMs === null) return;
  const { extensions } = turn.state;
  if (extensions.leased.size === 0) {
    extensions.nextLeaseCheckMs = turn.nowMs + coreLimits.leaseCheckMs;
  }
  extensions.leased.add(semaphore);
}

function rejectUnknownSemaphore(turn: Turn, pending: PendingRequestOf<"semaphore_acquire">): void {
  const name = pythonStr(toName(pending.request.name));
  rejectRequest(
    turn,
    pending.requestId,
    `Semaphore or Lock \`${name}\` not known.`,
    "RuntimeError",
  );
}

export function releaseLease(
  turn: Turn,
  { requestId, request }: PendingRequestOf<"semaphore_release">,
): void {
  const semaphore = findSemaphore(turn, request.name);
  const { lease_id } = request;
  if (semaphore !== undefined && (semaphore.leases.has(lease_id) || takeReserved(semaphore))) {
    removeLease(turn, semaphore, lease_id);
  } else {
    const name = pythonStr(toName(request.name));
    const text = `a lease of ${name} was released but is unknown: it may have expired`;
    log(turn, { level: "warn", event: "unknown-lease", text });
  }
  reply(turn, requestId, null);
}

function removeLease(turn: Turn, semaphore: Semaphore, leaseId: string): void {
  semaphore.leases.delete(leaseId);
  grantToWaiters(turn, semaphore);
}

/** Grants free leases to waiting requests. */
function grantToWaiters(turn: Turn, semaphore: Semaphore): void {
  if (usedLeases(semaphore) === 0) turn.state.extensions.leased.delete(semaphore);
  while (isBelowLeaseLimit(semaphore)) {
    const waiter = takeNextWaiter(turn, semaphore.waiters);
    if (waiter === undefined) return;
    grantLease(turn, semaphore, waiter as PendingRequestOf<"semaphore_acquire">);
  }
}

/**
 * Renews leases. An expired lease is restored, even if that exceeds the limit. A lease from an earlier
 * scheduler is accepted for an unregistered name, because its holder will not register the name again.
 */
export function refreshLeases(
  turn: Turn,
  pending: PendingRequestOf<"semaphore_refresh_leases">,
): void {
  const { name, lease_ids } = pending.request;
  let semaphore = findSemaphore(turn, name);
  if (semaphore === undefined && lease_ids.length > 0 && hasPredecessor(turn)) {
    semaphore = addSemaphore(turn, name, pending);
    if (semaphore === undefined) return;
  }
  if (semaphore !== undefined) for (const id of lease_ids) refreshLease(turn, semaphore, name, id);
  reply(turn, pending.requestId, null);
}

function refreshLease(turn: Turn, semaphore: Semaphore, name: WireKey, id: string): void {
  const isKnown = semaphore.leases.has(id) || takeReserved(semaphore);
  if (!isKnown && usedLeases(semaphore) >= coreLimits.leases) return;
  recordLease(turn, semaphore, id);
  if (isKnown || semaphore.maxLeases === null) return;
  const lease = `a lease of ${pythonStr(toName(name))}`;
  const text = `${lease} is in use after it expired: there may be too many now`;
  log(turn, { level: "warn", event: "overbooked", text });
}

export function closeSemaphore(
  turn: Turn,
  { requestId, request }: PendingRequestOf<"semaphore_close">,
): void {
  const { extensions } = turn.state;
  const semaphore = findSemaphore(turn, request.name);
  if (semaphore !== undefined) {
    extensions.semaphores.delete(toName(request.name));
    extensions.leased.delete(semaphore);
    const { waiters } = semaphore;
    for (
      let nextWaiter = takeNextWaiter(turn, waiters);
      nextWaiter !== undefined;
      nextWaiter = takeNextWaiter(turn, waiters)
    ) {
      rejectUnknownSemaphore(turn, nextWaiter as PendingRequestOf<"semaphore_acquire">);
    }
  }
  reply(turn, requestId, null);
}

export function replyLeaseCount(
  turn: Turn,
  { requestId, request }: PendingRequestOf<"semaphore_value">,
): void {
  const semaphore = findSemaphore(turn, request.name);
  reply(turn, requestId, semaphore === undefined ? 0 : usedLeases(semaphore));
}

/** Ends a `semaphore_acquire` that was cancelled or, if `hasTimedOut`, has timed out. */
export function endAcquire(
  turn: Turn,
  pending: PendingRequestOf<"semaphore_acquire">,
  hasTimedOut: boolean,
): void {
  const semaphore = findSemaphore(turn, pending.request.name);
  if (semaphore !== undefined) unpark(turn, pending.requestId, semaphore.waiters);
  if (hasTimedOut) reply(turn, pending.requestId, false);
}

/** Releases leases that were not refreshed in time. */
export function expireLeases(turn: Turn): void {
  const { extensions } = turn.state;
  if (extensions.leased.size === 0) return;
  if (turn.nowMs >= extensions.nextLeaseCheckMs) {
    extensions.nextLeaseCheckMs = turn.nowMs + coreLimits.leaseCheckMs;
    for (const semaphore of [...extensions.leased]) {
      if (isExpired(turn, semaphore, turn.state.settings.startedMs)) semaphore.reserved = 0;
      for (const [id, seenMs] of semaphore.leases) {
        if (isExpired(turn, semaphore, seenMs)) semaphore.leases.delete(id);
      }
      grantToWaiters(turn, semaphore);
    }
  }
  if (extensions.leased.size > 0) wakeBy(turn, extensions.nextLeaseCheckMs);
}

// Multi-locks. Each name has a queue of holders, and the first in the queue holds that lock.

export function acquireLocks(turn: Turn, pending: PendingRequestOf<"multi_lock_acquire">): void {
  const { extensions } = turn.state;
  const { id, locks, num_locks } = pending.request;
  const names = new Set(locks.map((lock) => toName(lock)));
  const neededCount = num_locks ?? names.size;
  const problem = lockProblem(extensions.lockHolders.has(id), neededCount, names.size);
  if (problem !== null) {
    rejectRequest(turn, pending.requestId, problem, "AssertionError");
    return;
  }
  if (!hasRoomForName(turn, pending)) return;
  const holder: LockHolder = { locks: new Set(), locksNeeded: neededCount, requestId: null };
  extensions.lockHolders.set(id, holder);
  if (joinLockQueues(turn, id, holder, names)) {
    reply(turn, pending.requestId, true);
    return;
  }
  if (park(turn, pending, new Set())) holder.requestId = pending.requestId;
  else leaveLockQueues(turn, id);
}

function lockProblem(isKnown: boolean, neededCount: number, lockCount: number): string | null {
  if (isKnown) return "this MultiLock is already held or requested";
  return neededCount > 0 && neededCount <= lockCount
    ? null
    : `cannot acquire ${neededCount} of ${lockCount} locks`;
}

/** Joins the locks' queues, shortest first, until enough locks are held. Returns true if they are. */
function joinLockQueues(turn: Turn, id: string, holder: LockHolder, names: Set<Name>): boolean {
  const { locks } = turn.state.extensions;
  const queueLength = (name: Name): number => locks.get(name)?.length ?? 0;
  for (const name of [...names].sort((a, b) => queueLength(a) - queueLength(b))) {
    const waitQueue = getOrInsert(locks, name, () => []);
    waitQueue.push(id);
    holder.locks.add(name);
    if (waitQueue.length > 1) continue;
    holder.locksNeeded -= 1;
    if (holder.locksNeeded === 0) return true;
  }
  return false;
}

export function releaseLocks(
  turn: Turn,
  { requestId, request }: PendingRequestOf<"multi_lock_release">,
): void {
  const { lockHolders, waiting } = turn.state.extensions;
  const holder = lockHolders.get(request.id);
  if (holder === undefined) {
    rejectRequest(turn, requestId, `no MultiLock holds locks as ${request.id}`, "KeyError");
    return;
  }
  if (holder.requestId !== null) {
    // The locks were released before all were acquired, so the pending acquire fails.
    waiting.delete(holder.requestId);
    reply(turn, holder.requestId, false);
  }
  leaveLockQueues(turn, request.id);
  reply(turn, requestId, null);
}

function leaveLockQueues(turn: Turn, id: string): void {
  const { locks, lockHolders } = turn.state.extensions;
  const holder = lockHolders.get(id);
  lockHolders.delete(id);
  for (const name of holder?.locks ?? []) {
    const waitQueue = locks.get(name) ?? [];
    const position = waitQueue.indexOf(id);
    waitQueue.splice(position, 1);
    if (waitQueue.length === 0) locks.delete(name);
    else if (position === 0) advanceLockQueues(turn, waitQueue[0] as string);
  }
}

function advanceLockQueues(turn: Turn, id: string): void {
  const { lockHolders, waiting } = turn.state.extensions;
  const holder = lockHolders.get(id);
  assert(holder !== undefined, `${id} stands in line for a lock and is not known`);
  // Clamp at 0, since a holder that needs only some of its locks may acquire more than it needs.
  holder.locksNeeded = Math.max(0, holder.locksNeeded - 1);
  if (holder.locksNeeded > 0 || holder.requestId === null) return;
  waiting.delete(holder.requestId);
  reply(turn, holder.requestId, true);
  holder.requestId = null;
}

/** Ends a `multi_lock_acquire` that was cancelled or, if `hasTimedOut`, has timed out. */
export function endAcquireLocks(
  turn: Turn,
  pending: PendingRequestOf<"multi_lock_acquire">,
  hasTimedOut: boolean,
): void {
  turn.state.extensions.waiting.delete(pending.requestId);
  leaveLockQueues(turn, pending.request.id);
  if (hasTimedOut) reply(turn, pending.requestId, false);
}
