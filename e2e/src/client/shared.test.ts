// What clients share by name: two clients of one cluster, a scheduler and workers, all real.
import { setTimeout as delay, setImmediate as nextTurn } from "node:timers/promises";
import {
  Client,
  Event,
  Future,
  LocalCluster,
  Lock,
  Queue,
  Semaphore,
  Variable,
} from "@acme/client";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { itInSoak } from "../soak-mode.js";

let cluster: LocalCluster;
let one: Client;
let two: Client;

beforeAll(async () => {
  cluster = await LocalCluster.start({ nWorkers: 1, threadsPerWorker: 2, logLevel: "error" });
  one = await Client.connect(cluster);
  two = await Client.connect(cluster);
});

afterAll(async () => {
  await one?.close();
  await two?.close();
  await cluster?.close();
});

const timedOut = { code: "TIMEOUT", timeoutMs: 50 };

test("a variable holds any plain data, and readers wait until it is set", async () => {
  const [mine, theirs] = [new Variable("v", one), new Variable("v", two)];
  await expect(theirs.get({ timeoutMs: 50 })).rejects.toMatchObject(timedOut);
  const waiting = theirs.get();
  const values = [{ a: [1, null, "x"] }, new Uint8Array([1, 2]), 2n ** 60n, false, 1.5];
  for (const value of values) {
    await mine.set(value);
    expect(await theirs.get()).toEqual(value);
  }
  expect(await waiting).toEqual(values[0]);
  await expect(mine.set(new Date() as never)).rejects.toMatchObject({ code: "WIRE_FORMAT" });
  const stop = new AbortController();
  const never = new Variable("never", one).get({ signal: stop.signal });
  stop.abort(new Error("enough"));
  await expect(never).rejects.toThrow("enough");
});

test("a future in a variable is kept until it is removed, and is passed by key", async () => {
  const variable = new Variable<Future<number[]>>("future", one);
  const future = one.submit((n: number) => Array.from({ length: n }, (_, i) => i), [3]);
  await variable.set(future);
  await future.wait();
  future.release();
  await delay(100);
  const taken = await new Variable<Future<number[]>>("future", two).get();
  expect(taken).toBeInstanceOf(Future);
  expect(await taken.result()).toEqual([0, 1, 2]);
  variable.delete();
  await delay(100);
  expect(taken.status).toBe("finished");
  const again = two.submit((list: number[]) => list.length, [taken as never]);
  expect(await again.result()).toBe(3);
});

test("a queue keeps order, enforces its size, and returns batches and futures", async () => {
  const [mine, theirs] = [new Queue<number>("q", one, { maxSize: 2 }), new Queue<number>("q", two)];
  await mine.put(1);
  await mine.put(2);
  await expect(mine.put(3, { timeoutMs: 50 })).rejects.toMatchObject(timedOut);
  const late = mine.put(3);
  expect([await theirs.get(), await theirs.get(), await theirs.get()]).toEqual([1, 2, 3]);
  await late;
  await expect(theirs.get({ timeoutMs: 50 })).rejects.toMatchObject(timedOut);
  const three = new Queue<number>("batches", two).getBatch(3);
  const batches = new Queue<number>("batches", one);
  for (const i of [1, 2, 3, 4]) await batches.put(i);
  expect([await three, await batches.size(), await batches.getBatch()]).toEqual([
    [1, 2, 3],
    1,
    [4],
  ]);

  const futures = new Queue<Future<number>>("futures", one);
  await futures.put(one.submit((x: number) => 2 * x, [21]));
  expect(await (await new Queue<Future<number>>("futures", two).get()).result()).toBe(42);
  for (const queue of [mine, theirs, batches, futures]) queue.close();
});

test("put and set store the value as it was at each call, even if not awaited", async () => {
  const [queue, variable] = [new Queue("changing", one), new Variable("changing", one)];
  const value = { step: 0, bytes: new Uint8Array(1) };
  const calls: Promise<void>[] = [variable.set(value)];
  for (let step = 1; step <= 3; step++) {
    value.step = step;
    value.bytes.fill(step);
    calls.push(queue.put(value));
  }
  await Promise.all(calls);
  const items = (await queue.getBatch()) as (typeof value)[];
  const found = [await variable.get(), ...items.sort((a, b) => a.step - b.step)];
  expect(found).toEqual([0, 1, 2, 3].map((step) => ({ step, bytes: Uint8Array.of(step) })));
  queue.close();
});

