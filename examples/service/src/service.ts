// A web service that hands heavy work to a cluster and answers with the result. It starts before its
// scheduler, lives through restarts of it, and refuses what it cannot do in time.
import { asCompleted, Client, type ConnectTarget } from "@acme/acme";
import fastify, { type FastifyInstance, type FastifyReply } from "fastify";
import { countPrimes } from "./count-primes.js";

interface Range {
  readonly Params: { readonly from: number; readonly to: number };
}

const ofRange = {
  schema: {
    params: { type: "object", properties: { from: { type: "integer" }, to: { type: "integer" } } },
  },
} as const;

/** What a browser is told of errors of the cluster; all others are faults of the service. */
const statusOf = new Map([
  ["TOO_MANY_PENDING", 503],
  ["CLIENT_CLOSED", 503],
  // A value that only a worker held was lost with it.
  ["CANCELLED", 503],
  ["CALL_TIMEOUT", 504],
]);

/** When it was computed tells everybody that no answer is older than its question. */
const answer = (from: number, to: number) => ({
  from,
  to,
  primes: countPrimes(from, to),
  at: new Date(),
});

/**
 * The service, not listening yet.
 *
 * @param cluster - default: one on this machine
 * @param maxPending - calls that may be unfinished before others are refused
 */
export async function createService(
  cluster?: ConnectTarget,
  maxPending = 400,
): Promise<FastifyInstance> {
  const app = fastify({ logger: { level: process.env.LOG_LEVEL ?? "info" } });
  const client = await Client.connect(cluster, {
    timeoutMs: 60_000,
    reconnectMs: Number.POSITIVE_INFINITY,
    maxPending,
    onLog: ({ level, event, message }) => app.log[level]({ event }, message),
  });
  app.addHook("onClose", () => client.close());

  app.get<Range>("/primes/:from/:to", ofRange, async (request, reply) => {
    const { from, to } = request.params;
    const options = { signal: leaving(reply), timeLimitMs: 10_000 };
    using future = client.submit(answer, [from, to], options);
    return await future.result();
  });

  // Progress as server-sent events: the range in ten parts, each as it ends.
  app.get<Range>("/progress/:from/:to", ofRange, async (request, reply) => {
    const { from, to } = request.params;
    const ends = Array.from({ length: 11 }, (_, i) => from + Math.round(((to - from) * i) / 10));
    const lists = [ends.slice(0, -1), ends.slice(1)] as [number[], number[]];
    const parts = client.map(countPrimes, lists, { signal: leaving(reply) });
    reply.hijack();
    reply.raw.writeHead(200, { "content-type": "text/event-stream" });
    const sendEvent = (event: object) => reply.raw.write(`data: ${JSON.stringify(event)}\n\n`);
    let done = 0;
    let primes = 0;
    try {
      for await (const part of asCompleted(parts)) {
        primes += await part.result();
        done += 1;
        sendEvent({ done, of: parts.length, primes });
      }
    } catch (error) {
      sendEvent({ error: (error as Error).message });
    }
    reply.raw.end();
  });

  app.get("/healthz", async (_request, reply) => {
    const health = await client.health();
    return reply.code(health.ok ? 200 : 503).send(health);
  });

  app.setErrorHandler((error: Error & { code?: string; statusCode?: number }, request, reply) => {
    const status = statusOf.get(error.code ?? "") ?? error.statusCode ?? 500;
    if (status === 500 && !reply.raw.destroyed) request.log.error(error);
    if (status === 503) reply.header("retry-after", 1);
    return reply.code(status).send({ error: status === 500 ? "internal error" : error.message });
  });
  return app;
}

/** Aborts when whoever asked is gone, so that the work goes too. */
function leaving({ raw }: FastifyReply): AbortSignal {
  const gone = new AbortController();
  // Its connection may have ended before it was the turn of this request.
  if (raw.destroyed || raw.socket?.destroyed !== false) gone.abort();
  else raw.once("close", () => gone.abort());
  return gone.signal;
}
