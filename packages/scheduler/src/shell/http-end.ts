// The requests of open dashboards that are answered when the scheduler shuts down. A page that polls would
// miss that moment, above all in a background tab, and the scheduler cannot wait for its next request.
import type { ServerResponse } from "node:http";
import { shellLimits } from "./limits.js";

export class EndRequests {
  readonly #waiting = new Set<ServerResponse>();

  get isFull(): boolean {
    return this.#waiting.size >= shellLimits.endRequests;
  }

  /** @param response - its headers are written, and its body is yet to come */
  hold(response: ServerResponse): void {
    // JSON may begin with white space. It keeps our own timeout, and those of proxies, from expiring.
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

  /** Resolves once the operating system has the answers, or a reader has been too slow. */
  async answer(make: () => object): Promise<void> {
    if (this.#waiting.size === 0) return;
    const body = JSON.stringify(make());
    const sent = [...this.#waiting].map(
      (response) => new Promise((resolve) => response.once("close", resolve).end(body)),
    );
    await new Promise((resolve) => {
      const timer = setTimeout(resolve, shellLimits.endAnswerMs);
      void Promise.all(sent)
        .then(resolve)
        .finally(() => clearTimeout(timer));
    });
  }
}
