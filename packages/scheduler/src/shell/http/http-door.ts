// Opens the scheduler's HTTP port. Most dashboards are never viewed, so the actual server (http.ts) is only
// loaded on the first connection.
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { isLoopback } from "@acme/comm";
import { AcmeError } from "@acme/protocol";

export interface HttpServer {
  /** The IP address that the server listens on. */
  readonly host: string;
  readonly port: number;
  /** @param isFinal - true to notify open dashboards that no scheduler will replace this one */
  close(isFinal?: boolean): Promise<void>;
}

/** Thrown when the server cannot listen on the HTTP address. */
class HttpListenError extends AcmeError {
  readonly code = "HTTP_LISTEN_FAILED";
  readonly portTaken: boolean;

  constructor(address: string, cause: NodeJS.ErrnoException) {
    super(`Cannot serve HTTP on ${address}: ${cause.message}.`, { cause });
    this.portTaken = cause.code === "EADDRINUSE";
  }
}

/** The lazily loaded HTTP server, which takes over the listening socket. */
export interface HttpHandler {
  /** Takes over a listener. Once this resolves, new connections go directly to this server. */
  listen(server: Server): Promise<void>;
  /** Accepts a connection that arrived before the takeover. */
  accept(socket: Socket): void;
  close(isFinal?: boolean): Promise<void>;
}

export interface HttpListenerOptions {
  /** `host:port`, `:port` or a port; port 0 takes a free one. */
  address: string;
  /** Loads the server. Called once, on the first connection. */
  loadHandler: (host: string) => Promise<HttpHandler>;
  /** Receives warnings, for example when the port is in use and a free one is taken, as in Dask. */
  onWarning: (message: string) => void;
}

/** @throws HttpAddressError, HttpListenError */
export async function listenForHttp(options: HttpListenerOptions): Promise<HttpServer> {
  const location = parseHttpAddress(options.address);
  if (!isLoopback(location.host)) {
    options.onWarning(
      `HTTP on ${options.address} is plain text: eavesdroppers can read the token. ` +
        "Listen on 127.0.0.1 and come through `ssh -L` instead.",
    );
  }
  try {
    return await listenAt(location, options);
  } catch (error) {
    if (!(error instanceof HttpListenError) || !error.portTaken) throw error;
    options.onWarning(`${error.message} Serving it on a free port instead.`);
    return listenAt({ ...location, port: 0 }, options);
  }
}

function listenAt(location: HttpAddress, options: HttpListenerOptions): Promise<HttpServer> {
  const listener = createServer({ allowHalfOpen: true, noDelay: true, pauseOnConnect: true });
  let handlerPromise: Promise<HttpHandler> | undefined;
  const takeOver = async () => {
    const handler = await options.loadHandler(location.host);
    await handler.listen(listener);
    return handler;
  };
  listener.on("connection", (socket) => {
    handlerPromise ??= takeOver();
    handlerPromise.then(
      (handler) => handler.accept(socket),
      (error) => {
        socket.destroy();
        options.onWarning(`The HTTP server could not be loaded: ${String(error)}`);
      },
    );
  });
  const close = async (isFinal?: boolean) => {
    const handler = await handlerPromise?.catch(() => undefined);
    if (handler !== undefined) await handler.close(isFinal);
    else await new Promise((resolve) => listener.close(resolve));
  };
  return new Promise((resolve, reject) => {
    listener.on("error", (cause) => reject(new HttpListenError(options.address, cause)));
    listener.listen({ ...location, exclusive: true }, () => {
      const { address: host, port } = listener.address() as AddressInfo;
      resolve({ host, port, close });
    });
  });
}

export interface HttpAddress {
  readonly host: string;
  readonly port: number;
}

/** Thrown when an HTTP address cannot be parsed. */
class HttpAddressError extends AcmeError {
  readonly code = "HTTP_ADDRESS";

  constructor(text: string) {
    super(
      `${JSON.stringify(text)} is not an address for the HTTP server: write host:port, :port for all ` +
        "interfaces, or a port alone for this machine only",
    );
  }
}

/** @throws HttpAddressError */
export function parseHttpAddress(text: string): HttpAddress {
  const parts = /^(?:(\[[^\]]*\]|[^:]*):)?(\d{1,5})$/.exec(text.replace(/^https?:\/\//, ""));
  const port = Number(parts?.[2]);
  if (parts === null || port > 65_535) throw new HttpAddressError(text);
  if (parts[1] === undefined) return { host: "127.0.0.1", port };
  return { host: parts[1].replace(/^\[|\]$/g, "") || "0.0.0.0", port };
}
