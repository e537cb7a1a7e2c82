// A client that only counts: sends maps slice by slice as our client does, and waits for the
// wanted keys. It keeps no future per key, so that ten million of them fit beside the scheduler.
import { connect, Stream } from "@acme/comm";
import { type NativeGraph, Serialized, type WireMap } from "@acme/protocol";

/** As many tasks as our client puts into one update. */
const sliceTasks = 25_000;
const itemBytes = 4;

/** A map whose function is never run; its name makes its keys differ from those of others. */
interface FakeMap {
  readonly name: string;
  readonly tasks: number;
}

export class CountingClient {
  readonly #stream: Stream;
  #sequence = 0;
  #acknowledged = 0;
  #inMemory = 0;
  #released = false;
  #failure: Error | undefined;
  #check: () => void = () => {};

  private constructor(stream: (onBatch: (batch: readonly WireMap[]) => void) => Stream) {
    this.#stream = stream((batch) => this.#receive(batch));
  }

  static async connect(address: string): Promise<CountingClient> {
    const connection = await connect(address, { retry: true });
    connection.send({
      op: "register-client",
      client: `Client-zero-${process.pid}`,
      reply: false,
      versions: {},
      acme: 1,
      columns: true,
    });
    await connection.read();
    return new CountingClient((onBatch) => new Stream(connection, { onBatch }));
  }

  /** Sends the graphs; resolves when the scheduler has taken the last one. */
  async submit(map: FakeMap): Promise<void> {
    for (const keys of slicesOf(map)) {
      const graph = graphOf(keys);
      this.#send({ op: "update-graph", graph, sequence: this.#sequence, keys: [] });
      this.#sequence += 1;
      await this.#stream.drained();
    }
    await this.#until(() => this.#acknowledged === this.#sequence);
  }

  /** Resolves when so many keys were reported, and begins to count afresh. */
  async finished(keys: number): Promise<void> {
    await this.#until(() => this.#inMemory >= keys);
    this.#inMemory = 0;
  }

  async release(map: FakeMap): Promise<void> {
    for (const keys of slicesOf(map)) {
      this.#send({ op: "client-releases-keys", keys });
      await this.#stream.drained();
    }
    // Answered in order, so that all before is done.
    this.#send({ op: "report-key", key: "nobody-knows-this" });
    await this.#until(() => this.#released);
    this.#released = false;
  }

  [Symbol.dispose](): void {
    this.#stream.connection.abort("the soak is over");
  }

  #send(message: object): void {
    this.#stream.push(message);
    this.#stream.flush();
  }

  async #until(condition: () => boolean): Promise<void> {
    while (!condition()) {
      if (this.#failure !== undefined) throw this.#failure;
      await new Promise<void>((resolve) => {
        this.#check = () => {
          if (condition() || this.#failure !== undefined) resolve();
        };
      });
    }
  }

  #receive(batch: readonly WireMap[]): void {
    for (const message of batch) {
      const op = message.get("op");
      if (op === "key-in-memory") this.#inMemory += 1;
      else if (op === "keys-in-memory") this.#inMemory += (message.get("keys") as unknown[]).length;
      else if (op === "graph-received") this.#acknowledged += 1;
      else if (op === "cancelled-keys") this.#released = true;
      else if (op !== "adjust-heartbeat-interval" && op !== "stream-start") {
        this.#failure = new Error(`the scheduler says ${String(op)}`);
      }
    }
    this.#check();
  }
}

/** Keys are as long as those of real maps. */
function* slicesOf({ name, tasks }: FakeMap): Iterable<string[]> {
  for (let start = 0; start < tasks; start += sliceTasks) {
    const length = Math.min(sliceTasks, tasks - start);
    yield Array.from({ length }, (_, i) => `inc-0123456789abcdef0123456789ab${name}-${start + i}`);
  }
}

function graphOf(keys: string[]): NativeGraph {
  const n = keys.length;
  const offsets = Uint32Array.from({ length: n + 1 }, (_, i) => i * itemBytes);
  const items = [new Uint8Array(offsets.buffer), new Uint8Array(n * itemBytes)];
  const body = Serialized.acme([new Uint8Array(100)]);
  return {
    templates: [{ id: "0123456789abcdef", name: "inc", body, dependencies: [] }],
    keys,
    external: [],
    template_of: 0,
    slab_tasks: n,
    items: Serialized.acme(items),
    buffers: null,
    buffer_of: new Map(),
    dependencies: null,
    desired: "all",
    constraints: [],
    constraint_of: -1,
    retries: 0,
    user_priority: 0,
  };
}
