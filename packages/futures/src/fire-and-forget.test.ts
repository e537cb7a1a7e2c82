// The messages that a scheduler receives for fire-and-forget tasks, whenever they are marked and
// whatever then happens to the client.
import { expect, test, vi } from "vitest";
import { Client } from "./client.js";
import { fireAndForget } from "./future.js";
import { SmallScheduler } from "./shell/fixtures/small-scheduler.js";

const double = (x: number): number => 2 * x;
const fail = (): never => {
  throw new RangeError("the disk is full");
};

async function start() {
  const scheduler = await SmallScheduler.start();
  const log: string[] = [];
  const client = await Client.connect(scheduler.address, {
    onLog: ({ event, message }) => void (event === "fired-task-failed" && log.push(message)),
  });
  return {
    scheduler,
    client,
    log,
    /** What was said of keys, in order. */
    sentOps: () =>
      scheduler.received.flatMap((message) => {
        if (message.op === "client-desires-keys") return message.client ?? [];
        return message.op === "client-releases-keys" ? "released" : [];
      }),
    async [Symbol.asyncDispose]() {
      await client.close();
      await scheduler.close();
    },
  };
}

test("sends fire-and-forget before the release, so the task is kept until it has run", async () => {
  await using site = await start();
  const { client, scheduler, sentOps } = site;
  for (const key of ["early", "late"]) scheduler.hold.add(key);
  const early = client.submit(double, [1], { key: "early" });
  fireAndForget(early);
  early.release();
  expect(() => fireAndForget(early)).toThrow(/was released/);
  const late = client.submit(double, [2], { key: "late" });
  await late.whenQueued();
  fireAndForget([late]);
  late.release();
  await vi.waitFor(() => expect(sentOps()).toEqual(["fire-and-forget", "fire-and-forget"]));
  await scheduler.release("early");
  await scheduler.release("late");
  await vi.waitFor(() => expect(sentOps()).toContain("released"));
});

test("close() waits for calls that are still being serialized", async () => {
  await using site = await start();
  fireAndForget(site.client.map(double, [[1, 2, 3]]));
  await site.client.close();
  expect(site.sentOps()).toContain("fire-and-forget");
  expect([...site.scheduler.runs.values()]).toEqual([1, 1, 1]);
});

test("errors of fire-and-forget tasks are logged as warnings", async () => {
  await using site = await start();
  fireAndForget(site.client.submit(fail, []));
  fireAndForget(site.client.submit((() => 1) as () => unknown, [new WeakMap()] as never));
  await vi.waitFor(() => expect(site.log).toHaveLength(2));
  expect(site.log.join()).toMatch(/fireAndForget\(\) failed: RangeError: the disk is full/);
});
