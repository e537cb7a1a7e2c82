// What becomes of the thread of a task that has seceded: it serves the slot again, or ends.
import { afterEach, expect, it, vi } from "vitest";
import { Room } from "./fixtures/room.js";

let room: Room;
afterEach(() => room.close());

/** Ends at once, which its slot must not hear of first, and says in which thread it ran. */
const secedes = async (holds: "nothing" | "for a while" | "for good") => {
  const task = Reflect.get(globalThis, Symbol.for("acme.task"));
  const letGo = holds === "nothing" ? undefined : task.hold();
  task.secede();
  if (holds === "for a while") letGo();
  return process.getBuiltinModule("node:worker_threads").threadId;
};

/** Runs one task after another, each when the slot is open again. */
async function threadsOf(times: number, holds: string, between = async () => {}) {
  const template = await room.teach(secedes);
  const threads = new Set();
  for (let turn = 0; turn < times; turn++) {
    const ready = room.count("executor-ready");
    threads.add(await room.value(await room.run(template, [holds])));
    await room.until(() => room.count("executor-ready") > ready);
    await between();
  }
  return threads.size;
}

it.each(["nothing", "for a while"])(
  "has two threads take turns if tasks hold %s",
  async (holds) => {
    room = await Room.open({ nthreads: 1 });
    expect(await threadsOf(30, holds)).toBe(2);
    expect(room.count("seceded")).toBe(30);
  },
);

it("ends a thread in which something is still open", async () => {
  room = await Room.open({ nthreads: 1 });
  expect(await threadsOf(4, "for good")).toBe(4);
  expect(room.count("executor-lost")).toBe(0);
});

it("stops a spare thread that has been idle too long", async () => {
  room = await Room.open({ nthreads: 1, limits: { restingThreadMs: 10 } });
  const pause = () => new Promise<void>((resolve) => setTimeout(resolve, 30));
  expect(await threadsOf(4, "nothing", pause)).toBe(4);
});

it("stops a spare thread when memory is short", async () => {
  room = await Room.open({ nthreads: 1 });
  expect(await threadsOf(4, "nothing", async () => room.executors.collectGarbage())).toBe(4);
});

it("never runs returned executions, and reuses their cells", async () => {
  room = await Room.open({ nthreads: 1, limits: { cells: 4 } });
  const template = await room.teach(secedes);
  for (let turn = 1; turn <= 12; turn++) {
    const [first, ...behind] = await room.runRows(template, Array(4).fill(["nothing"]), []);
    await room.ok(first as number);
    for (const executionId of behind)
      expect((await room.outcome(executionId)).type).toBe("returned");
    await vi.waitFor(() => expect(room.count("executor-ready")).toBe(turn + 1), 10_000);
    expect(room.count("seceded")).toBe(turn);
  }
});
