// A worker that computes nothing: it says at once that each task is finished, gives up no task
// that is to be stolen, and claims to hold whatever a task needs. What a scheduler costs by itself
// is measured with many of these. Speaks as one of our workers, or as a plain one of dask's.
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { type Connection, connect, type Security, Stream } from "@acme/comm";
import { computeTasks, tasksFinished, type WireMap, type WireValue } from "@acme/protocol";

export interface FakeWorkerOptions {
  readonly address: string;
  readonly security: Security | undefined;
  readonly index: number;
  /** As dask's workers speak: nothing of ours in the registration, pickles in place of results. */
  readonly plain: boolean;
}

const idleMetrics = {
  task_counts: {},
  bandwidth: { total: 100_000_000, workers: {}, types: {} },
  digests_total_since_heartbeat: {},
  managed_bytes: 0,
  spilled_bytes: { memory: 0, disk: 0 },
  transfer: { incoming_bytes: 0, outgoing_bytes: 0 },
  event_loop_interval: 0.02,
  cpu: 0,
  memory: 0,
  num_fds: 10,
};
const keepAliveMs = 60_000;

export class FakeWorker {
  readonly #address: string;
  readonly #stream: Stream;
  /** Keys it has said to hold although others computed them. */
  readonly #fetched = new Set<string>();

  private constructor(connection: Connection, options: FakeWorkerOptions, address: string) {
    this.#address = address;
    this.#stream = new Stream(connection, { onBatch: (batch) => this.#receive(batch) });
    this.#stream.push({
      op: "worker-status-change",
      status: "running",
      stimulus_id: `running-${options.index}`,
    });
    const beat = () => this.#stream.push({ op: "keep-alive" });
    setInterval(beat, keepAliveMs).unref();
  }

  /** Connects and registers. */
  static async start(options: FakeWorkerOptions): Promise<FakeWorker> {
    const own = await listen(options);
    const { address, security } = options;
    const connection = await connect(address, { security, retry: true, timeoutMs: 60_000 });
    connection.send(registration(options, own));
    const reply = await connection.read();
    const status = reply instanceof Map ? reply.get("status") : undefined;
    if (status !== "OK") throw new Error(`the scheduler refused fake worker ${options.index}`);
    return new FakeWorker(connection, options, own);
  }

  #receive(batch: readonly WireMap[]): void {
    const answers: object[] = [];
    const nowS = Date.now() / 1000;
    for (const message of batch) {
      switch (message.get("op")) {
        case "compute-task":
          this.#finish(message, nowS, answers);
          break;
        case computeTasks.op:
          answers.push(this.#finishAll(message, nowS));
          break;
        case "steal-request":
          // It had been finished before the request came.
          answers.push({
            op: "steal-response",
            key: message.get("key"),
            state: "executing",
            stimulus_id: message.get("stimulus_id"),
          });
          break;
        case "free-keys":
          for (const key of message.get("keys") as WireValue[]) this.#fetched.delete(String(key));
          break;
        default:
      }
    }
    this.#stream.pushAll(answers);
    this.#stream.flush();
  }

  #finishAll(message: WireMap, nowS: number): object {
    const keys = message.get("keys") as WireValue[];
    const times = keys.map(() => nowS);
    return {
      op: tasksFinished.op,
      keys,
      lengths: keys.map(() => 0),
      values: new Uint8Array(0),
      run_ids: message.get("run_ids"),
      starts: times,
      stops: times,
      typename: "int",
      stimulus_id: message.get("stimulus_id"),
    };
  }

  #finish(message: WireMap, nowS: number, answers: object[]): void {
    const stimulus_id = message.get("stimulus_id");
    const missing = this.#missing(message.get("who_has"));
    if (missing.length > 0) answers.push({ op: "add-keys", keys: missing, stimulus_id });
    answers.push({
      op: "task-finished",
      status: "OK",
      key: message.get("key"),
      run_id: message.get("run_id"),
      nbytes: 28,
      type: null,
      typename: "int",
      metadata: {},
      thread: null,
      startstops: [{ action: "compute", start: nowS, stop: nowS }],
      stimulus_id,
    });
  }

  /** Inputs that are elsewhere arrive in no time. */
  #missing(whoHas: WireValue | undefined): WireValue[] {
    if (!(whoHas instanceof Map) || whoHas.size === 0) return [];
    const missing: WireValue[] = [];
    for (const [key, holders] of whoHas as ReadonlyMap<WireValue, readonly string[]>) {
      if (holders.includes(this.#address) || this.#fetched.has(String(key))) continue;
      this.#fetched.add(String(key));
      missing.push(key);
    }
    return missing;
  }
}

/** A scheduler connects to workers that send no heartbeats, and gives up those that are not there. */
async function listen({ address, index }: FakeWorkerOptions): Promise<string> {
  // Each has a loopback address of its own.
  const host = `127.${index >> 16}.${(index >> 8) & 255}.${index & 255}`;
  const server = createServer((socket) => socket.destroy()).unref();
  await once(server.listen(0, host), "listening");
  return `${address.split(":")[0]}://${host}:${(server.address() as AddressInfo).port}`;
}

function registration(options: FakeWorkerOptions, address: string): object {
  const nowS = Date.now() / 1000;
  return {
    op: "register-worker",
    reply: false,
    address,
    status: "init",
    nthreads: 1,
    name: `fake-${options.index}`,
    now: nowS,
    resources: {},
    memory_limit: 0,
    local_directory: "/nowhere",
    services: {},
    nanny: null,
    pid: process.pid,
    versions: {},
    metrics: { ...idleMetrics, time: nowS },
    extra: options.plain ? {} : { lang: "js", acme: 1 },
    ...(options.plain ? {} : { columns: true }),
    stimulus_id: `worker-connect-${nowS}`,
    server_id: `fake-server-${process.pid}-${options.index}`,
  };
}
