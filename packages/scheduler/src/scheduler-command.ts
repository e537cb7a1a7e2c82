// The scheduler of the command `acme-scheduler`, with the flags of `dask scheduler`. Beside cli.ts, which
// watches it, the only file of this package that may use signals, the environment and process exit.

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
import { command, type Flags, httpLines, jobOf, optionsOf } from "./cli-flags.js";
import { clusterOf, type SchedulersCluster } from "./cluster-of.js";
import { configuredCertificates } from "./configured-settings.js";
import {
  type Belongings,
  type EndingSignal,
  endingSignals,
  exitCodeOf,
  heard,
  type Life,
  lifeVariable,
} from "./life.js";
import { parseHttpAddress } from "./shell/http-door.js";
import { hostScheduler } from "./shell/scheduler-host.js";
import type { SchedulerServer } from "./shell/scheduler-server.js";

/** For the scheduler whose place this one takes to answer. */
const relieveMs = 10_000;

/** Undefined: no process of ours watches this one. */
const watched = process.env[lifeVariable];
const life: Life = watched === undefined ? { pid: process.pid } : JSON.parse(watched);
if (watched !== undefined) stayWithWatcher();

function stayWithWatcher(): void {
  // Processes that this one starts are others.
  delete process.env[lifeVariable];
  process.on("disconnect", followWatcher);
  if (!process.connected) followWatcher();
  process.channel?.unref();
  // It ends the watcher, or nobody.
  process.on("SIGHUP", () => {});
}

function followWatcher(): void {
  process.kill(process.pid, "SIGKILL");
}

async function main(): Promise<void> {
  leaveLostFolder("acme-scheduler");
  const flags = command().parse().opts<Flags>();
  if (flags.towards !== undefined) flags.host.push(await hostTowards(flags.towards));
  const options = {
    ...optionsOf(flags, warn, configured(flags)),
    validate: process.env.ACME_VALIDATE === "1" || undefined,
    restarts: flags.restart,
    ...life.former?.place,
  };
  await refuseUnlessEncrypted(options.listen ?? []);
  writePidFile(flags.pidFile, life.pid);
  const cluster = await clusterOf({
    name: flags.name,
    takesOver: flags.takeOver,
    isTemporary: flags.temporary,
    security: options.security,
    job: jobOf(flags),
    pid: life.pid,
    former: life.former?.cluster,
  });
  let locksAreHeld = false;
  process.on("exit", () => cluster.release(locksAreHeld));
  const { security, token: httpToken } = cluster.directory;
  const succeeds = life.former !== undefined || cluster.claim.isInherited;
  const core = { succeeds };
  const scheduler = await hostScheduler({ ...options, core, security, httpToken });
  // Before anybody can find it: who has read its file may end it at once.
  endOnSignals(scheduler);
  if (flags.temporary) endWithInput(scheduler);
  await tellWatcher(scheduler, cluster);
  try {
    tellOfMove(options.listen ?? [], scheduler.addresses);
    announce(scheduler, cluster, flags);
    const { predecessor } = cluster.claim;
    if (predecessor !== null) await relieve(predecessor, security);
    // It may have another directory now, if somebody else was faster.
    await tellWatcher(scheduler, cluster);
  } catch (error) {
    await scheduler.close("it could not be announced");
    throw error;
  }
  const { reason, error, ...left } = await scheduler.ended;
  locksAreHeld = left.locksAreHeld === true;
  if (flags.temporary) process.stdin.destroy();
  process.stderr.write(`Scheduler ended: ${reason}\n`);
  process.exitCode = error === undefined ? 0 : 1;
}

function tellOfMove(asked: readonly string[], addresses: readonly string[]): void {
  const portOf = (address: string | undefined) => /\d+$/.exec(address ?? "")?.[0];
  for (const [at, address] of asked.entries()) {
    const [wanted, given] = [portOf(address), portOf(addresses[at])];
    if (wanted === "0" || wanted === given) continue;
    warn(`port ${wanted} is taken, so this scheduler has port ${given}; --port asks for another`);
  }
}

function endOnSignals(scheduler: SchedulerServer): void {
  const heed = heeding(scheduler);
  for (const signal of endingSignals) process.on(signal, heed);
  if (watched === undefined) return;
  // A terminal and systemd send a signal to both processes, which is one request all the same.
  const heedWatcher = heeding(scheduler);
  process.on("message", (said) => {
    if (said !== heard) heedWatcher(said as EndingSignal);
  });
}

/** The system closes the pipe however the program at its other end dies, also by SIGKILL. */
function endWithInput(scheduler: SchedulerServer): void {
  const close = () => void scheduler.close("the program that started it has ended");
  process.stdin.on("end", close).on("error", close).resume();
}

function heeding(scheduler: SchedulerServer): (signal: EndingSignal) => void {
  const asked = new Set<EndingSignal>();
  return (signal) => {
    // Whoever asks a second time does not want to wait.
    if (asked.has(signal)) process.exit(exitCodeOf[signal]);
    asked.add(signal);
    // Whoever supervises it may start it again.
    void scheduler.close(`the scheduler received ${signal}`, { mayReturn: true });
  };
}

/** Resolves when signals to the process that users know reach this one. */
async function tellWatcher(
  { place }: SchedulerServer,
  { directory: { folder }, claim: { passes } }: SchedulersCluster,
): Promise<void> {
  if (watched === undefined) return;
  await new Promise<void>((resolve) => {
    process.on("message", (said) => {
      if (said === heard) resolve();
    });
    // It may have been killed since this process last looked.
    const sent = (error: Error | null) => error && followWatcher();
    process.send?.({ place, cluster: { folder, passes } } satisfies Belongings, sent);
  });
}

function announce(scheduler: SchedulerServer, cluster: SchedulersCluster, flags: Flags): void {
  const { schedulerFile } = flags;
  const { id, address, addresses, httpPort, httpHost } = scheduler;
  const { id: jobId = process.env.SLURM_JOB_ID, restarts } = jobOf(flags) ?? {};
  const where = { id, address, addresses, httpPort, httpHost, pid: life.pid };
  const source = { ...where, jobId, restarts };
  cluster.announce(source);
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
    ...(httpPort === null ? [] : httpLines({ host, port: httpPort }, name)),
    ...(flags.insecure ? insecureLines(addresses) : []),
  ];
  process.stderr.write(`${lines.join("\n")}\n`);
}

/** Its peers find this one by the cluster's contact file. */
async function relieve({ address }: Contact, security: Security): Promise<void> {
  const pool = new RpcPool({ security });
  const request = { op: "terminate", successor: true };
  try {
    await pool.call(address, request, { timeoutMs: relieveMs });
  } catch (error) {
    if (!isAcmeError(error)) throw error;
    // It is gone already, or cannot be reached from here, and may have peers.
    warn(`the scheduler at ${address}, which this one replaces, did not answer: ${error.message}`);
  } finally {
    await pool.close();
  }
}

const warn = (text: string) => process.stderr.write(`acme-scheduler: WARNING: ${text}\n`);

/** A cluster that is named has certificates of its own. */
function configured({ name, insecure }: Flags): SecurityFiles {
  if (name !== undefined || insecure) return {};
  try {
    return configuredCertificates(process.env, homeFolder());
  } catch (cause) {
    throw new UsageError(`Configuration: ${(cause as Error).message}`, { cause });
  }
}

/** Where machines on the way to another one find this one. */
async function hostTowards(host: string): Promise<string> {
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
