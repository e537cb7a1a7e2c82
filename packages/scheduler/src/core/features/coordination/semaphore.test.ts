// Semaphores and locks: leases in order, asked twice, confirmed, expired, and closed.
import { expect, it } from "vitest";
import { ExtensionWorld } from "../../../fixtures/extension-world.js";
import { coreLimits } from "../../limits.js";
import { locksAreHeld } from "../../view.js";
import type { Semaphore } from "../waiting.js";

function world(max_leases = 1, lease_timeout: number | undefined = 30): ExtensionWorld {
  const made = new ExtensionWorld();
  made.ask({ op: "semaphore_register", name: "s", max_leases, ...timeoutOf(lease_timeout) });
  return made;
}

const timeoutOf = (lease_timeout: number | undefined) =>
  lease_timeout === undefined ? {} : { lease_timeout };
const acquire = (lease_id: string, timeout?: number) => ({
  op: "semaphore_acquire" as const,
  name: "s",
  lease_id,
  ...(timeout === undefined ? {} : { timeout }),
});
const release = (lease_id: string) => ({ op: "semaphore_release" as const, name: "s", lease_id });
const value = { op: "semaphore_value" as const, name: "s" };

it("grants leases up to the limit, then serves waiters in order", () => {
  const w = world(2);
  expect([w.answer(acquire("a")), w.answer(acquire("b"))]).toEqual([true, true]);
  const [c, d] = [w.ask(acquire("c")), w.ask(acquire("d", 60))];
  expect([w.answer(acquire("e", 0)), w.answer(value)]).toEqual([false, 2]);
  expect(w.answer(release("a"))).toBeNull();
  expect([w.reply(c), w.reply(d), w.answer(value)]).toEqual([true, undefined, 2]);
  w.ask(release("b"));
  expect(w.reply(d)).toBe(true);
});

it("grants only one lease for repeated requests with the same id", () => {
  const w = world(1);
  expect([w.answer(acquire("a")), w.answer(acquire("a")), w.answer(value)]).toEqual([
    true,
    true,
    1,
  ]);
  expect([w.answer(release("a")), w.answer(release("a")), w.answer(value)]).toEqual([
    null,
    null,
    0,
  ]);
});

it("expires the leases of departed clients, but keeps refreshed leases", () => {
  const w = world(1, 2);
  w.ask(acquire("a"));
  const b = w.ask(acquire("b"));
  for (let s = 0; s < 10; s++) {
    w.pass(1000);
    w.ask({ op: "semaphore_refresh_leases", name: "s", lease_ids: ["a"] });
  }
  expect(w.reply(b)).toBeUndefined();
  w.pass(1000);
  w.pass(1000);
  expect(w.reply(b)).toBeUndefined();
  expect(w.wakeAtMs).toBeLessThanOrEqual(w.nowMs + 1000);
  w.pass(1000);
  expect(w.reply(b)).toBe(true);
  w.ask({ op: "semaphore_refresh_leases", name: "s", lease_ids: ["a"] });
  expect(w.answer(value)).toBe(2);
});

it("keeps leases without a timeout for ever", () => {
  const w = new ExtensionWorld();
  w.ask({ op: "semaphore_register", name: "s", max_leases: 1 });
  w.ask(acquire("a"));
  w.pass(24 * 3_600_000);
  expect([w.answer(value), w.wakeAtMs]).toEqual([1, Number.POSITIVE_INFINITY]);
});

it("rejects inconsistent limits and unknown names", () => {
  const w = world(2);
  expect(w.answer({ op: "semaphore_register", name: "s", max_leases: 3 })).toBe(
    "ValueError: Inconsistent max leases: 3, expected: 2",
  );
  expect(w.answer({ ...acquire("a"), name: "t" })).toBe(
    "RuntimeError: Semaphore or Lock `t` not known.",
  );
  expect(w.answer({ ...value, name: "t" })).toBe(0);
});

it("answers waiters when it is closed, and drops disconnected waiters", () => {
  const w = world(1);
  w.ask(acquire("a"));
  const [gone, waiting] = [w.ask(acquire("b")), w.ask(acquire("c", 5))];
  w.abandon(gone);
  w.ask({ op: "semaphore_close", name: "s" });
  expect(w.reply(waiting)).toContain("not known");
  const { waiting: all, semaphores, leased } = w.state.extensions;
  expect([all.size, semaphores.size, leased.size]).toEqual([0, 0, 0]);
});

it("returns false on timeout", () => {
  const w = world(1);
  w.ask(acquire("a"));
  const late = w.ask(acquire("b", 0.5));
  w.pass(500);
  expect(w.reply(late)).toBe(false);
  w.ask(release("a"));
  expect(w.answer(value)).toBe(0);
});

it("does not grant leases that clients of an earlier scheduler may hold", () => {
  const w = new ExtensionWorld({ succeeds: true });
  w.ask({ op: "semaphore_register", name: "s", max_leases: 1, lease_timeout: 30 });
  const other = w.ask(acquire("other"));
  w.pass(5_000);
  expect(w.answer({ op: "semaphore_refresh_leases", name: "s", lease_ids: ["mine"] })).toBeNull();
  w.pass(26_000);
  w.pass(1_000);
  expect([w.reply(other), w.answer(value)]).toEqual([undefined, 1]);
  w.ask(release("mine"));
  expect(w.reply(other)).toBe(true);
});

