// What those hear who come later: files that clients have uploaded, for whoever unfolds graphs, and
// plugins, for nannies that are only starting.

import type { RpcContext, RpcReply } from "@acme/comm";
import type { UploadedFile } from "@acme/protocol";
import { shellLimits } from "./limits.js";

// Files that clients uploaded: whoever unfolds graphs beside the workers needs them too, those that
// came before it was started included. Bounded; the oldest go first.
export class Uploads {
  readonly #files = new Map<string, UploadedFile>();
  readonly #onFile: Set<(file: UploadedFile) => void> = new Set();
  #bytes = 0;

  /** All files there are, oldest first; later ones go to the listener. */
  follow(onFile: (file: UploadedFile) => void): readonly UploadedFile[] {
    this.#onFile.add(onFile);
    return [...this.#files.values()];
  }

  /** @param name - of the plugin that brought it */
  add(name: string, file: UploadedFile): void {
    this.drop(name);
    // Never a view into what it was received with.
    const kept = { ...file, data: file.data.slice() };
    this.#files.set(name, kept);
    this.#bytes += kept.data.byteLength;
    for (const oldest of this.#files.keys()) {
      if (this.#bytes <= shellLimits.uploadBytes || oldest === name) break;
      this.drop(oldest);
    }
    for (const onFile of this.#onFile) onFile(kept);
  }

  /** True if there was one. */
  drop(name: string): boolean {
    this.#bytes -= this.#files.get(name)?.data.byteLength ?? 0;
    return this.#files.delete(name);
  }
}

// Nannies between their first word, when they are told the plugins, and their last, when they have
// set these up: a plugin that comes meanwhile has to wait for them. They say both on one connection.
export class StartingNannies {
  readonly #starting = new Set<Promise<void>>();

  /** Tells a nanny its plugins and waits until it has set them up. */
  async register(context: RpcContext, plugins: ReadonlyMap<string, Uint8Array>): Promise<RpcReply> {
    const connection = context.takeOver();
    connection.send({ status: "OK", "nanny-plugins": plugins });
    // What it says does not matter, nor whether it had the time to say it.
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

  /** Until no nanny is between its two words, or nobody waits any more. */
  async allStarted(signal: AbortSignal): Promise<void> {
    while (this.#starting.size > 0 && !signal.aborted) await Promise.all(this.#starting);
  }
}
