// The state machine of a team: a group of MPI processes ("members") that run calls together. It runs in the
// first member, assigns calls to members, and decides when a call has ended and when the team is broken.
//
// - A member runs at most one call at a time, and calls start in the order in which they arrived.
// - A call's members are freed only when all of them have finished.
// - A member that is blocked in MPI cannot be interrupted, so the only remedy is to end the whole team.
//
// `step` is the entry point. It performs no I/O: team/lead.ts passes it events and carries out its `TeamOutbox`.
//
// For example, a call runs on members 0 and 1, and member 1 throws. Member 0 is told to abort, but is
// blocked in a barrier. After `graceMs`, the call fails with member 1's error, the team is marked as
// broken, and all its other calls are reported as lost.

/** The id of a call, assigned in team/lead.ts. */
type CallId = number;

/** The MPI operation in which a member was blocked at its last heartbeat. */
export interface BlockedOperation {
  readonly operation: string;
  /** When the operation started, by the first member's clock. */
  readonly sinceMs: number;
  /** The time allowed for transferring the operation's data. */
  readonly allowedMs: number;
}

export type TeamEvent =
  | { readonly type: "asked"; readonly call: CallId; readonly ranks: number }
  /** The caller has cancelled the call or disconnected. */
  | { readonly type: "unwanted"; readonly call: CallId }
  | {
      readonly type: "ended";
      readonly call: CallId;
      readonly member: number;
      readonly failed: boolean;
    }
  /** A member's main thread is alive. `waiting` is null unless its function is blocked in MPI. */
  | {
      readonly type: "heartbeat";
      readonly member: number;
      readonly waiting: BlockedOperation | null;
    }
  | { readonly type: "lost"; readonly member: number; readonly how: string };

/** How a call ended. */
export type CallOutcome =
  /** The call's outcome is the return value or error of this member. */
  | { readonly type: "returned" | "threw"; readonly member: number }
  /** The call's members are deadlocked. */
  | { readonly type: "stuck"; readonly reason: string }
  /** The call was cancelled or the team has ended. It may be retried on another team. */
  | { readonly type: "lost"; readonly reason: string };

export class TeamOutbox {
  readonly start: { readonly call: CallId; readonly members: readonly number[] }[] = [];
  readonly abort: { readonly call: CallId; readonly members: readonly number[] }[] = [];
  readonly settled: { readonly call: CallId; readonly how: CallOutcome }[] = [];
  /** Why the team must be shut down, or null if it can continue. */
  broken: string | null = null;
  wakeAtMs = Number.POSITIVE_INFINITY;
}

export const newTeamOutbox = (): TeamOutbox => new TeamOutbox();

interface TeamLimits {
  /** How long the remaining members have to finish after one has failed or the call is cancelled. */
  readonly graceMs: number;
  /** A busy member that sends no heartbeat for this long is considered dead. */
  readonly heartbeatTimeoutMs: number;
  /** A call is considered deadlocked once all its unfinished members have been blocked in MPI for this long. */
  readonly stuckMs: number;
}

interface Member {
  heartbeatMs: number;
  waiting: BlockedOperation | null;
  call: CallId | null;
}

interface Call {
  readonly ranks: number;
  /** Empty until the call has started. */
  members: readonly number[];
  readonly ended: Set<number>;
  /** The first member that threw. */
  failed: number | null;
  /** The deadline for all members to finish. Infinity until the call fails or is cancelled. */
  deadlineMs: number;
  isWanted: boolean;
}

interface TeamState {
  readonly limits: TeamLimits;
  readonly members: Member[];
  /** The calls in order of arrival. */
  readonly calls: Map<CallId, Call>;
  broken: string | null;
}

export const newTeamState = (size: number, nowMs: number, limits: TeamLimits): TeamState => ({
  limits,
  members: Array.from({ length: size }, () => ({ heartbeatMs: nowMs, waiting: null, call: null })),
  calls: new Map(),
  broken: null,
});

/** Applies the events, settles calls that have ended or timed out, and starts waiting calls on idle members. */
export function step(
  state: TeamState,
  events: readonly TeamEvent[],
  nowMs: number,
  out: TeamOutbox,
): void {
  for (const event of events) handleEvent(state, event, nowMs, out);
  for (const [id, call] of state.calls) checkCall(state, id, call, nowMs, out);
  for (const [at, { call, heartbeatMs }] of state.members.entries()) {
    if (call === null || nowMs - heartbeatMs < state.limits.heartbeatTimeoutMs) continue;
    breakTeam(
      state,
      `member ${at} has not responded for ${state.limits.heartbeatTimeoutMs / 1000} s`,
    );
  }
  if (state.broken === null) {
    for (const id of state.calls.keys()) if (!startCall(state, id, nowMs, out)) break;
  } else {
    const outcome: CallOutcome = { type: "lost", reason: state.broken };
    for (const call of state.calls.keys()) out.settled.push({ call, how: outcome });
    state.calls.clear();
    out.broken = state.broken;
  }
  out.wakeAtMs = nextCheckMs(state, nowMs);
}

