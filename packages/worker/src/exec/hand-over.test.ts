// Executions on their way: taken back or claimed exactly once, seceding, closing, rescheduling.
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { Room } from "./fixtures/room.js";

let room: Room;
afterEach(() => room.close());

const sleep = async (ms: number) => {
  await new Promise((resolve) => setTimeout(resolve, ms));
  return ms;
};
const busy = (ms: number) => {
  const untilMs = performance.now() + ms;
  while (performance.now() < untilMs);
  return ms;
};

it("reports each retracted execution as returned or claimed, never both", async () => {
  room = await Room.open({ nthreads: 2 });
  const template = await room.teach(busy);
  let returned = 0;
  for (let round = 0; round < 30; round++) {
    const rows = Array.from({ length: 40 }, () => [0.02]);
    const instructions = await room.runRows(template, rows, [{ slot: 0 }, { slot: 1 }]);
    await new Promise((resolve) => setImmediate(resolve));
    const before = room.events.length;
    room.executors.apply(
      instructions.map((executionId) => ({ type: "retract" as const, executionId })),
    );
    const answers = room.events.slice(before);
    const outcomes = await Promise.all(
      instructions.map((executionId) => room.outcome(executionId)),
    );
    for (const [at, executionId] of instructions.entries()) {
      const claimed = answers.some((e) => e.type === "claimed" && e.executionId === executionId);
      if (claimed) expect(outcomes[at]?.type).toBe("ok");
      if (outcomes[at]?.type === "returned") returned += 1;
      room.executors.takeResult(executionId);
    }
  }
  expect(returned).toBeGreaterThan(0);
  expect(room.executors.waitingResults).toBe(0);
});

it("reports earlier results without waiting for a long task", async () => {
  room = await Room.open({ nthreads: 1 });
  const hold = mkdtempSync(join(tmpdir(), "acme-hold-"));
  const template = await room.teach((path: string) => {
    while (existsSync(path));
  });
  await room.ok(await room.run(template, [""]));
  const instructions = await room.runRows(template, [[""], [""], [""], [hold]], [{}]);
  for (const executionId of instructions.slice(0, 3)) await room.ok(executionId);
  rmSync(hold, { recursive: true });
  await room.ok(instructions[3] as number);
});

it("reports earlier results while a task waits unexpectedly long", async () => {
  room = await Room.open({ nthreads: 1 });
  const template = await room.teach(
    (ms: number) => new Promise((resolve) => setTimeout(resolve, ms)),
  );
  await room.ok(await room.run(template, [0]));
  const instructions = await room.runRows(template, [[0], [0], [60_000], [0], [0], [0]], [{}]);
  for (const executionId of instructions.slice(0, 2)) await room.ok(executionId);
  expect(room.outcomes.has(instructions[2] as number)).toBe(false);
});

it("reports short tasks in batches, before its queue is empty", async () => {
  // Nothing but the thread's own bell is heard, and a busy machine makes no task long.
  const limits = { shortMs: 10_000, pollMs: 60_000, yieldMs: 60_000 };
  room = await Room.open({ nthreads: 1, limits });
  const template = await room.teach(busy);
  await room.ok(await room.run(template, [1]));
  const rows = [...Array.from({ length: 11 }, () => [20]), [60_000]];
  const instructions = await room.runRows(template, rows, [{}]);
  await room.ok(instructions[0] as number);
  const ended = instructions.filter((executionId) => room.outcomes.has(executionId)).length;
  expect(ended).toBe(11);
});

it("polls only when its thread has been silent for a while", async () => {
  const pollMs = 60_000;
  room = await Room.open({ nthreads: 1, limits: { shortMs: 60_000, pollMs, yieldMs: 60_000 } });
  const folder = mkdtempSync(join(tmpdir(), "acme-look-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const template = await room.teach(async (path: string) => {
    const { existsSync, writeFileSync } = await import("node:fs");
    writeFileSync(`${path}.begun`, "");
    while (!existsSync(path)) await new Promise((resolve) => setTimeout(resolve, 5));
    if (path.endsWith("fails")) throw new Error("this is posted at once");
  });
  const letEnd = (name: string) => writeFileSync(join(folder, name), "");
  letEnd("first");
  await room.ok(await room.run(template, [join(folder, "first")]));

  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  try {
    const rows = ["fails", "quiet", "long", "last"].map((name) => [join(folder, name)]);
    const [fails, quiet] = await room.runRows(template, rows, [{}]);
    vi.advanceTimersByTime(pollMs - 1);
    letEnd("fails");
    await room.outcome(fails as number);
    letEnd("quiet");
    while (!existsSync(join(folder, "long.begun"))) await new Promise(setImmediate);
    vi.advanceTimersByTime(pollMs - 1);
    await new Promise(setImmediate);
    expect(room.outcomes.has(quiet as number)).toBe(false);
    vi.advanceTimersByTime(1);
    await room.ok(quiet as number);
  } finally {
    vi.useRealTimers();
  }
});

