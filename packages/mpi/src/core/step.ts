// What a team's first member hears, and what it has others do.
// Plain data; nothing here is sent as it is.

/** A call for members of this team; numbered by whoever carries its messages. */
type CallId = number;

/** What a member has been doing in MPI at its last word. */
export interface Waiting {
  readonly operation: string;
  /** On the clock of the first member. */
  readonly sinceMs: number;
  /** What so many bytes may take. */
  readonly allowedMs: number;
}

export type TeamEvent =
  | { readonly type: "asked"; readonly call: CallId; readonly ranks: number }
  /** Whoever asked has cancelled it, or is gone. */
  | { readonly type: "unwanted"; readonly call: CallId }
  | {
      readonly type: "ended";
      readonly call: CallId;
      readonly member: number;
      readonly failed: boolean;
    }
  /** The main thread of a member lives; null: its function does not wait in MPI. */
  | { readonly type: "heartbeat"; readonly member: number; readonly waiting: Waiting | null }
  | { readonly type: "lost"; readonly member: number; readonly how: string };

/** How a call ended. */
export type Settled =
  /** With what this member gave, or threw. */
  | { readonly type: "returned" | "threw"; readonly member: number }
  /** By a mistake in it that only the team as a whole shows. */
  | { readonly type: "stuck"; readonly reason: string }
  /** The team is no more; it may be made elsewhere. */
  | { readonly type: "lost"; readonly reason: string };

export class TeamOutbox {
  readonly start: { readonly call: CallId; readonly members: readonly number[] }[] = [];
  readonly abort: { readonly call: CallId; readonly members: readonly number[] }[] = [];
  readonly settled: { readonly call: CallId; readonly how: Settled }[] = [];
  /** The team cannot go on, and is to be ended. */
  broken: string | null = null;
  wakeAtMs = Number.POSITIVE_INFINITY;
}

export const newTeamOutbox = (): TeamOutbox => new TeamOutbox();

// Which members of a team make which call, when a call has ended, and when the team has: a member that
// waits in MPI for one that will not come cannot be called back, only ended.

interface TeamLimits {
  /** For the other members to end, once one of them has failed or nobody wants the call. */
  readonly graceMs: number;
  /** Without a word of its main thread, until a member with a call is taken for dead. */
  readonly silentMs: number;
  /** In which all members wait for each other, until a call is stuck. */
  readonly stuckMs: number;
}

interface Member {
  heartbeatMs: number;
  waiting: Waiting | null;
  call: CallId | null;
}

interface Call {
  readonly ranks: number;
  /** Empty until it is started. */
  members: readonly number[];
  readonly ended: Set<number>;
  /** The first member that threw. */
  failed: number | null;
  /** When it must have ended. */
  dueMs: number;
  isWanted: boolean;
}

interface TeamState {
  readonly limits: TeamLimits;
  readonly members: Member[];
  /** In the order in which they came. */
  readonly calls: Map<CallId, Call>;
  broken: string | null;
}

export const newTeamState = (size: number, nowMs: number, limits: TeamLimits): TeamState => ({
  limits,
  members: Array.from({ length: size }, () => ({ heartbeatMs: nowMs, waiting: null, call: null })),
  calls: new Map(),
  broken: null,
});

export function step(
  state: TeamState,
  events: readonly TeamEvent[],
  nowMs: number,
  out: TeamOutbox,
): void {
  for (const event of events) handle(state, event, nowMs, out);
  for (const [id, call] of state.calls) judge(state, id, call, nowMs, out);
  for (const [at, { call, heartbeatMs }] of state.members.entries()) {
    if (call === null || nowMs - heartbeatMs < state.limits.silentMs) continue;
    breakOff(state, `member ${at} has not responded for ${state.limits.silentMs / 1000} s`);
  }
  if (state.broken === null) {
    for (const id of state.calls.keys()) if (!start(state, id, nowMs, out)) break;
  } else {
    const how: Settled = { type: "lost", reason: state.broken };
    for (const call of state.calls.keys()) out.settled.push({ call, how });
    state.calls.clear();
    out.broken = state.broken;
  }
  out.wakeAtMs = nextLook(state, nowMs);
}

