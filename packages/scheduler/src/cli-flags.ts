// Defines the flags of `acme-scheduler` and converts them to server options. They have the same names as
// those of `dask scheduler`, and unsupported Dask flags are rejected with an explicit error.
//
// `createCommand` defines the flags, and `toServerOptions` converts them, with `listenAddresses` for the hosts,
// ports and protocols. `dashboardLines`, at the end, formats the startup message about the dashboard.

import { interfaceAddress, plaintextWarning, readSecurity, type SecurityFiles } from "@acme/comm";
import { parseDurationMs } from "@acme/config/units";
import type { JobLife } from "@acme/credentials";
import { dashboardLink, sshTunnelCommand } from "@acme/credentials/dashboard-link";
import { AcmeError, release, UsageError, valueOfFlag } from "@acme/protocol";
import { commandText } from "@acme/runtime";
import { Command, Option } from "commander";
import { type HttpAddress, parseHttpAddress } from "./shell/http/http-door.js";
import type { SchedulerServerOptions } from "./shell/scheduler-server.js";

export interface Flags extends SecurityFiles {
  host: string[];
  port?: string;
  interface?: string;
  towards?: string;
  job?: string;
  jobRestarts?: string;
  protocol?: string;
  name?: string;
  takeOver?: boolean;
  insecure?: boolean;
  dashboard: boolean;
  dashboardAddress: string;
  pidFile?: string;
  schedulerFile?: string;
  idleTimeout?: string;
  restart: boolean;
  temporary?: boolean;
  python?: string;
  logLevel: NonNullable<SchedulerServerOptions["logLevel"]>;
}

/** Builds the command-line parser, which throws UsageError for unsupported flags. */
export function createCommand(): Command {
  const collect = (value: string, previous: string[]) => [...previous, value];
  const program = new Command("acme-scheduler")
    .description("Start a Dask-compatible scheduler that workers and clients connect to.")
    .version(release, "--version")
    .option("--host <host>", "host name, address or URI to listen on; repeatable", collect, [])
    .option("--port <port>", "port to listen on; 0: any (default: 8786, or any if that is in use)")
    .option("--interface <name>", "network interface to listen on, such as ib0")
    .option("--towards <host>", "listen on the local address that routes to this host")
    .option("--job <id>", "id of the scheduler's batch job, recorded in the scheduler file")
    .option("--job-restarts <n>", "number of times the scheduler's job was requeued (default: 0)")
    .option("--protocol <scheme>", "protocol: tls (default) or wss; with --insecure, tcp or ws")
    .option("--name <name>", "cluster name; credentials are stored in ~/.acme/clusters/<name>")
    .option("--take-over", "replace the cluster's running scheduler and take over its work")
    .option("--insecure", "disable TLS: anyone who can reach the port can run code as you")
    .option("--tls-ca-file <file>", "CA certificate file (PEM)")
    .option("--tls-cert <file>", "certificate of this scheduler (PEM)")
    .option("--tls-key <file>", "private key of this scheduler (PEM)")
    .option("--dashboard", "serve the dashboard (/status), /metrics and /health over HTTP", true)
    .option("--no-dashboard", "disable the dashboard and all HTTP endpoints")
    .option("--dashboard-address <host:port>", "address of the dashboard", "127.0.0.1:8787")
    .option("--pid-file <file>", "file to write the process id to")
    .option("--scheduler-file <file>", "file to write the connection information to (JSON)")
    .option("--python <executable>", "Python that materializes Dask graphs; none: use workers")
    .option("--idle-timeout <time>", "shut down after being idle for this long, such as 1h")
    .option("--no-restart", "exit if the scheduler crashes instead of restarting it")
    .addOption(
      new Option(
        "--temporary",
        "run as a child of another program: use a private cluster, print no instructions, " +
          "and exit when standard input closes",
      ).conflicts("name"),
    )
    .addOption(
      new Option("--log-level <level>", "minimum level of log messages")
        .choices(["debug", "info", "warn", "error"])
        .default("info"),
    );
  return addDaskOnlyFlags(program).exitOverride();
}

/** Adds the flags that only Dask's scheduler supports. Turning those features off is accepted. */
function addDaskOnlyFlags(program: Command): Command {
  const refuse = (name: string) => () => {
    throw new UsageError(`${name} is an option of dask scheduler and is not supported`);
  };
  for (const name of ["--preload", "--dashboard-prefix"]) {
    program.addOption(new Option(`${name} <value>`).hideHelp().argParser(refuse(name)));
  }
  program.on("option:jupyter", refuse("--jupyter"));
  for (const name of ["--jupyter", "--no-jupyter", "--show", "--no-show"]) {
    program.addOption(new Option(name).hideHelp());
  }
  const xheaders = (value: string) => {
    if (!/^(false|f|no|n|off|0)$/i.test(value)) refuse("--use-xheaders")();
  };
  program.addOption(new Option("--use-xheaders <boolean>").hideHelp().argParser(xheaders));
  return program
    .argument("[preload_argv...]")
    .configureHelp({ visibleArguments: () => [] })
    .usage("[options]")
    .action((preloadArgv: string[]) => {
      if (preloadArgv.length === 0) return;
      throw new UsageError(`unexpected ${JSON.stringify(preloadArgv[0])}: all settings are flags`);
    });
}