it("reports a result in a cell that follows a posted error", async () => {
  room = await Room.open({ nthreads: 1 });
  const template = await room.teach((x: number) => {
    if (x === 1) throw new Error("1 is refused");
    return x;
  });
  await room.ok(await room.run(template, [0]));
  const instructions = await room.runRows(template, [[0], [1], [2], [3]], [{}]);
  // Nothing is looked at before all of them have ended: one bell stands for all.
  busy(500);
  const types = [];
  for (const executionId of instructions) types.push((await room.outcome(executionId)).type);
  expect(types).toEqual(["ok", "error", "ok", "ok"]);
});

it("holds back more executions than a thread takes at once", async () => {
  room = await Room.open({ nthreads: 1, limits: { cells: 4 } });
  const template = await room.teach((x: number) => x);
  const rows = Array.from({ length: 50 }, (_, x) => [x]);
  const instructions = await room.runRows(template, rows, [{}]);
  for (const [x, executionId] of instructions.entries())
    expect(await room.value(executionId)).toBe(x);
});

it("keeps the order of a slot across its thread and its process", async () => {
  room = await Room.open({ nthreads: 1 });
  const template = await room.teach((x: number) => x);
  const kinds = ["thread", "process", "process", "thread", "thread", "process"] as const;
  const rows = kinds.map((_, x) => [x]);
  const instructions = await room.runRows(
    template,
    rows,
    kinds.map((executor) => ({ executor })),
  );
  for (const executionId of instructions) await room.ok(executionId);
  expect([...room.outcomes.keys()]).toEqual(instructions);
});

it("reopens the slot while a seceded task continues", async () => {
  room = await Room.open({ nthreads: 1 });
  const folder = mkdtempSync(join(tmpdir(), "acme-seceded-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const leaver = await room.teach(async (mayEnd: string) => {
    const { existsSync } = await import("node:fs");
    Reflect.get(globalThis, Symbol.for("acme.task")).secede();
    while (!existsSync(mayEnd)) await new Promise((resolve) => setTimeout(resolve, 20));
    return "left";
  });
  const quick = await room.teach((x: number) => x);
  for (const executor of ["thread", "process"] as const) {
    const ready = room.count("executor-ready");
    const mayEnd = join(folder, executor);
    const executionId = await room.run(leaver, [mayEnd], { executor });
    const behind = await room.run(quick, [1], { executor });
    await room.until(() =>
      room.events.some((e) => e.type === "seceded" && e.executionId === executionId),
    );
    expect((await room.outcome(behind)).type).toBe("returned");
    await room.until(() => room.count("executor-ready") > ready);
    expect(await room.value(await room.run(quick, [2], { executor }))).toBe(2);
    expect(room.outcomes.has(executionId)).toBe(false);
    writeFileSync(mayEnd, "");
    expect(await room.value(executionId)).toBe("left");
  }
});

it("aborts a task that seceded without touching the slot", async () => {
  room = await Room.open({ nthreads: 1 });
  const template = await room.teach(async () => {
    Reflect.get(globalThis, Symbol.for("acme.task")).secede();
    for (;;) await new Promise((resolve) => setTimeout(resolve, 50));
  }, []);
  const executionId = await room.run(template);
  await room.until(() => room.count("executor-ready") === 2);
  room.executors.apply([{ type: "cancel", executionId }]);
  expect((await room.outcome(executionId)).type).toBe("aborted");
  expect(room.count("executor-lost")).toBe(0);
});

it("reports a task that asks to run elsewhere as rescheduled", async () => {
  room = await Room.open({ nthreads: 1 });
  const template = await room.teach(() => {
    Reflect.get(globalThis, Symbol.for("acme.task")).reschedule();
  }, []);
  expect((await room.outcome(await room.run(template))).type).toBe("rescheduled");
});

it("forgets a function and learns it again", async () => {
  room = await Room.open({ nthreads: 1 });
  for (let turn = 0; turn < 3; turn++) {
    const template = await room.teach((x: number) => x + 1);
    expect(await room.value(await room.run(template, [turn]))).toBe(turn + 1);
    room.executors.apply([{ type: "forget", template }]);
  }
});

it("cancels running executions on close, and returns the rest", async () => {
  room = await Room.open({ nthreads: 2 });
  const template = await room.teach(async (heedsSignal: boolean) => {
    const { signal } = Reflect.get(globalThis, Symbol.for("acme.task"));
    console.log("begun");
    while (!(heedsSignal && signal.aborted)) await sleep(5);
  });
  const rows = [[true], [false], [true], [true]];
  const instructions = await room.runRows(template, rows, [{ slot: 0 }, { slot: 1 }]);
  while (room.output !== "begun\nbegun\n") await sleep(5);
  await room.executors.close();
  const types = instructions.map((executionId) => room.outcomes.get(executionId)?.type);
  expect(types).toEqual(["aborted", "aborted", "returned", "returned"]);
});
