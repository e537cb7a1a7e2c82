// Holds the `/end.json` requests of open dashboards, and answers them when the scheduler shuts down.
// Polling would miss that moment, especially in a background tab, and the scheduler cannot wait for the
// next poll.
import type { ServerResponse } from "node:http";
import { shellLimits } from "../limits.js";

export class EndRequests {
  readonly #waiting = new Set<ServerResponse>();

  get isFull(): boolean {
    return this.#waiting.size >= shellLimits.endRequests;
  }

  /** Keeps a response open until shutdown. Its headers must already be written. */
  hold(response: ServerResponse): void {
    // JSON allows leading whitespace. Writing some prevents idle timeouts here and in proxies.
    const keepOpen = () => response.write("\n");
    const timer = setInterval(keepOpen, shellLimits.httpTimeoutMs / 2).unref();
    keepOpen();
    this.#waiting.add(response);
    response.once("close", () => {
      clearInterval(timer);
      this.#waiting.delete(response);
    });
    response.once("prefinish", () => clearInterval(timer));
  }

  /** Answers all held requests. Resolves once the data is flushed, or after a timeout for slow readers. */
  async answer(makeBody: () => object): Promise<void> {
    if (this.#waiting.size === 0) return;
    const body = JSON.stringify(makeBody());
    const flushes = [...this.#waiting].map(
      (response) => new Promise((resolve) => response.once("close", resolve).end(body)),
    );
    await new Promise((resolve) => {
      const timer = setTimeout(resolve, shellLimits.endAnswerMs);
      void Promise.all(flushes)
        .then(resolve)
        .finally(() => clearTimeout(timer));
    });
  }
}