test("setting an event wakes its waiters", async () => {
  const [mine, theirs] = [new Event("e", one), new Event("e", two)];
  expect([await theirs.isSet(), await theirs.wait({ timeoutMs: 20 })]).toEqual([false, false]);
  const waiting = theirs.wait();
  await mine.set();
  expect([await waiting, await theirs.isSet()]).toEqual([true, true]);
  await theirs.clear();
  expect(await mine.isSet()).toBe(false);
});

test("leases and locks exclude others, and are released when their client is gone", async () => {
  const options = { leases: 2 };
  const [mine, theirs] = [new Semaphore("s", one, options), new Semaphore("s", two, options)];
  expect([await mine.acquire(), await theirs.acquire()]).toEqual([true, true]);
  expect([await theirs.acquire({ timeoutMs: 20 }), await mine.value()]).toEqual([false, 2]);
  await mine.release();
  await expect(mine.release()).rejects.toMatchObject({ code: "FUTURE_USE" });
  expect(await theirs.acquire({ timeoutMs: 20 })).toBe(true);
  await theirs.close();

  let inside = 0;
  const alone = async (client: Client) =>
    new Lock("lock", client).use(async () => {
      inside += 1;
      await delay(5);
      return inside--;
    });
  expect(await Promise.all([one, two, one, two].map(alone))).toEqual([1, 1, 1, 1]);
  const late = () => new Lock("lock", two).use(() => (inside += 1), { timeoutMs: 20 });
  await expect(new Lock("lock", one).use(late)).rejects.toMatchObject({ code: "TIMEOUT" });
  expect(inside).toBe(0);

  const dying = await Client.connect(cluster);
  const short = { leaseTimeoutMs: 1_000 };
  await new Semaphore("mortal", dying, short).acquire();
  const heir = new Semaphore("mortal", one, short);
  expect(await heir.acquire({ timeoutMs: 1_500 })).toBe(false);
  await dying.close();
  expect(await heir.acquire({ timeoutMs: 10_000 })).toBe(true);
  await delay(3_000);
  expect(await new Semaphore("mortal", two, short).acquire({ timeoutMs: 100 })).toBe(false);
  await heir.close();
  expect(await new Lock("lock", one).locked()).toBe(false);
});

/** More than a client has connections. */
const crowd = 2_000;
const all = <T>(work: (i: number) => Promise<T>) =>
  Promise.all(Array.from({ length: crowd }, (_, i) => work(i)));

itInSoak("thousands of semaphore objects of one client work concurrently", async () => {
  let [inside, most] = [0, 0];
  await all(() =>
    new Semaphore("crowded", one, { leases: 10 }).use(async () => {
      most = Math.max(most, ++inside);
      await delay(most < 10 ? 200 : 0);
      inside -= 1;
    }),
  );
  expect(most).toBe(10);
});

itInSoak("thousands of waits do not block the same client's call that ends them", async () => {
  const [flag, value] = [new Event("for many", one), new Variable("for many", one)];
  const [empty, full] = [new Queue("empty", one), new Queue("full", one, { maxSize: 1 })];
  const [flags, values] = [all(() => flag.wait()), all(() => value.get())];
  const [gets, puts] = [all(() => empty.get()), all((i) => full.put(i))];
  await delay(100);
  expect(await empty.getBatch()).toEqual([]);
  await Promise.all([flag.set(), value.set(7), all((i) => empty.put(i))]);
  expect([new Set(await flags), new Set(await values)]).toEqual([new Set([true]), new Set([7])]);
  expect([new Set(await gets).size, new Set(await all(() => full.get())).size]).toEqual([
    crowd,
    crowd,
  ]);
  await puts;
});

itInSoak("events can be set while there are more waits than pooled connections", async () => {
  const flags = Array.from({ length: 520 }, (_, i) => new Event(`one of many ${i}`, one));
  const waiting = Promise.all(flags.map((flag) => flag.wait()));
  await delay(100);
  for (const flag of flags) await flag.set();
  expect(new Set(await waiting)).toEqual(new Set([true]));
});

test("a timeout, a signal or closing ends a wait behind many other waiters", async () => {
  const lock = new Lock("long line", one);
  await lock.acquire();
  const waiting = Promise.allSettled(Array.from({ length: 20 }, () => lock.acquire()));
  expect(await lock.acquire({ timeoutMs: 50 })).toBe(false);
  const signal = AbortSignal.timeout(50);
  await expect(lock.acquire({ signal })).rejects.toMatchObject({ name: "TimeoutError" });
  await lock.close();
  expect(new Set((await waiting).map(({ status }) => status))).toEqual(new Set(["rejected"]));
});

