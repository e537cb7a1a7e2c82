// A call ends when all its members have. A team that cannot continue is stopped, never waited for.
import { expect, it } from "vitest";
import {
  type BlockedOperation,
  newTeamOutbox,
  newTeamState,
  step,
  type TeamEvent,
} from "./step.js";

const limits = { graceMs: 3_000, heartbeatTimeoutMs: 7_000, stuckMs: 5_000 };

function team(size: number) {
  const state = newTeamState(size, 0, limits);
  const next = (nowMs: number, ...events: TeamEvent[]) => {
    const out = newTeamOutbox();
    step(state, events, nowMs, out);
    return out;
  };
  const heartbeat = (member: number, waiting: BlockedOperation | null = null) =>
    ({ type: "heartbeat", member, waiting }) as const;
  return { next, heartbeat };
}

const request = (call: number, ranks: number) => ({ type: "asked", call, ranks }) as const;
const ended = (call: number, member: number, failed = false) =>
  ({ type: "ended", call, member, failed }) as const;

it("returns the first member's value once all have finished", () => {
  const { next } = team(2);
  expect(next(0, request(1, 2)).start).toEqual([{ call: 1, members: [0, 1] }]);
  expect(next(1, ended(1, 0)).settled).toEqual([]);
  const how = { type: "returned", member: 0 };
  expect(next(2, ended(1, 1)).settled).toEqual([{ call: 1, how }]);
});

it("runs small calls concurrently, without overtaking a large one", () => {
  const { next } = team(4);
  const first = next(0, request(1, 2), request(2, 2), request(3, 4), request(4, 1));
  expect(first.start.map(({ members }) => members)).toEqual([
    [0, 1],
    [2, 3],
  ]);
  expect(next(1, ended(1, 0), ended(1, 1)).start).toEqual([]);
  expect(next(2, ended(2, 2), ended(2, 3)).start).toEqual([{ call: 3, members: [0, 1, 2, 3] }]);
});

it("continues after an error if all members have finished", () => {
  const { next } = team(2);
  next(0, request(1, 2));
  expect(next(1, ended(1, 1, true)).abort).toEqual([{ call: 1, members: [0] }]);
  const out = next(2, ended(1, 0));
  expect(out).toMatchObject({ settled: [{ how: { type: "threw", member: 1 } }], broken: null });
  expect(next(3, request(2, 2)).start).toHaveLength(1);
});

it("breaks the team if a member hangs after another has failed", () => {
  const { next, heartbeat } = team(3);
  next(0, request(1, 2), request(2, 1));
  expect(next(1, ended(1, 1, true)).wakeAtMs).toBe(3_001);
  const out = next(3_001, heartbeat(0), heartbeat(1), heartbeat(2));
  expect(out.broken).toBe("member 1 has failed, and member 0 does not end");
  expect(out.settled).toMatchObject([
    { call: 1, how: { type: "threw", member: 1 } },
    { call: 2, how: { type: "lost" } },
  ]);
});

it("detects a deadlock, but allows long transfers", () => {
  const { next, heartbeat } = team(2);
  const waiting = { operation: "recv", sinceMs: 0, allowedMs: 0 };
  next(0, request(1, 2));
  expect(next(6_000, heartbeat(0, waiting), heartbeat(1)).broken).toBeNull();
  const long = { ...waiting, allowedMs: 2_000 };
  expect(next(6_001, heartbeat(1, long)).wakeAtMs).toBe(7_000);
  const out = next(7_000, heartbeat(0, waiting), heartbeat(1, long));
  const how = { type: "stuck", reason: "member 0 in recv, member 1 in recv" };
  expect(out.settled).toEqual([{ call: 1, how }]);
  expect(out.broken).toContain("wait for each other");
});

it("loses its calls when a member dies or stops responding", () => {
  const { next, heartbeat } = team(2);
  next(0, request(1, 2));
  expect(next(6_999, heartbeat(0)).broken).toBeNull();
  const out = next(7_000);
  expect(out.broken).toBe("member 1 has not responded for 7 s");
  expect(out.settled).toEqual([{ call: 1, how: { type: "lost", reason: out.broken } }]);
  const other = team(2);
  expect(other.next(1, { type: "lost", member: 1, how: "was killed" }).broken).toBe(
    "member 1 was killed",
  );
});

it("drops cancelled calls, and waits only briefly for them", () => {
  const { next, heartbeat } = team(1);
  next(0, request(1, 1), request(2, 1));
  expect(next(1, { type: "unwanted", call: 2 }).abort).toEqual([]);
  expect(next(2, { type: "unwanted", call: 1 }).abort).toEqual([{ call: 1, members: [0] }]);
  const out = next(3_002, heartbeat(0));
  expect(out.settled).toMatchObject([{ call: 1, how: { type: "lost" } }]);
  expect(out.broken).toContain("the call was cancelled");
});
