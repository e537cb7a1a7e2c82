// A client rejects unknown options of its methods before anything is sent or started.

import type { ConnectOptions, SubmitOptions } from "@acme/futures";
import {
  asCompleted,
  Client,
  compute,
  delayed,
  Event,
  localClusterSetup,
  Queue,
  Semaphore,
  wait,
} from "@acme/futures";
import { expect, test } from "vitest";
import { SmallScheduler } from "./shell/fixtures/small-scheduler.js";

const double = (x: number): number => 2 * x;

test("submit, map and compute reject an unknown option, and send nothing", async () => {
  const scheduler = await SmallScheduler.start();
  const client = await Client.connect(scheduler.address, { onLog: () => {} });
  try {
    const slip = { priorty: 3 } as SubmitOptions;
    const refusal = /^priorty: there is no such option, perhaps priority; there are .*retries/;
    expect(() => client.submit(double, [1], slip)).toThrow(refusal);
    expect(() => client.map(double, [[1]], slip)).toThrow(refusal);
    expect(() => client.compute({ x: [double, 1] }, slip)).toThrow(refusal);
    expect(await client.submit(double, [1], { priority: 3, pure: false }).result()).toBe(2);
    expect([...scheduler.runs.values()]).toEqual([1]);
  } finally {
    await client.close();
    await scheduler.close();
  }
});

test("connect and the setup functions reject unknown options", async () => {
  const connecting = Client.connect("tcp://127.0.0.1:1", { timeout: 2 } as ConnectOptions);
  await expect(connecting).rejects.toMatchObject({
    code: "BAD_ARGUMENT",
    message: expect.stringMatching(/^timeout: .*, perhaps timeoutMs; there are /),
  });
  const options = { nWorkers: 1, memPerWorkr: "1GB" };
  await expect(localClusterSetup(options)).rejects.toThrow(
    /^memPerWorkr: .*, perhaps memPerWorker;/,
  );
});

test("methods that wait, fetch or change workers reject unknown options", async () => {
  const scheduler = await SmallScheduler.start();
  const client = await Client.connect(scheduler.address, { onLog: () => {} });
  try {
    const future = client.submit(double, [1]);
    const refused = [
      () => future.result({ timeout: 500 } as object),
      () => future.exception({ timeout: 500 } as object),
      () => future.wait({ timeout: 500 } as object),
      () => client.gather([future], { error: "skip" } as object),
      () => client.gather([future], { errors: "ignore" as "skip" }),
      () => wait([future], { returnWhen: "FIRST" as "FIRST_COMPLETED" }),
      () => wait([future], { return: "FIRST_COMPLETED" } as object),
      async () => asCompleted([future], { timeout: 5 } as object),
      () => client.scatter([1], { broadcst: true } as object),
      () => client.cancel([future], { froce: true } as object),
      () => future.cancel({ froce: true } as object),
      () => client.retireWorkers({ worker: ["x"] } as object),
      () => client.restart({ timeout: 5 } as object),
      () => client.waitForWorkers(1, { timeout: 5 } as object),
      () => compute(delayed(double)(1), { clint: client } as object),
      () => new Event("ready", client).wait({ timeout: 5 } as object),
      async () => new Queue("jobs", client, { size: 5 } as object),
      async () => new Semaphore("places", client, { lease: 5 } as object),
    ];
    for (const call of refused) {
      await expect(call(), String(call)).rejects.toMatchObject({ code: "BAD_ARGUMENT" });
    }
    expect(scheduler.requests).toEqual([]);
    expect(await future.result()).toBe(2);
  } finally {
    await client.close();
    await scheduler.close();
  }
});
