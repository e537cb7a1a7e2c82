// Keeps what processes that start late would otherwise miss. `Uploads` stores clients' files for the Python helper,
// the process that turns Dask graphs into tasks. `StartingNannies` makes sure that a plugin reaches the nannies
// that are starting while it is registered.

import type { RpcContext, RpcReply } from "@acme/comm";
import type { UploadedFile } from "@acme/protocol";
import { shellLimits } from "./limits.js";

// Files that clients have uploaded, kept for a Python helper that may start later. The total size is
// limited, and the oldest files are evicted first.
export class Uploads {
  readonly #files = new Map<string, UploadedFile>();
  readonly #listeners: Set<(file: UploadedFile) => void> = new Set();
  #bytes = 0;

  /** Returns the existing files, oldest first, and calls `onFile` for each later upload. */
  follow(onFile: (file: UploadedFile) => void): readonly UploadedFile[] {
    this.#listeners.add(onFile);
    return [...this.#files.values()];
  }

  /** Stores a file under the name of the plugin that uploaded it. */
  add(name: string, file: UploadedFile): void {
    this.drop(name);
    // Copy the bytes, so that the received message is not retained.
    const copy = { ...file, data: file.data.slice() };
    this.#files.set(name, copy);
    this.#bytes += copy.data.byteLength;
    for (const oldest of this.#files.keys()) {
      if (this.#bytes <= shellLimits.uploadBytes || oldest === name) break;
      this.drop(oldest);
    }
    for (const onFile of this.#listeners) onFile(copy);
  }

  /** Removes a file, and returns whether it existed. */
  drop(name: string): boolean {
    this.#bytes -= this.#files.get(name)?.data.byteLength ?? 0;
    return this.#files.delete(name);
  }
}

// Tracks nannies that have received their plugins but not yet confirmed the setup, which they do on the
// same connection. A plugin registered in between must wait for them.
export class StartingNannies {
  readonly #starting = new Set<Promise<void>>();

  /** Sends a nanny its plugins, and waits until it has set them up. */
  async register(context: RpcContext, plugins: ReadonlyMap<string, Uint8Array>): Promise<RpcReply> {
    const connection = context.takeOver();
    connection.send({ status: "OK", "nanny-plugins": plugins });
    // Any reply, or a closed connection, ends the wait.
    const started = connection.read().then(
      () => {},
      () => {},
    );
    this.#starting.add(started);
    await started;
    this.#starting.delete(started);
    await connection.close({ reason: "the nanny said goodbye" });
    return null;
  }

  /** Waits until no nanny is starting, or the signal has been aborted. */
  async waitForAll(signal: AbortSignal): Promise<void> {
    while (this.#starting.size > 0 && !signal.aborted) await Promise.all(this.#starting);
  }
}
