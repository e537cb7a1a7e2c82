// Decides when to search for futures that the program has forgotten. They are small here, so V8 sees no
// reason to, but their values on workers may be large.
import { clientLimits } from "../limits.js";

/**
 * What the futures of one client hold on workers. It is treated as a heap: a search is due when it has
 * grown. A program that keeps or releases all its futures pays for few searches.
 */
export class HeldValues {
  #bytes = 0;
  #searchAtBytes = grown(0);

  /** @returns whether a search is due */
  change(byBytes: number): boolean {
    this.#bytes += byBytes;
    if (this.#bytes < this.#searchAtBytes) return false;
    this.#searchAtBytes = grown(this.#bytes);
    return true;
  }

  /** A future was forgotten and is released: growth counts from here. */
  forgotten(): void {
    this.#searchAtBytes = Math.min(this.#searchAtBytes, grown(this.#bytes));
  }
}

const grown = (bytes: number): number =>
  bytes + Math.max(clientLimits.heldGrowthBytes, bytes * clientLimits.heldGrowthShare);

/** The earliest time for a search after this one, which has held the program up. */
export const nextSearchMs = (startMs: number, endMs: number): number =>
  startMs + (endMs - startMs) / clientLimits.searchTimeShare;
