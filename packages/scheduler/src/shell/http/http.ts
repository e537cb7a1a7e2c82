// The scheduler's HTTP server, hardened for shared machines. `/health` is public, and everything else needs
// the token. It accepts only GET and HEAD, and never logs requests. The routes are in http-pages.ts.
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { hostname } from "node:os";
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import { shellLimits } from "../limits.js";
import { type Page, QueryError } from "./detail-pages.js";
import { HttpAccess } from "./http-access.js";
import { limitConnections } from "./http-connections.js";
import type { HttpHandler } from "./http-door.js";
import { EndRequests } from "./http-end.js";

export interface HttpOptions {
  /** A name of this machine to accept in the `Host` header. */
  host: string;
  /** The token that every path except `/health` requires. */
  token: string;
  pages: ReadonlyMap<string, Page>;
  /** The answer to `/end.json`. */
  ending: () => object;
}

/** An HTTP server that has yet to listen. */
export function createHttpHandler({ host, token, pages, ending }: HttpOptions): HttpHandler {
  const access = new HttpAccess(token, [hostname(), host]);
  const endRequests = new EndRequests();
  const server = boundedServer((request, response) => {
    respond(request, new Responder(response), { access, pages, endRequests });
  });
  return {
    listen: (location) =>
      new Promise((resolve, reject) => {
        server.once("error", reject);
        server.listen(location, resolve);
      }),
    accept: (socket) => void server.emit("connection", socket.resume()),
    async close(isFinal) {
      if (isFinal) await endRequests.answer(ending);
      await close(server);
    },
  };
}

function boundedServer(onRequest: (q: IncomingMessage, r: ServerResponse) => void): Server {
  const { httpTimeoutMs } = shellLimits;
  const server = createServer(
    {
      maxHeaderSize: shellLimits.httpHeaderBytes,
      headersTimeout: httpTimeoutMs,
      requestTimeout: httpTimeoutMs,
      keepAliveTimeout: httpTimeoutMs,
      connectionsCheckingInterval: httpTimeoutMs / 4,
    },
    onRequest,
  );
  server.maxHeadersCount = shellLimits.httpHeaders;
  limitConnections(server, shellLimits.httpConnections);
  // Also time out clients that send a request but never read the response.
  server.setTimeout(httpTimeoutMs, (socket) => socket.destroy());
  return server;
}

interface Site {
  access: HttpAccess;
  pages: ReadonlyMap<string, Page>;
  endRequests: EndRequests;
}

function respond(request: IncomingMessage, responder: Responder, site: Site): void {
  const { access, pages, endRequests } = site;
  const { path, search } = parseRequestUrl(request.url ?? "/");
  if (!access.isAllowedHost(request.headers.host)) {
    responder.text(421, "Unknown host name: use its IP address or localhost.\n");
  } else if (request.method !== "GET" && request.method !== "HEAD") {
    // Close the connection, because the request body is not read.
    responder.text(405, "only GET and HEAD\n", { allow: "GET, HEAD", connection: "close" });
  } else if (path === "/health") responder.text(200, "ok\n");
  else {
    const query = new URLSearchParams(search);
    const decision = access.authorize(request.headers, query);
    if (decision.type === "refused") {
      responder.text(401, decision.text, { "www-authenticate": "Bearer" });
    } else if (decision.type === "entered" && isBrowser(request) && !pages.get(path)?.isFramed) {
      const location = `${pages.has(path) ? path : "/status"}${decision.search}`;
      responder.text(303, "", { location, "set-cookie": decision.cookie });
    } else if (path === "/end.json") responder.holdUntilShutdown(endRequests);
    else {
      const page = pages.get(path);
      if (page === undefined) {
        responder.text(404, `no such page: try ${[...pages.keys()].join(", ")}\n`);
      } else void servePage(page, query, request, responder);
    }
  }
}

/** Splits a URL. Dask tools append paths to the whole link, as in `/status?token=…/json/counts.json`. */
function parseRequestUrl(url: string): { path: string; search: string } {
  const [location = "", query = ""] = url.split("?", 2);
  const appended = /^(.*\btoken=[\w-]+)(\/[^&]+)$/.exec(query);
  if (appended !== null) return { path: appended[2] as string, search: appended[1] as string };
  return { path: location === "/" ? "/status" : location, search: query };
}

async function servePage(
  page: Page,
  query: URLSearchParams,
  request: IncomingMessage,
  responder: Responder,
): Promise<void> {
  try {
    const content = await page.body(query);
    const bytes = typeof content === "string" ? Buffer.from(content) : content;
    const headers = { "content-type": page.contentType, vary: "accept-encoding" };
    const security = page.isFramed ? framedHeaders : securityHeaders;
    const acceptsGzip = /\bgzip\b/.test(String(request.headers["accept-encoding"]));
    if (acceptsGzip && bytes.length > shellLimits.gzipBytes) {
      const encoded = { ...headers, "content-encoding": "gzip" };
      responder.send(200, await gzipped(bytes), encoded, security);
    } else responder.send(200, bytes, headers, security);
  } catch (error) {
    const status = error instanceof QueryError ? 400 : 500;
    responder.text(status, `${error instanceof Error ? error.message : String(error)}\n`);
  }
}

const gzippedBodies = new WeakMap<Buffer, Promise<Buffer>>();

/**
 * Compresses a body off the main thread, once for all its readers. This saves the scheduler from writing a
 * large response many times, and helps users who connect through a tunnel.
 */
function gzipped(body: Buffer): Promise<Buffer> {
  const compressed = gzippedBodies.get(body) ?? promisify(gzip)(body, { level: 1 });
  gzippedBodies.set(body, compressed);
  return compressed;
}

/** Only browsers are redirected with a cookie, because other programs often do not store cookies. */
const isBrowser = ({ headers }: IncomingMessage): boolean =>
  headers.accept?.includes("text/html") === true;

const securityHeaders = Object.freeze({
  "content-security-policy":
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; " +
    "img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  "x-content-type-options": "nosniff",
  "x-frame-options": "DENY",
  "referrer-policy": "no-referrer",
  "cross-origin-resource-policy": "same-origin",
  "cache-control": "no-store",
});

const framedHeaders = Object.fromEntries(
  Object.entries(securityHeaders)
    .filter(([name]) => name !== "x-frame-options")
    .map(([name, value]) => [name, value.replace("; frame-ancestors 'none'", "")]),
);

/** Writes one response, with the security headers that prevent cross-site use. */
class Responder {
  readonly #response: ServerResponse;

  constructor(response: ServerResponse) {
    this.#response = response;
  }

  text(status: number, text: string, headers: Record<string, string> = {}): void {
    this.send(status, text, { "content-type": "text/plain; charset=utf-8", ...headers });
  }

  holdUntilShutdown(requests: EndRequests): void {
    const headers = { "content-type": "application/json" };
    if (requests.isFull) this.text(503, "too many pages wait for the end of the scheduler\n");
    else if (this.#response.req.method === "HEAD") this.send(200, "", headers);
    else requests.hold(this.#response.writeHead(200, { ...securityHeaders, ...headers }));
  }

  send(
    status: number,
    body: string | Buffer,
    headers: Record<string, string>,
    security: Readonly<Record<string, string>> = securityHeaders,
  ): void {
    this.#response.writeHead(status, { ...security, ...headers }).end(body);
  }
}

function close(server: Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve());
    server.closeAllConnections();
  });
}