/** The batch job that the flags name. @throws UsageError */
export function jobFromFlags({ job, jobRestarts = "0" }: Flags): JobLife | undefined {
  if (!/^\d{1,9}$/.test(jobRestarts)) {
    throw new UsageError(`--job-restarts: ${JSON.stringify(jobRestarts)} is not a number`);
  }
  return job === undefined ? undefined : { id: job, restarts: Number(jobRestarts) };
}

/**
 * Converts the flags to server options.
 *
 * @param warn - receives warnings about the certificates
 * @param configuredFiles - certificates from the configuration, used if the flags name none
 * @throws UsageError naming the flag
 */
export function toServerOptions(
  flags: Flags,
  warn: (text: string) => void,
  configuredFiles: SecurityFiles = {},
): SchedulerServerOptions {
  const security = readSecurity(flags, warn) ?? readSecurity(configuredFiles, warn);
  const { idleTimeout, dashboardAddress, insecure = false } = flags;
  if (flags.dashboard) valueOfFlag("--dashboard-address", () => parseHttpAddress(dashboardAddress));
  const listen = listenAddresses({
    hosts: [...flags.host, ...splitList(flags.interface).map(interfaceAddress)],
    protocols: splitList(flags.protocol ?? (insecure ? "tcp" : "tls")),
    ports: splitList(flags.port),
  });
  rejectPlaintext(listen, insecure);
  return {
    listen,
    // Never replace a port that the user chose explicitly.
    movesIfTaken: flags.port === undefined && !flags.host.some((host) => /[^:]:\d+\/?$/.test(host)),
    security,
    httpAddress: flags.dashboard ? dashboardAddress : null,
    idleTimeoutMs:
      idleTimeout === undefined
        ? undefined
        : valueOfFlag("--idle-timeout", () => parseDurationMs(idleTimeout)),
    logLevel: flags.logLevel,
    python: flags.python === "none" ? null : flags.python,
  };
}

/** Rejects unencrypted addresses without `--insecure`, since anyone could run code through them. */
function rejectPlaintext(listen: readonly string[], insecure: boolean): void {
  const plaintextAddress = listen.find((address) => plaintextWarning(address) !== undefined);
  if (plaintextAddress === undefined || insecure) return;
  throw new UsageError(
    `${plaintextAddress} is not encrypted: anyone who can reach it could run code as you. Leave --protocol out ` +
      "for tls, or add --insecure if that is what you want",
  );
}

const splitList = (list: string | undefined): string[] =>
  list === undefined ? [] : list.split(",").map((item) => item.trim());

interface ListenFlags {
  /** Names, addresses or URIs. If empty, the scheduler listens on loopback only. */
  readonly hosts: readonly string[];
  /** At least one protocol, used for hosts without a scheme. */
  readonly protocols: readonly string[];
  /** One port per protocol. If empty, the first protocol uses 8786 and the others any free port. */
  readonly ports: readonly string[];
}

/** Thrown when the flags do not describe a valid address to listen on. */
class ListenFlagsError extends AcmeError {
  readonly code = "LISTEN_FLAGS";
}

const defaultPort = "8786";
const loopback = "127.0.0.1";

/** @throws ListenFlagsError naming the flag */
export function listenAddresses({ hosts, protocols, ports }: ListenFlags): string[] {
  const listenPorts =
    ports.length > 0 ? ports : protocols.map((_, i) => (i === 0 ? defaultPort : "0"));
  if (listenPorts.length !== protocols.length) {
    throw new ListenFlagsError("--protocol and --port must be lists of equal length");
  }
  const listenHosts = hosts.length > 0 ? hosts : [loopback];
  return listenHosts.flatMap((host) =>
    protocols.map((protocol, i) =>
      buildListenAddress(host, protocol, parsePort(listenPorts[i] as string), ports),
    ),
  );
}

function parsePort(text: string): number {
  if (/^\d{1,5}$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw new ListenFlagsError(
    `--port: ${JSON.stringify(text)} is not a port; give 0 to 65535, where 0 takes a free one`,
  );
}

/** Builds a listen address. A host may include a scheme and a port, which must agree with --port. */
function buildListenAddress(
  text: string,
  protocol: string,
  port: number,
  requestedPorts: readonly string[],
): string {
  const uri = /^(?:([a-z]+):\/\/)?(.*)$/.exec(text) as RegExpExecArray;
  const scheme = uri[1] ?? protocol;
  const rest = uri[2] as string;
  if (rest.split(":").length > 2 && !rest.startsWith("[")) return `${scheme}://[${rest}]:${port}`;
  const hostAndPort = /^(\[[^\]]+\]|[^:[\]]*)(?::(\d{1,5}))?\/?$/.exec(rest);
  if (hostAndPort === null) {
    throw new ListenFlagsError(`--host: ${JSON.stringify(text)} is not a host, address or URI`);
  }
  if (
    hostAndPort[2] !== undefined &&
    requestedPorts.length > 0 &&
    Number(hostAndPort[2]) !== port
  ) {
    throw new ListenFlagsError(`--host ${text} and --port ${port} name different ports`);
  }
  // As in dask `tcp://` alone means all interfaces.
  return `${scheme}://${hostAndPort[1]}:${hostAndPort[2] ?? port}`;
}

/** Returns the lines that say how to open the dashboard. `cluster` names the directory that has the token. */
export function dashboardLines(hostAndPort: HttpAddress, cluster: string): string[] {
  const link = dashboardLink(hostAndPort);
  const tokenHint = `${commandText("acme")} status ${cluster} prints the link with the token`;
  return [
    `Status page at: ${link} (${tokenHint})`,
    `To see it from another machine: ${sshTunnelCommand(link)}`,
  ];
}