function handle(state: TeamState, event: TeamEvent, nowMs: number, out: TeamOutbox): void {
  if (event.type === "asked") {
    const { call, ranks } = event;
    const rest = { ended: new Set<number>(), failed: null, isWanted: true };
    state.calls.set(call, { ranks, members: [], dueMs: Number.POSITIVE_INFINITY, ...rest });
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
    } else hurry(state, event.call, call, nowMs, out);
    return;
  }
  if (event.type === "lost") {
    breakOff(state, `member ${event.member} ${event.how}`);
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
  hurry(state, event.call, call, nowMs, out);
}

/** The others may still see that it is over, and end by themselves. */
function hurry(state: TeamState, id: CallId, call: Call, nowMs: number, out: TeamOutbox): void {
  call.dueMs = Math.min(call.dueMs, nowMs + state.limits.graceMs);
  const members = call.members.filter((member) => !call.ended.has(member));
  if (members.length > 0) out.abort.push({ call: id, members });
}

function judge(state: TeamState, id: CallId, call: Call, nowMs: number, out: TeamOutbox): void {
  const { members, ended, failed } = call;
  if (members.length === 0) return;
  const settle = (how: Settled) => {
    state.calls.delete(id);
    out.settled.push({ call: id, how });
  };
  const open = members.filter((member) => !ended.has(member));
  if (open.length === 0) {
    for (const member of members) (state.members[member] as Member).call = null;
    settle(
      failed === null
        ? { type: "returned", member: members[0] as number }
        : { type: "threw", member: failed },
    );
  } else if (nowMs >= call.dueMs) {
    const who = failed === null ? "the call was cancelled" : `member ${failed} has failed`;
    settle(failed === null ? { type: "lost", reason: who } : { type: "threw", member: failed });
    breakOff(state, `${who}, and member ${open[0]} does not end`);
  } else if (nowMs >= stuckAt(state, open)) {
    const reason = open
      .map((member) => `member ${member} in ${state.members[member]?.waiting?.operation}`)
      .join(", ");
    settle({ type: "stuck", reason });
    breakOff(state, `its members wait for each other: ${reason}`);
  }
}

/** When it will be plain that none of these goes on; Infinity if one of them does something. */
function stuckAt(state: TeamState, open: readonly number[]): number {
  const times = open.map((member) => {
    const { waiting } = state.members[member] as Member;
    return waiting === null ? Number.POSITIVE_INFINITY : waiting.sinceMs + waiting.allowedMs;
  });
  return Math.max(...times) + state.limits.stuckMs;
}

function breakOff(state: TeamState, reason: string): void {
  state.broken ??= reason;
}

/** In order: a call for many members is not overtaken for ever by those for few. */
function start(state: TeamState, id: CallId, nowMs: number, out: TeamOutbox): boolean {
  const call = state.calls.get(id) as Call;
  if (call.members.length > 0) return true;
  const free = [...state.members.keys()].filter((at) => state.members[at]?.call === null);
  if (free.length < call.ranks) return false;
  call.members = free.slice(0, call.ranks);
  for (const member of call.members) {
    state.members[member] = { heartbeatMs: nowMs, waiting: null, call: id };
  }
  out.start.push({ call: id, members: call.members });
  return true;
}

function nextLook(state: TeamState, nowMs: number): number {
  if (state.broken !== null) return Number.POSITIVE_INFINITY;
  const busy = state.members.filter(({ call }) => call !== null);
  const times = busy.map(({ heartbeatMs }) => heartbeatMs + state.limits.silentMs);
  for (const { members, ended, dueMs } of state.calls.values()) {
    if (members.length === 0) continue;
    const open = members.filter((member) => !ended.has(member));
    times.push(dueMs, stuckAt(state, open));
  }
  return Math.max(nowMs, Math.min(...times));
}
