// `Translator` converts stored values from acme's format to Python's, when a Python peer asks for them. The
// conversion runs in a separate thread (translator-main.ts), because the control thread never decodes values.
// Large buffers are shared with that thread.
import type { Worker } from "node:worker_threads";
import { Serialized, type TaskKey } from "@acme/protocol";
import type { Logger } from "@acme/runtime";
import type { StoredValue } from "../store/spill-files.js";
import { type FramedValue, shareFrame, toPayload } from "./messages.js";
import { entryFiles, startThread } from "./start.js";

/** Values sent to the translator thread. */
export interface TranslationRequest {
  readonly id: number;
  readonly values: readonly { readonly key: string; readonly frames: readonly Uint8Array[] }[];
}

/** A converted value, or the reason why it cannot be converted. */
export type Translated = FramedValue | { readonly problem: string };

export interface TranslationReply {
  readonly id: number;
  readonly values: readonly Translated[];
}

/** Frames from this size on are shared; smaller ones are copied on the way. */
const minSharedBytes = 64 * 2 ** 10;

/** Starts its thread with the first conversion, and again after the thread has failed. */
export class Translator {
  readonly #logger: Logger | undefined;
  readonly #memoryLimitBytes: number | undefined;
  readonly #pendingRequests = new Map<number, (values: readonly Translated[] | Error) => void>();
  #worker: Worker | undefined;
  #lastId = 0;

  constructor(memoryLimitBytes: number | undefined, logger: Logger | undefined) {
    this.#memoryLimitBytes = memoryLimitBytes;
    this.#logger = logger;
  }

  /**
   * Returns the values in Python's format. An unconvertible value becomes a payload that makes Dask raise a
   * TypeError with the reason.
   */
  async forPython(
    values: ReadonlyMap<TaskKey, StoredValue>,
  ): Promise<ReadonlyMap<TaskKey, StoredValue>> {
    const acmeValues = [...values].filter(
      ([, value]) => value instanceof Serialized && value.isAcme,
    );
    if (acmeValues.length === 0) return values;
    const replies = await this.#request(
      acmeValues.map(([key, { frames }]) => ({
        key,
        frames: frames.map((frame) =>
          frame.byteLength < minSharedBytes ? frame : shareFrame(frame),
        ),
      })),
    );
    const converted = new Map(values);
    for (const [index, [key]] of acmeValues.entries()) {
      const problem = `it could not be converted for Python: ${(replies as Error).message}`;
      converted.set(key, replyToPayload(replies instanceof Error ? { problem } : replies[index]!));
    }
    return converted;
  }

  async close(): Promise<void> {
    await this.#worker?.terminate();
  }

  #request(values: TranslationRequest["values"]): Promise<readonly Translated[] | Error> {
    this.#worker ??= this.#start();
    this.#lastId += 1;
    const request: TranslationRequest = { id: this.#lastId, values };
    this.#worker.postMessage(request);
    return new Promise((resolve) => this.#pendingRequests.set(request.id, resolve));
  }

  #start(): Worker {
    const worker = startThread(entryFiles.translator, this.#memoryLimitBytes, {
      name: "translator",
    });
    worker.on("message", ({ id, values }: TranslationReply) => {
      this.#pendingRequests.get(id)?.(values);
      this.#pendingRequests.delete(id);
    });
    worker.on("error", (error) => this.#onFailed(worker, error));
    worker.on("exit", () => this.#onFailed(worker, new Error("its thread has ended")));
    worker.unref();
    return worker;
  }

  #onFailed(worker: Worker, error: Error): void {
    if (this.#worker !== worker) return;
    this.#worker = undefined;
    if (this.#pendingRequests.size > 0)
      this.#logger?.error({ err: error }, "The translator failed");
    for (const resolve of this.#pendingRequests.values()) resolve(error);
    this.#pendingRequests.clear();
  }
}

function replyToPayload(reply: Translated): StoredValue {
  if ("frames" in reply) return toPayload(reply);
  return new Serialized({ serializer: "error" }, [new TextEncoder().encode(reply.problem)]);
}
