// Functions with known work get their share of the samples, in threads and in child processes.
// Tasks are distinguished by function and time, and sampling stops when requests stop.
import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { afterEach, expect, it } from "vitest";
import { Room } from "../fixtures/room.js";
import { burn } from "../fixtures/tasks.js";
import type { CallTree } from "./samples.js";

let room: Room;
afterEach(() => room.close());

const file = fileURLToPath(import.meta.url);
const all = { startMs: 1, stopMs: Number.POSITIVE_INFINITY, functionName: undefined };
const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

function roots(rounds: number): number {
  let sum = 0;
  for (let i = 0; i < rounds; i++) sum += Math.sqrt(i * i + 1) % 3;
  return sum;
}
const heavy = () => roots(3e6);
const light = () => roots(1e6);

/** Never ends, and never looks at a message. */
function forEver(): void {
  for (;;) {
    heavy();
    light();
  }
}

/** All samples of a function, whoever called it. */
function countOf({ description, count, children }: CallTree, name: string): number {
  if (description.name === name) return count;
  return [...children.values()].reduce((sum, child) => sum + countOf(child, name), 0);
}

async function enough(samples: number, query = all): Promise<CallTree> {
  for (;;) {
    const tree = await room.executors.profile(query);
    if (tree.count >= samples) return tree;
    await pause(100);
  }
}

it.each(["thread", "process"] as const)("samples a busy %s", async (executor) => {
  room = await Room.open({ nthreads: 1 });
  await room.run(await room.teach(forEver), [], { executor });
  const tree = await enough(300);
  const [top] = [...tree.children.values()].sort((a, b) => b.count - a.count);
  const line = 1 + readFileSync(file, "utf8").split("\n").indexOf("function forEver(): void {");
  expect(top?.description).toEqual({
    filename: file,
    name: "forEver",
    line_number: line,
    line: "",
  });
  expect(top?.count).toBeGreaterThan(0.9 * tree.count);
  expect(countOf(tree, "roots")).toBeGreaterThan(0.8 * tree.count);
  const ratio = countOf(tree, "heavy") / countOf(tree, "light");
  expect(ratio).toBeGreaterThan(2);
  expect(ratio).toBeLessThan(4.5);
});

it.each(["thread", "process"] as const)(
  "keeps sampling one long loop in a %s across requests",
  async (executor) => {
    room = await Room.open({ nthreads: 1 });
    await room.run(await room.teach(roots), [Number.POSITIVE_INFINITY], { executor });
    const first = await enough(50);
    const later = await enough(first.count + 100);
    const seen = countOf(later, "roots") - countOf(first, "roots");
    expect(seen).toBeGreaterThan(0.8 * (later.count - first.count));
  },
);

it("separates samples by function and by time, also for waiting tasks", async () => {
  // Long enough for a slow machine.
  room = await Room.open({ nthreads: 2, limits: { samplingMs: 60_000 } });
  const work = await room.teach(async (rounds: number) => {
    for (let i = 0; i < 30; i++) {
      roots(rounds);
      await new Promise((resolve) => setImmediate(resolve));
    }
  });
  await room.executors.profile(all);
  const slots = [
    { slot: 0, name: "more" },
    { slot: 0, name: "less" },
    { slot: 1, name: "more" },
  ];
  const instructions = await room.runRows(work, [[3e6], [1e6], [3e6]], slots);
  const ends = await Promise.all(
    instructions.map(async (instruction) => (await room.ok(instruction)).stopMs),
  );
  const of = (functionName: string) => room.executors.profile({ ...all, functionName });
  const [more, less] = [await of("more"), await of("less")];
  expect(countOf(more, "roots")).toBeGreaterThan(0.8 * more.count);
  // Six times as much, of which a busy machine may hold up either.
  expect(more.count / less.count).toBeGreaterThan(2);
  const whole = await room.executors.profile(all);
  expect(whole.count).toBe(more.count + less.count);
  const after = await room.executors.profile({ ...all, startMs: ends[0] as number });
  const before = await room.executors.profile({ ...all, stopMs: ends[0] as number });
  // Times are known to a tenth of a second.
  expect(after.count + before.count - whole.count).toBeGreaterThanOrEqual(0);
  expect(after.count + before.count - whole.count).toBeLessThan(40);
  expect(
    countOf(await room.executors.profile({ ...all, startMs: Math.max(...ends) + 100 }), "roots"),
  ).toBe(0);
});

it("restores the line numbers of TypeScript that a loader put on one line", async () => {
  room = await Room.open({ nthreads: 1 });
  await room.run(await room.teach(burn), [Number.POSITIVE_INFINITY]);
  // Loading what reads TypeScript comes first.
  let tree = await enough(1);
  while (countOf(tree, "burn") === 0) tree = await enough(tree.count + 1);
  const path = fileURLToPath(new URL("../fixtures/tasks.ts", import.meta.url));
  const lines = readFileSync(path, "utf8").split("\n");
  const line = 1 + lines.findIndex((text) => text.includes("function burn("));
  const found = [...tree.children.values()].find(({ description }) => description.name === "burn");
  expect(found?.description).toMatchObject({ filename: path, line_number: line });
});

/** Empty for a thread that has ended since it was listed. */
function nameOfThread(id: string): string {
  try {
    return readFileSync(`/proc/self/task/${id}/comm`, "utf8");
  } catch {
    return "";
  }
}

/** Threads of V8 that take samples; there is one for each that is sampled. */
function samplingThreads(): number {
  const names = readdirSync("/proc/self/task").map(nameOfThread);
  return names.filter((name) => name.startsWith("v8:ProfEvnt")).length;
}

it("starts on request, finds new threads, and stops by itself", async () => {
  // Only Linux lists the threads of a process.
  if (process.platform !== "linux") return;
  const limits = { samplingMs: 2_000, syncExecutorsMs: 50 };
  room = await Room.open({ nthreads: 2, limits });
  const [before, forEverId] = [samplingThreads(), await room.teach(forEver)];
  const instruction = await room.run(forEverId);
  expect(samplingThreads()).toBe(before);
  // The first answer has something in it already.
  expect((await room.executors.profile(all)).count).toBeGreaterThan(10);
  expect(samplingThreads()).toBe(before + 2);
  // The thread is killed, and another takes its place.
  room.executors.apply([{ type: "cancel", executionId: instruction }]);
  await room.until(() => room.count("executor-ready") === 3);
  await room.run(forEverId, [], { name: "second" });
  expect((await enough(50, { ...all, functionName: "second" as never })).count).toBeGreaterThan(49);
  while (samplingThreads() > before) await pause(50);
  // Samples that were taken are still told.
  expect((await room.executors.profile({ ...all, stopMs: Date.now() })).count).toBeGreaterThan(60);
});
