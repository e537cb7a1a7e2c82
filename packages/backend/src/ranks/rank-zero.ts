// Rank 0 runs the scheduler and publishes its address. If another rank dies, it ends the whole run, as MPI
// does, and reports which rank died in which call.

import { readdirSync } from "node:fs";
import { hostname } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { interfaceAddress, parseAddress } from "@acme/comm";
import { createPassingCluster, readContactFile, writeContactFile } from "@acme/credentials";
import type { Client, ClusterHandle } from "@acme/futures";
import type { Launcher } from "@acme/mpi";
import { isAcmeError } from "@acme/protocol";
import { type LogRecord, processExists, standardError } from "@acme/runtime";
import { cleanUpSync } from "@acme/runtime/files";
import { hostScheduler } from "@acme/scheduler/host";
import { RanksApartError } from "../errors.js";
import { backendLimits } from "../limits.js";
import {
  assertContactFileFree,
  externalAddresses,
  isRendezvousFile,
  type Rendezvous,
} from "./meeting.js";
import type { RankOptions } from "./rank-options.js";

/** The ranks as a cluster. */
export interface RanksCluster extends ClusterHandle {
  /** Waits until the given number of workers have connected. @throws RanksApartError */
  waitForAllRanks(client: Client, workers: number): Promise<void>;
}

/** @throws SchedulerStartError, ContactFileError, RanksApartError */
export async function startRankZero(
  rendezvous: Rendezvous,
  launcher: Launcher,
  options: RankOptions,
): Promise<RanksCluster> {
  const { path, run } = rendezvous;
  removeStaleContacts(dirname(path));
  await assertContactFileFree(rendezvous);
  const directory = createPassingCluster("scheduler");
  const { security, folder } = directory;
  const cleanUp = () => {
    cleanUpSync(path);
    directory.remove();
  };
  // Clean up even if the program never closes the backend. The other ranks exit when they lose the
  // scheduler.
  process.once("exit", cleanUp);
  const monitor = new RankLossMonitor(options);
  const listenHost =
    options.host ?? (options.interface && (await interfaceAddress(options.interface)));
  const listen = [`tls://${listenHost ?? "0.0.0.0"}:0`];
  const scheduler = await hostScheduler(
    { listen, security, logLevel: "warn" },
    monitor.onLogRecord,
  );
  const { id, httpPort } = scheduler;
  const port = Number(parseAddress(scheduler.address).port);
  const localAddress = listenHost === undefined ? `tls://127.0.0.1:${port}` : scheduler.address;
  const addresses =
    listenHost === undefined ? [localAddress, ...externalAddresses(port)] : [localAddress];
  const contactInfo = { id, address: localAddress, addresses, httpPort, folder };
  writeContactFile(path, { ...contactInfo, jobId: run });
  const passiveMpi = await initPassiveMpi(launcher, options);
  const close = async () => {
    monitor.stop();
    const closing = scheduler.close("the program has ended");
    await Promise.race([closing, sleep(backendLimits.closeMs, undefined, { ref: false })]);
    await passiveMpi?.finalize();
    process.off("exit", cleanUp);
    cleanUp();
  };
  const waitForAllRanks = (client: Client, workers: number) =>
    awaitAllRanks(client, workers, rendezvous);
  return {
    schedulerAddress: localAddress,
    security,
    unref: () => scheduler.unref(),
    waitForAllRanks,
    close,
  };
}

/**
 * Initializes MPI in rank 0 if calls run on several ranks. Rank 0 runs no calls, but MPI requires every
 * rank to take part in initialization.
 */
async function initPassiveMpi(launcher: Launcher, { processPerModel = 1 }: RankOptions) {
  if (processPerModel === 1) return undefined;
  const { NonMember } = await import("@acme/mpi/world");
  return new NonMember(launcher, (message) => {
    standardError.write(`acme: rank 0: ${message}\n`);
    process.exit(1);
  });
}

async function awaitAllRanks(
  client: Client,
  workers: number,
  { path, timeoutMs }: Rendezvous,
): Promise<void> {
  try {
    await client.waitForWorkers(workers, { timeoutMs });
  } catch (error) {
    if (!isAcmeError(error, "TIMEOUT")) throw error;
    const { nWorkers } = await client.schedulerInfo(0);
    const connectedText = `${nWorkers} of ${workers} ranks connected within ${timeoutMs / 1000} s`;
    throw new RanksApartError(`${connectedText}: do the machines of all ranks see ${path}?`);
  }
}

/** Removes the contact files left by killed runs on this machine. */
function removeStaleContacts(folder: string): void {
  for (const file of readdirSync(folder)) {
    if (!isRendezvousFile(file)) continue;
    const path = join(folder, file);
    try {
      const { host, pid } = readContactFile(path);
      if (host === hostname() && pid !== null && !processExists(pid)) cleanUpSync(path);
    } catch {
      // Leave unreadable files alone.
    }
  }
}

/** Watches the scheduler's log for lost ranks, and ends the run when one is lost. */
class RankLossMonitor {
  #isStopped = false;

  constructor({ handleSignals = true }: RankOptions) {
    if (handleSignals) process.on("SIGTERM", this.#onSigterm);
  }

  readonly onLogRecord = (record: LogRecord): void => {
    if (this.#isStopped) return;
    if (record.event === "worker-removed") this.#abortRun(record);
    else if (record.level === "error") standardError.write(`acme: ${record.message}\n`);
  };

  stop(): void {
    this.#isStopped = true;
    process.off("SIGTERM", this.#onSigterm);
  }

  /**
   * Delays exit on SIGTERM. When a rank dies, launchers often signal the others before the scheduler has
   * noticed the lost connection.
   */
  readonly #onSigterm = async (): Promise<void> => {
    if (process.listenerCount("SIGTERM") > 1) return;
    await sleep(backendLimits.deathWordMs);
    process.exit(143);
  };

  #abortRun({ workerName, tasks }: LogRecord): never {
    const [call] = Array.isArray(tasks) ? tasks : [];
    const runningText =
      call === undefined ? "" : `, which was running ${describeTaskKey(String(call))}`;
    standardError.write(`acme: rank ${workerName} is gone${runningText}: this ends all ranks\n`);
    // Exit at once, so that the program cannot continue. The other ranks exit when they lose the scheduler.
    process.exit(1);
  }
}

/** Describes a task key. For example, `simulate-map<32 hex digits>-17+3` covers calls 17 to 20 of `simulate`. */
export function describeTaskKey(key: string): string {
  const [, name, first, extraCalls] =
    /^(.*)-(?:map)?[0-9a-f]{32}-(\d+)(?:\+(\d+))?/.exec(key) ?? [];
  if (name === undefined) return key;
  if (extraCalls === undefined) return `call ${first} of ${name}`;
  return `one of the calls ${first} to ${Number(first) + Number(extraCalls)} of ${name}`;
}