function handleEvent(state: TeamState, event: TeamEvent, nowMs: number, out: TeamOutbox): void {
  if (event.type === "asked") {
    const { call, ranks } = event;
    const rest = { ended: new Set<number>(), failed: null, isWanted: true };
    state.calls.set(call, { ranks, members: [], deadlineMs: Number.POSITIVE_INFINITY, ...rest });
    return;
  }
  if (event.type === "unwanted") {
    const call = state.calls.get(event.call);
    if (call === undefined || !call.isWanted) return;
    call.isWanted = false;
    if (call.members.length === 0) {
      state.calls.delete(event.call);
      out.settled.push({
        call: event.call,
        how: { type: "lost", reason: "the call was cancelled" },
      });
    } else abortMembers(state, event.call, call, nowMs, out);
    return;
  }
  if (event.type === "lost") {
    breakTeam(state, `member ${event.member} ${event.how}`);
    return;
  }
  const member = state.members[event.member] as Member;
  member.heartbeatMs = nowMs;
  if (event.type === "heartbeat") {
    member.waiting = event.waiting;
    return;
  }
  const call = state.calls.get(event.call);
  if (call === undefined) return;
  call.ended.add(event.member);
  member.waiting = null;
  if (!event.failed || call.failed !== null) return;
  call.failed = event.member;
  abortMembers(state, event.call, call, nowMs, out);
}

/** Asks a call's remaining members to abort, and gives them a grace period to finish. */
function abortMembers(
  state: TeamState,
  id: CallId,
  call: Call,
  nowMs: number,
  out: TeamOutbox,
): void {
  call.deadlineMs = Math.min(call.deadlineMs, nowMs + state.limits.graceMs);
  const members = call.members.filter((member) => !call.ended.has(member));
  if (members.length > 0) out.abort.push({ call: id, members });
}

function checkCall(state: TeamState, id: CallId, call: Call, nowMs: number, out: TeamOutbox): void {
  const { members, ended, failed } = call;
  if (members.length === 0) return;
  const settle = (outcome: CallOutcome) => {
    state.calls.delete(id);
    out.settled.push({ call: id, how: outcome });
  };
  const unfinished = members.filter((member) => !ended.has(member));
  if (unfinished.length === 0) {
    for (const member of members) (state.members[member] as Member).call = null;
    settle(
      failed === null
        ? { type: "returned", member: members[0] as number }
        : { type: "threw", member: failed },
    );
  } else if (nowMs >= call.deadlineMs) {
    const cause = failed === null ? "the call was cancelled" : `member ${failed} has failed`;
    settle(failed === null ? { type: "lost", reason: cause } : { type: "threw", member: failed });
    breakTeam(state, `${cause}, and member ${unfinished[0]} does not end`);
  } else if (nowMs >= deadlockAtMs(state, unfinished)) {
    const reason = unfinished
      .map((member) => `member ${member} in ${state.members[member]?.waiting?.operation}`)
      .join(", ");
    settle({ type: "stuck", reason });
    breakTeam(state, `its members wait for each other: ${reason}`);
  }
}

/** Returns when these members will count as deadlocked, or Infinity if any of them is not blocked. */
function deadlockAtMs(state: TeamState, unfinished: readonly number[]): number {
  const times = unfinished.map((member) => {
    const { waiting } = state.members[member] as Member;
    return waiting === null ? Number.POSITIVE_INFINITY : waiting.sinceMs + waiting.allowedMs;
  });
  return Math.max(...times) + state.limits.stuckMs;
}

function breakTeam(state: TeamState, reason: string): void {
  state.broken ??= reason;
}

/** Starts a call. Returns false if it must wait; later calls then wait too, so that large calls cannot starve. */
function startCall(state: TeamState, id: CallId, nowMs: number, out: TeamOutbox): boolean {
  const call = state.calls.get(id) as Call;
  if (call.members.length > 0) return true;
  const idleMembers = [...state.members.keys()].filter((at) => state.members[at]?.call === null);
  if (idleMembers.length < call.ranks) return false;
  call.members = idleMembers.slice(0, call.ranks);
  for (const member of call.members) {
    state.members[member] = { heartbeatMs: nowMs, waiting: null, call: id };
  }
  out.start.push({ call: id, members: call.members });
  return true;
}

function nextCheckMs(state: TeamState, nowMs: number): number {
  if (state.broken !== null) return Number.POSITIVE_INFINITY;
  const busy = state.members.filter(({ call }) => call !== null);
  const times = busy.map(({ heartbeatMs }) => heartbeatMs + state.limits.heartbeatTimeoutMs);
  for (const { members, ended, deadlineMs } of state.calls.values()) {
    if (members.length === 0) continue;
    const unfinished = members.filter((member) => !ended.has(member));
    times.push(deadlineMs, deadlockAtMs(state, unfinished));
  }
  return Math.max(nowMs, Math.min(...times));
}
