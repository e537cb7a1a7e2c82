// The queue of received but unread messages. It tracks their number and size, so that the connection can
// apply backpressure.
import type { WireValue } from "@acme/protocol";
import type { CommLimits } from "./limits.js";

interface Batch {
  messages: WireValue[];
  bytes: number;
}

export class Inbox {
  readonly #limits: CommLimits;
  #batches: Batch[] = [];
  /** Number of messages already taken from the first batch. */
  #readIndex = 0;
  #count = 0;
  #bytes = 0;

  constructor(limits: CommLimits) {
    this.#limits = limits;
  }

  get count(): number {
    return this.#count;
  }

  get isFull(): boolean {
    return this.#count >= this.#limits.unreadMessages || this.#bytes >= this.#limits.unreadBytes;
  }

  add(messages: WireValue[], bytes: number): void {
    this.#batches.push({ messages, bytes });
    this.#count += messages.length;
    this.#bytes += bytes;
  }

  /** Removes and returns the oldest message. The queue must not be empty. */
  take(): WireValue {
    const batch = this.#batches[0]!;
    const message = batch.messages[this.#readIndex]!;
    this.#readIndex += 1;
    this.#count -= 1;
    if (this.#readIndex === batch.messages.length) {
      this.#batches.shift();
      this.#readIndex = 0;
      this.#bytes -= batch.bytes;
    }
    return message;
  }

  takeAll(): WireValue[] {
    const messages: WireValue[] = [];
    while (this.#count > 0) messages.push(this.take());
    return messages;
  }
}