it("accepts the release of a lease from an earlier scheduler", () => {
  const w = new ExtensionWorld({ succeeds: true });
  w.ask({ op: "semaphore_register", name: "s", max_leases: 1, lease_timeout: 30 });
  const other = w.ask(acquire("other"));
  w.ask(release("mine"));
  expect(w.reply(other)).toBe(true);
});

it("grants reserved leases that were never refreshed", () => {
  const w = new ExtensionWorld({ succeeds: true });
  w.ask({ op: "semaphore_register", name: "s", max_leases: 1, lease_timeout: 30 });
  const lease = w.ask(acquire("a"));
  w.pass(29_000);
  expect(w.reply(lease)).toBeUndefined();
  w.pass(2_000);
  w.pass(1_000);
  expect(w.reply(lease)).toBe(true);
});

it("reserves a million leases of an earlier scheduler without a record of each", () => {
  const w = new ExtensionWorld({ succeeds: true });
  w.ask({ op: "semaphore_register", name: "s", max_leases: 1_000_000, lease_timeout: 30 });
  w.ask({ op: "semaphore_refresh_leases", name: "s", lease_ids: ["mine"] });
  const [semaphore] = w.state.extensions.semaphores.values();
  expect([w.answer(value), semaphore?.leases.size]).toEqual([1_000_000, 1]);
  w.ask(release("mine"));
  expect(w.answer(value)).toBe(999_999);
  w.pass(31_000);
  w.pass(1_000);
  expect(w.answer(value)).toBe(0);
});

it("grants a new lock at once after an earlier scheduler's leases expire", () => {
  const w = new ExtensionWorld({ succeeds: true });
  w.pass(60_000);
  for (const name of ["first", "second"]) {
    w.ask({ op: "semaphore_register", name, max_leases: 1, lease_timeout: 30 });
    expect(w.answer({ ...acquire("a", 0), name })).toBe(true);
  }
});

it("keeps an earlier scheduler's lease that is refreshed before registration", () => {
  const w = new ExtensionWorld({ succeeds: true });
  w.pass(60_000);
  w.ask({ op: "semaphore_refresh_leases", name: "s", lease_ids: ["mine", "of the dead"] });
  w.pass(31_000);
  w.ask({ op: "semaphore_refresh_leases", name: "s", lease_ids: ["mine"] });
  w.ask({ op: "semaphore_register", name: "s", max_leases: 2, lease_timeout: 30 });
  const [first, second] = [w.ask(acquire("first")), w.ask(acquire("second"))];
  w.pass(1_000);
  expect([w.reply(first), w.reply(second)]).toEqual([true, undefined]);
  w.ask(release("mine"));
  expect(w.reply(second)).toBe(true);
});

it("reserves only the leases that have not been refreshed yet", () => {
  const w = new ExtensionWorld({ succeeds: true });
  w.ask({ op: "semaphore_refresh_leases", name: "s", lease_ids: ["mine"] });
  expect(locksAreHeld(w.state)).toBe(true);
  w.ask({ op: "semaphore_register", name: "s", max_leases: 2, lease_timeout: 30 });
  const other = w.ask(acquire("other"));
  expect([w.reply(other), w.answer(value)]).toEqual([undefined, 2]);
  w.ask(release("mine"));
  expect(w.reply(other)).toBe(true);
});

it("accepts any number of idle locks, and never evicts held locks", () => {
  const w = world(1, 2);
  const of = (name: string, request: object) => w.answer({ ...request, name } as never);
  of("held", { op: "semaphore_register", max_leases: 1 });
  of("held", acquire("h"));
  of("pair", { op: "semaphore_register", max_leases: 2 });
  const { semaphores } = w.state.extensions;
  const free = semaphores.get("s" as never) as Semaphore;
  // As so many requests would, whose state is not checked after each.
  for (let i = semaphores.size; i < coreLimits.extensionNames; i++) {
    semaphores.set(`file-${i}` as never, { ...free, leases: new Map(), waiters: new Set() });
  }
  expect(of("new", { op: "semaphore_register", max_leases: 1 })).toBeNull();
  expect([...semaphores.keys()]).toEqual(["held", "pair", "new"]);
  expect(of("held", acquire("i", 0))).toBe(false);
  expect([w.answer(acquire("a")), w.answer(acquire("b", 0))]).toEqual([true, false]);
  const next = w.ask(acquire("c"));
  for (let s = 0; s < 4; s++) w.pass(1000);
  expect(w.reply(next)).toBe(true);
});

it("supports timeouts of many days", () => {
  const w = world(1, Number.POSITIVE_INFINITY);
  const day = 24 * 3_600;
  w.ask(acquire("a"));
  const b = w.ask(acquire("b", 3 * day));
  w.pass(2.9 * day * 1000);
  expect(w.reply(b)).toBeUndefined();
  w.pass(0.2 * day * 1000);
  expect(w.reply(b)).toBe(false);
});
