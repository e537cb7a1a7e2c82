// A real scheduler sends columns to acme's clients and workers.
import { connect, Stream } from "@acme/comm";
import { acmeProtocol, outlineGraph } from "@acme/protocol";
import { expect, it, onTestFinished } from "vitest";
import { registration, startFakeWorker } from "../fixtures/fake-worker.js";
import { startScheduler } from "./scheduler-server.js";

it("a client receives keys-in-memory", async () => {
  const op = "keys-in-memory";
  const scheduler = await startScheduler({ listen: ["inproc://"], logLevel: "silent" });
  onTestFinished(() => scheduler.close());
  await startFakeWorker(scheduler.address, "w");
  const connection = await connect(scheduler.address);
  connection.send({
    op: "register-client",
    reply: false,
    client: "c",
    acme: acmeProtocol,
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

it("a worker receives compute-tasks", async () => {
  const scheduler = await startScheduler({ listen: ["inproc://"], logLevel: "silent" });
  onTestFinished(() => scheduler.close());
  const connection = await connect(scheduler.address);
  connection.send(registration("w"));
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
  await expect.poll(() => reported).toEqual(["task-template", "compute-tasks"]);
});
