// A client that has graphs computed, one after another, and lets go of their results. It knows the
// messages of a client; it neither packs functions nor reads values.
import { type Connection, connect, Stream } from "@acme/comm";
import { acmeProtocol, keysInMemory, type WireMap } from "@acme/protocol";
import type { WarmUpGraph } from "./graphs.js";

interface Run {
  readonly missing: Set<unknown>;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

export class FakeClient {
  readonly #stream: Stream;
  #run: Run | undefined;
  #sequence = 0;
  /** Of the graph before. */
  #held: readonly string[] = [];

  private constructor(connection: Connection) {
    this.#stream = new Stream(connection, {
      onBatch: (batch) => this.#receive(batch),
      onClose: ({ reason }) => this.#run?.reject(new Error(`its scheduler is gone: ${reason}`)),
    });
  }

  static async connect(scheduler: string): Promise<FakeClient> {
    const connection = await connect(scheduler);
    const own = { client: "Client-warm-up", versions: {}, acme: acmeProtocol, columns: true };
    connection.send({ op: "register-client", reply: false, ...own });
    await connection.read();
    return new FakeClient(connection);
  }

  /**
   * Resolves when the results are there; those of the graph before are released.
   *
   * @throws Error if the scheduler ends before
   */
  async compute({ graph, wanted }: WarmUpGraph): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      this.#run = { missing: new Set(wanted), resolve, reject };
      this.#stream.send([{ op: "update-graph", graph, sequence: this.#sequence, keys: [] }]);
    });
    this.#sequence += 1;
    this.#stream.send([{ op: "client-releases-keys", keys: this.#held }]);
    this.#held = wanted;
  }

  #receive(batch: readonly WireMap[]): void {
    if (this.#run === undefined) return;
    const { missing, resolve } = this.#run;
    for (const message of batch) {
      if (message.get("op") === "key-in-memory") missing.delete(message.get("key"));
      if (message.get("op") !== keysInMemory.op) continue;
      for (const key of message.get("keys") as unknown[]) missing.delete(key);
    }
    if (missing.size === 0) resolve();
  }
}
