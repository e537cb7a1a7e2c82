// The service as its clients see it: responses, progress, overload, and clients that disconnect
// early.
import { LocalCluster } from "@acme/acme";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { createService } from "./service.js";

let cluster: LocalCluster;
let app: Awaited<ReturnType<typeof createService>>;
let url: string;

beforeAll(async () => {
  process.env.LOG_LEVEL = "silent";
  cluster = await LocalCluster.start({ nWorkers: 2, threadsPerWorker: 1, logLevel: "error" });
  app = await createService(cluster, 10);
  url = await app.listen({ port: 0, host: "127.0.0.1" });
});

afterAll(async () => {
  await app?.close();
  await cluster?.close();
});

const get = (path: string, options?: RequestInit) => fetch(`${url}${path}`, options);

it("computes a fresh response for each request", async () => {
  const answers: { at: string }[] = [];
  for (let i = 0; i < 3; i++)
    answers.push((await (await get("/primes/0/100")).json()) as { at: string });
  expect(answers).toMatchObject(answers.map(() => ({ from: 0, to: 100, primes: 25 })));
  expect(new Set(answers.map(({ at }) => at)).size).toBe(3);
  expect((await get("/primes/0/many")).status).toBe(400);
});

it("reports its progress", async () => {
  const text = await (await get("/progress/0/100000")).text();
  const events = [...text.matchAll(/data: (.*)/g)].map(([, event]) => JSON.parse(event as string));
  expect(events.map(({ done }) => done)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
  expect(events.at(-1)).toEqual({ done: 10, of: 10, primes: 9592 });
});

it("refuses excess requests, and cancels the work of disconnected clients", async () => {
  const leave = new AbortController();
  const long = Array.from({ length: 30 }, () =>
    get("/primes/0/3000000", { signal: leave.signal }).then(
      ({ status }) => status,
      () => "left",
    ),
  );
  const first = await Promise.race(long);
  expect(first).toBe(503);
  leave.abort();
  const ends = await Promise.all(long);
  expect(new Set(ends)).toEqual(new Set(["left", 503]));
  await vi.waitFor(async () => {
    const health = await (await get("/healthz")).json();
    expect(health).toMatchObject({ ok: true, state: "connected", workers: 2, pending: 0 });
  }, 5_000);
  expect(await (await get("/primes/0/10")).json()).toMatchObject({ primes: 4 });
});
