// Goal: columns go only to peers that have asked for them, as earlier releases do not. Method: a real
// scheduler, and workers and clients of both kinds.
import { connect, Stream } from "@acme/comm";
import { acmeProtocol, outlineGraph } from "@acme/protocol";
import { expect, it, onTestFinished } from "vitest";
import { registration, startFakeWorker } from "../fixtures/fake-worker.js";
import { startScheduler } from "./scheduler-server.js";

it.each([
  [{ columns: true }, "keys-in-memory"],
  [{}, "key-in-memory"],
])("a client that registers with %j receives %s", async (request, op) => {
  const scheduler = await startScheduler({ listen: ["inproc://"], logLevel: "silent" });
  onTestFinished(() => scheduler.close());
  await startFakeWorker(scheduler.address, "w");
  const connection = await connect(scheduler.address);
  connection.send({
    op: "register-client",
    reply: false,
    client: "c",
    acme: acmeProtocol,
    ...request,
  });
  await connection.read();
  const reported: unknown[] = [];
  const stream = new Stream(connection, {
    onBatch: (batch) => {
      for (const one of batch)
        if (one.get("op") === op) reported.push(one.get("keys") ?? one.get("key"));
    },
  });
  const keys = ["f-0", "f-1", "f-2"];
  stream.send([{ op: "update-graph", graph: outlineGraph(keys), sequence: 0, keys: [] }]);
  await expect.poll(() => reported.flat()).toEqual(keys);
});

it.each([
  [{ columns: true }, "compute-tasks"],
  [{}, "compute-task"],
])("a worker that registers with %j receives %s", async (request, op) => {
  const scheduler = await startScheduler({ listen: ["inproc://"], logLevel: "silent" });
  onTestFinished(() => scheduler.close());
  const connection = await connect(scheduler.address);
  const { columns: _, ...earlier } = registration("w") as Record<string, unknown>;
  connection.send({ ...earlier, ...request });
  await connection.read();
  const reported: unknown[] = [];
  const stream = new Stream(connection, {
    onBatch: (batch) => void reported.push(...batch.map((one) => one.get("op"))),
  });
  stream.send([{ op: "worker-status-change", status: "running", stimulus_id: "w" }]);
  const client = await connect(scheduler.address);
  client.send({ op: "register-client", reply: false, client: "c", acme: acmeProtocol });
  await client.read();
  const graph = outlineGraph(["f-0"]);
  new Stream(client, { onBatch() {} }).send([{ op: "update-graph", graph, sequence: 0, keys: [] }]);
  await expect.poll(() => reported).toEqual(["task-template", op]);
});
