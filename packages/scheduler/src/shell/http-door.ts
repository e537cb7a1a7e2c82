// Where the scheduler's HTTP server can be reached. It listens at once, but most schedulers of programs are
// never looked at: whoever answers (http.ts) is loaded when the first connection comes.
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { isLoopback } from "@acme/comm";
import { AcmeError } from "@acme/protocol";

export interface HttpServer {
  /** Address that it listens on, in digits. */
  readonly host: string;
  readonly port: number;
  /** @param isFinal - no scheduler will take the place of this one, which open pages are told */
  close(isFinal?: boolean): Promise<void>;
}

/** The HTTP address cannot be listened on. */
class HttpListenError extends AcmeError {
  readonly code = "HTTP_LISTEN_FAILED";
  readonly portTaken: boolean;

  constructor(address: string, cause: NodeJS.ErrnoException) {
    super(`Cannot serve HTTP on ${address}: ${cause.message}.`, { cause });
    this.portTaken = cause.code === "EADDRINUSE";
  }
}

/** Takes over where somebody else listened. */
export interface Answering {
  /** Once it resolves, all that connect later are its business. */
  listen(where: Server): Promise<void>;
  /** One who had connected before. */
  welcome(socket: Socket): void;
  close(isFinal?: boolean): Promise<void>;
}

export interface DoorOptions {
  /** `host:port`, `:port` or a port; port 0 takes a free one. */
  address: string;
  /** Called once, when somebody comes. */
  answering: (host: string) => Promise<Answering>;
  /** Like dask, takes a free port rather than failing when the one asked for is taken. */
  onWarning: (message: string) => void;
}

/** @throws HttpAddressError, HttpListenError */
export async function listenForHttp(options: DoorOptions): Promise<HttpServer> {
  const place = parseHttpAddress(options.address);
  if (!isLoopback(place.host)) {
    options.onWarning(
      `HTTP on ${options.address} is plain text: eavesdroppers can read the token. ` +
        "Listen on 127.0.0.1 and come through `ssh -L` instead.",
    );
  }
  try {
    return await listenAt(place, options);
  } catch (error) {
    if (!(error instanceof HttpListenError) || !error.portTaken) throw error;
    options.onWarning(`${error.message} Serving it on a free port instead.`);
    return listenAt({ ...place, port: 0 }, options);
  }
}

function listenAt(place: HttpAddress, options: DoorOptions): Promise<HttpServer> {
  const door = createServer({ allowHalfOpen: true, noDelay: true, pauseOnConnect: true });
  let answering: Promise<Answering> | undefined;
  const takeOver = async () => {
    const made = await options.answering(place.host);
    await made.listen(door);
    return made;
  };
  door.on("connection", (socket) => {
    answering ??= takeOver();
    answering.then(
      (made) => made.welcome(socket),
      (error) => {
        socket.destroy();
        options.onWarning(`Nobody answers HTTP requests: ${String(error)}`);
      },
    );
  });
  const close = async (isFinal?: boolean) => {
    const made = await answering?.catch(() => undefined);
    if (made !== undefined) await made.close(isFinal);
    else await new Promise((resolve) => door.close(resolve));
  };
  return new Promise((resolve, reject) => {
    door.on("error", (cause) => reject(new HttpListenError(options.address, cause)));
    door.listen({ ...place, exclusive: true }, () => {
      const { address: host, port } = door.address() as AddressInfo;
      resolve({ host, port, close });
    });
  });
}

export interface HttpAddress {
  readonly host: string;
  readonly port: number;
}

/** A text is no address for the HTTP server. */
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
