// A worker that computes nothing: it says at once that each task is done. It knows the messages of
// a worker, and no more of a cluster.
import { type Connection, connect, Stream } from "@acme/comm";
import {
  acmeProtocol,
  computeTasks,
  Serialized,
  tasksFinished,
  type WireMap,
} from "@acme/protocol";

const result = Serialized.acme([new Uint8Array(8)]);

const idleMetrics = {
  task_counts: {},
  bandwidth: { total: 1, workers: {}, types: {} },
  digests_total_since_heartbeat: {},
  managed_bytes: 0,
  spilled_bytes: { memory: 0, disk: 0 },
  transfer: { incoming_bytes: 0, outgoing_bytes: 0 },
  event_loop_interval: 0,
  cpu: 0,
  memory: 0,
  num_fds: 0,
  time: 0,
};

/** Registers one that works until its connection ends. */
export async function startFakeWorker(scheduler: string, name: string): Promise<void> {
  const connection = await connect(scheduler);
  connection.send(registration(name));
  await connection.read();
  work(connection, name);
}

function work(connection: Connection, name: string): void {
  const held = new Set<unknown>();
  const stream = new Stream(connection, {
    onBatch: (batch) => stream.send(batch.flatMap((message) => answers(message, held))),
  });
  stream.send([{ op: "worker-status-change", status: "running", stimulus_id: name }]);
}

function answers(message: WireMap, held: Set<unknown>): object[] {
  const op = message.get("op");
  if (op === "free-keys") for (const key of message.get("keys") as unknown[]) held.delete(key);
  if (op === computeTasks.op) return [allFinished(message, held)];
  if (op !== "compute-task") return [];
  const key = message.get("key");
  const stimulus_id = message.get("stimulus_id");
  // Inputs of other workers arrive in no time.
  const inputs = [...((message.get("who_has") as WireMap | undefined)?.keys() ?? [])];
  const fetched = inputs.filter((input) => !held.has(input));
  for (const each of [key, ...fetched]) held.add(each);
  const done = finished(message);
  return fetched.length === 0 ? [done] : [{ op: "add-keys", keys: fetched, stimulus_id }, done];
}

function allFinished(tasks: WireMap, held: Set<unknown>): object {
  const keys = tasks.get("keys") as unknown[];
  for (const key of keys) held.add(key);
  const times = keys.map(() => Date.now() / 1000);
  return {
    op: tasksFinished.op,
    keys,
    lengths: tasks.get("lengths"),
    values: tasks.get("values"),
    run_ids: tasks.get("run_ids"),
    starts: times,
    stops: times,
    typename: "number",
    stimulus_id: tasks.get("stimulus_id"),
  };
}

function finished(task: WireMap): object {
  const nowS = Date.now() / 1000;
  return {
    op: "task-finished",
    status: "OK",
    key: task.get("key"),
    run_id: task.get("run_id"),
    nbytes: 8,
    type: null,
    typename: "number",
    metadata: {},
    thread: null,
    startstops: [{ action: "compute", start: nowS, stop: nowS }],
    stimulus_id: task.get("stimulus_id"),
    result,
  };
}

export function registration(name: string): object {
  return {
    op: "register-worker",
    reply: false,
    address: `inproc://${name}`,
    status: "init",
    nthreads: 1,
    name,
    now: 0,
    resources: {},
    memory_limit: 0,
    local_directory: "",
    services: {},
    nanny: null,
    pid: process.pid,
    versions: {},
    metrics: idleMetrics,
    extra: { lang: "js", acme: acmeProtocol },
    stimulus_id: name,
    server_id: name,
    columns: true,
  };
}
