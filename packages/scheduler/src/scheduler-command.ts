// The scheduler process of the `acme-scheduler` command. This file and its supervisor, cli.ts, are the only
// files in this package that may use signals, the environment and process exit.
//
// `main` reads the flags, claims the cluster's name, starts the scheduler, writes the contact file through which
// workers and clients find it, and waits for it to end. The supervisor restarts this process after a crash.

import { addressTowards, RpcPool, type Security, type SecurityFiles } from "@acme/comm";
import { homeFolder } from "@acme/config";
import {
  type Contact,
  refuseUnlessEncrypted,
  removeContactFile,
  writeContactFile,
} from "@acme/credentials";
import { writePidFile } from "@acme/credentials/process-space";
import { isAcmeError, UsageError } from "@acme/protocol";
import { commandText, leaveLostFolder } from "@acme/runtime";
import { CommanderError } from "commander";
import {
  createCommand,
  dashboardLines,
  type Flags,
  jobFromFlags,
  toServerOptions,
} from "./cli-flags.js";
import { type ClaimedCluster, claimCluster } from "./cluster-of.js";
import { configuredCertificates } from "./configured-settings.js";
import {
  acknowledgement,
  exitCodeBySignal,
  type RestartState,
  type SupervisedStart,
  supervisedVariable,
  type TerminationSignal,
  terminationSignals,
} from "./life.js";
import { parseHttpAddress } from "./shell/http/http-door.js";
import { hostScheduler } from "./shell/scheduler-host.js";
import type { SchedulerServer } from "./shell/scheduler-server.js";

/** How long to wait for a replaced scheduler to answer `terminate`. */
const terminateTimeoutMs = 10_000;

/** Undefined if this process has no supervisor. */
const supervisedJson = process.env[supervisedVariable];
const startInfo: SupervisedStart =
  supervisedJson === undefined ? { pid: process.pid } : JSON.parse(supervisedJson);
if (supervisedJson !== undefined) exitWithSupervisor();

/** Makes this process die as soon as its channel to the supervisor closes. */
function exitWithSupervisor(): void {
  // Child processes must not inherit the variable.
  delete process.env[supervisedVariable];
  process.on("disconnect", killSelf);
  if (!process.connected) killSelf();
  process.channel?.unref();
  // Leave SIGHUP to the supervisor. If that exits, this process follows.
  process.on("SIGHUP", () => {});
}

function killSelf(): void {
  process.kill(process.pid, "SIGKILL");
}

async function main(): Promise<void> {
  leaveLostFolder("acme-scheduler");
  const flags = createCommand().parse().opts<Flags>();
  if (flags.towards !== undefined) flags.host.push(await localAddressFor(flags.towards));
  const options = {
    ...toServerOptions(flags, warn, configuredSecurity(flags)),
    validate: process.env.ACME_VALIDATE === "1" || undefined,
    restarts: flags.restart,
    ...startInfo.former?.place,
  };
  await refuseUnlessEncrypted(options.listen ?? []);
  writePidFile(flags.pidFile, startInfo.pid);
  const cluster = await claimCluster({
    name: flags.name,
    takesOver: flags.takeOver,
    isTemporary: flags.temporary,
    security: options.security,
    job: jobFromFlags(flags),
    pid: startInfo.pid,
    former: startInfo.former?.cluster,
  });
  let locksAreHeld = false;
  process.on("exit", () => cluster.release(locksAreHeld));
  const { security, token: httpToken } = cluster.directory;
  // True if this scheduler follows an earlier one of the same cluster, whose peers may reconnect.
  const succeeds = startInfo.former !== undefined || cluster.claim.isInherited;
  const core = { succeeds };
  const scheduler = await hostScheduler({ ...options, core, security, httpToken });
  // Install the handlers first, because a signal may arrive as soon as the contact file is written.
  closeOnSignals(scheduler);
  if (flags.temporary) closeOnStdinEnd(scheduler);
  await notifySupervisor(scheduler, cluster);
  try {
    warnOfChangedAddress(options.listen ?? [], scheduler.addresses);
    publishContact(scheduler, cluster, flags);
    const { predecessor } = cluster.claim;
    if (predecessor !== null) await terminatePredecessor(predecessor, security);
    // Report again, because the directory changes if another scheduler took the default cluster first.
    await notifySupervisor(scheduler, cluster);
  } catch (error) {
    await scheduler.close("it could not be announced");
    throw error;
  }
  const { reason, error, ...endInfo } = await scheduler.ended;
  locksAreHeld = endInfo.locksAreHeld === true;
  if (flags.temporary) process.stdin.destroy();
  process.stderr.write(`Scheduler ended: ${reason}\n`);
  process.exitCode = error === undefined ? 0 : 1;
}

function warnOfChangedAddress(requested: readonly string[], addresses: readonly string[]): void {
  const extractPort = (address: string | undefined) => /\d+$/.exec(address ?? "")?.[0];
  for (const [at, address] of requested.entries()) {
    const [requestedPort, actualPort] = [extractPort(address), extractPort(addresses[at])];
    if (requestedPort === "0" || requestedPort === actualPort) continue;
    warn(
      `port ${requestedPort} is taken, so this scheduler has port ${actualPort}; use --port to choose`,
    );
  }
}