test("acquires with a near-zero timeout get all free leases", async () => {
  const free = new Semaphore("free", one, { leases: 100 });
  const tries = Array.from({ length: 120 }, (_, i) => free.acquire({ timeoutMs: i % 2 }));
  expect((await Promise.all(tries)).filter(Boolean)).toHaveLength(100);
  await free.close();
});

test("an infinite timeout never expires", async () => {
  const endless = { timeoutMs: Number.POSITIVE_INFINITY };
  const flag = new Event("endless", one);
  const waiting = Promise.all(Array.from({ length: 10 }, () => flag.wait(endless)));
  const slow = one.submit(() => new Promise((resolve) => setTimeout(resolve, 50, 7)), []);
  expect(await slow.result(endless)).toBe(7);
  const [large] = await one.scatter([new Uint8Array(1 << 20)], endless);
  expect(await large?.result(endless)).toHaveLength(1 << 20);
  await flag.set();
  expect(new Set(await waiting)).toEqual(new Set([true]));
});

test("connecting, tasks, scatters, leases and restart accept an infinite timeout", async () => {
  const timeoutMs = Number.POSITIVE_INFINITY;
  const warnings: Error[] = [];
  const note = (warning: Error) => warnings.push(warning);
  process.on("warning", note);
  onTestFinished(() => void process.off("warning", note));
  await using empty = await LocalCluster.start({ nWorkers: 0, logLevel: "error" });
  await using restarting = await Client.connect(empty);
  await restarting.restart({ timeoutMs });
  const { schedulerAddress: address, security } = cluster;
  await using far = await Client.connect(address, { security, timeoutMs, directToWorkers: false });
  const slow = (x: number) => new Promise((resolve) => setTimeout(resolve, 50, x));
  const seven = await far.scatter(7, { timeoutMs });
  expect(await far.submit(slow, [seven], { timeLimitMs: 40 * 86_400_000 }).result()).toBe(7);
  await new Semaphore("for ever", far, { leaseTimeoutMs: timeoutMs }).use(() => delay(5));
  expect(warnings).toEqual([]);
  await expect(Client.connect(cluster, { reconnectMs: "5s" as never })).rejects.toThrow(
    'the option reconnectMs is the text "5s"',
  );
});

test("an abort that races with an item or a lease loses neither", async () => {
  const soon = (i: number) => ({ signal: AbortSignal.timeout(1 + (i % 4)) });
  const [mine, theirs] = [new Queue<number>("hasty", one), new Queue<number>("hasty", two)];
  const [put, got]: [number[], number[]] = [[], []];
  for (let i = 0; i < 150; i++) {
    const getting = mine.get(soon(i)).then((item) => got.push(item));
    const putting = delay(i % 3).then(() => theirs.put(i, soon(i >> 2)));
    await Promise.allSettled([getting, putting.then(() => put.push(i))]);
  }
  expect(got.length).toBeGreaterThan(0);
  expect([...got, ...(await mine.getBatch())]).toEqual(put);
  const use = async (client: Client) => {
    const lock = new Lock("hasty", client);
    for (let i = 0; i < 100; i++) await lock.use(() => delay(1), soon(i)).catch(() => {});
  };
  await Promise.all([use(one), use(two), use(two)]);
  expect(await new Lock("hasty", one).locked()).toBe(false);
});

test("a signal aborts a scatter to an unresponsive worker", async () => {
  const pid = await one.submit(() => process.pid, []).result();
  (await one.scatter(1)).release();
  process.kill(pid, "SIGSTOP");
  onTestFinished(() => void process.kill(pid, "SIGCONT"));
  const scattering = one.scatter(2, { signal: AbortSignal.timeout(200) });
  await expect(scattering).rejects.toMatchObject({ name: "TimeoutError" });
});

test("a scatter that is aborted leaves nothing on the scheduler", async () => {
  const held = async () => [...(await one.hasWhat()).values()].flat();
  const before = new Set(await held());
  for (let i = 0; i < 20; i++) {
    await one.whoHas([]);
    const stop = new AbortController();
    const scattering = one.scatter(i, { signal: stop.signal });
    const over = scattering.then((future) => future.release()).catch(() => {});
    // In one of these turns the request has left, and its answer has not come.
    for (let turn = 0; turn < i % 5; turn++) await nextTurn();
    stop.abort();
    await over;
  }
  const left = async () => (await held()).filter((key) => !before.has(key));
  await expect.poll(left, { timeout: 10_000 }).toEqual([]);
});