function closeOnSignals(scheduler: SchedulerServer): void {
  const onSignal = signalHandlerFor(scheduler);
  for (const signal of terminationSignals) process.on(signal, onSignal);
  if (supervisedJson === undefined) return;
  // Count forwarded signals separately, because terminals and systemd signal both processes at once.
  const onForwardedSignal = signalHandlerFor(scheduler);
  process.on("message", (message) => {
    if (message !== acknowledgement) onForwardedSignal(message as TerminationSignal);
  });
}

/** Closes the scheduler when stdin closes, which happens even if the parent is killed with SIGKILL. */
function closeOnStdinEnd(scheduler: SchedulerServer): void {
  const close = () => void scheduler.close("the program that started it has ended");
  process.stdin.on("end", close).on("error", close).resume();
}

function signalHandlerFor(scheduler: SchedulerServer): (signal: TerminationSignal) => void {
  const seenSignals = new Set<TerminationSignal>();
  return (signal) => {
    // A repeated signal forces an immediate exit.
    if (seenSignals.has(signal)) process.exit(exitCodeBySignal[signal]);
    seenSignals.add(signal);
    // An external supervisor may restart the scheduler.
    void scheduler.close(`the scheduler received ${signal}`, { mayReturn: true });
  };
}

/** Sends the addresses and cluster to the supervisor, and resolves once it forwards signals. */
async function notifySupervisor(
  { place }: SchedulerServer,
  { directory: { folder }, claim: { passes } }: ClaimedCluster,
): Promise<void> {
  if (supervisedJson === undefined) return;
  await new Promise<void>((resolve) => {
    process.on("message", (message) => {
      if (message === acknowledgement) resolve();
    });
    // The send fails if the supervisor has just been killed.
    const onSent = (error: Error | null) => error && killSelf();
    process.send?.({ place, cluster: { folder, passes } } satisfies RestartState, onSent);
  });
}

/** Writes the contact files and, unless the cluster is temporary, prints how to connect. */
function publishContact(scheduler: SchedulerServer, cluster: ClaimedCluster, flags: Flags): void {
  const { schedulerFile } = flags;
  const { id, address, addresses, httpPort, httpHost } = scheduler;
  const { id: jobId = process.env.SLURM_JOB_ID, restarts } = jobFromFlags(flags) ?? {};
  const contactInfo = { id, address, addresses, httpPort, httpHost, pid: startInfo.pid };
  const source = { ...contactInfo, jobId, restarts };
  cluster.writeContact(source);
  const { name, folder } = cluster.directory;
  if (schedulerFile !== undefined) {
    writeContactFile(schedulerFile, { ...source, folder });
    process.on("exit", () => removeContactFile(schedulerFile, source));
  }
  if (flags.temporary) return;
  const { host } = parseHttpAddress(flags.dashboardAddress);
  const lines = [
    `Scheduler at: ${addresses.join(", ")}`,
    `Cluster: ${name} (credentials in ${folder})`,
    `Workers: ${commandText("acme-worker")} --cluster ${name}`,
    `Clients: Client.connect({ name: "${name}" }); for Python: ${commandText("acme")} env ${name}`,
    ...(httpPort === null ? [] : dashboardLines({ host, port: httpPort }, name)),
    ...(flags.insecure ? insecureLines(addresses) : []),
  ];
  process.stderr.write(`${lines.join("\n")}\n`);
}

/** Tells the replaced scheduler to exit. Its peers find this one through the contact file. */
async function terminatePredecessor({ address }: Contact, security: Security): Promise<void> {
  const pool = new RpcPool({ security });
  const request = { op: "terminate", successor: true };
  try {
    await pool.call(address, request, { timeoutMs: terminateTimeoutMs });
  } catch (error) {
    if (!isAcmeError(error)) throw error;
    // The old scheduler has either exited, or is unreachable and may still have peers.
    warn(`the scheduler at ${address}, which this one replaces, did not answer: ${error.message}`);
  } finally {
    await pool.close();
  }
}

const warn = (text: string) => process.stderr.write(`acme-scheduler: WARNING: ${text}\n`);

/** Returns the configured certificates, except for a named cluster, which has its own. */
function configuredSecurity({ name, insecure }: Flags): SecurityFiles {
  if (name !== undefined || insecure) return {};
  try {
    return configuredCertificates(process.env, homeFolder());
  } catch (cause) {
    throw new UsageError(`Configuration: ${(cause as Error).message}`, { cause });
  }
}

/** Returns the local address that routes to a host. */
async function localAddressFor(host: string): Promise<string> {
  try {
    return await addressTowards(host);
  } catch (cause) {
    throw new UsageError(`--towards ${host}: ${(cause as Error).message}`, { cause });
  }
}

function insecureLines(addresses: readonly string[]): string[] {
  return [
    "WARNING: --insecure: connections are not encrypted and not authenticated.",
    `WARNING: Anyone who can reach ${addresses.join(", ")} can run code as you and read your data.`,
  ];
}

try {
  await main();
} catch (error) {
  if (error instanceof CommanderError) process.exitCode = error.exitCode;
  else if (isAcmeError(error)) {
    process.stderr.write(`acme-scheduler: ${error.message}\n`);
    process.exitCode = 1;
  } else throw error;
}
