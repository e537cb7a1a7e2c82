// Assigns roles to the processes of a launcher. Rank 0 hosts the scheduler and continues with the user's
// program. All other ranks become workers and never return to it.
import { resolve } from "node:path";
import { Client } from "@acme/futures";
import type { Launcher } from "@acme/mpi";
import { isAcmeError } from "@acme/protocol";
import { standardError } from "@acme/runtime";
import type { BackendParts } from "../backend.js";
import { RanksInUseError, WorldSizeError } from "../errors.js";
import { backendLimits } from "../limits.js";
import { type Rendezvous, rendezvousPath } from "./meeting.js";
import { coreBindingWarning, type RankOptions, setThreads } from "./rank-options.js";
import { runIdentity } from "./run-identity.js";

let isOpened = false;

/**
 * Starts this rank in its role. Resolves only in rank 0.
 *
 * @throws WorldSizeError in every rank; RanksApartError, RanksInUseError
 */
export async function openRanks(
  launcher: Launcher,
  options: RankOptions,
): Promise<Omit<BackendParts, "seed" | "parallelism" | "verbose">> {
  const { rank, size } = launcher;
  const { processPerModel: ranks = 1, threadsPerRank } = options;
  const modelCount = (size - 1) / ranks;
  if (modelCount < 1 || !Number.isInteger(modelCount)) throw new WorldSizeError(size, ranks);
  if (isOpened) {
    // Ranks other than 0 get here only if `openBackend()` is called concurrently. Throwing could end a rank
    // that still works for the first backend, so wait forever instead.
    if (rank > 0) await new Promise<never>(() => {});
    throw new RanksInUseError();
  }
  isOpened = true;
  // Read the environment before this code or an MPI library changes it.
  const run = runIdentity(launcher, process.env);
  const { sharedFolder = ".", timeoutMs = backendLimits.rendezvousMs } = options;
  const rendezvous: Rendezvous = {
    path: rendezvousPath(resolve(sharedFolder), run),
    run,
    timeoutMs,
  };
  setThreads(threadsPerRank);
  exitWithLauncher();
  if (rank > 0) {
    const bindingWarning =
      threadsPerRank && rank === 1 && coreBindingWarning(launcher, threadsPerRank);
    if (bindingWarning) print(bindingWarning);
    process.exit(await runRank(rendezvous, launcher, options));
  }
  const { startRankZero } = await import("./rank-zero.js");
  const cluster = await startRankZero(rendezvous, launcher, options);
  const client = await Client.connect(cluster, { closesCluster: true });
  try {
    await cluster.waitForAllRanks(client, modelCount);
  } catch (error) {
    await client.close();
    throw error;
  }
  return { client: client.unref(), close: () => client.close(), ranks, size: modelCount };
}

/** Exits when the launcher dies. A killed launcher would otherwise leave its ranks running. */
function exitWithLauncher(): void {
  const parentPid = process.ppid;
  const checkParent = () => {
    if (process.ppid !== parentPid) process.exit(1);
  };
  setInterval(checkParent, backendLimits.parentMs).unref();
}

/** Runs calls on this rank, alone or together with other ranks, and returns the rank's exit code. */
async function runRank(
  rendezvous: Rendezvous,
  launcher: Launcher,
  options: RankOptions,
): Promise<number> {
  const { rank } = launcher;
  try {
    const { runRankWorker, runInTeam } = await import("./compute.js");
    if ((options.processPerModel ?? 1) > 1) return await runInTeam(rendezvous, launcher, options);
    return await runRankWorker(rendezvous, rank, options);
  } catch (error) {
    if (!isAcmeError(error)) throw error;
    print(`rank ${rank}: ${error.message}`);
    return 1;
  }
}

const print = (text: string): void => standardError.write(`acme: ${text}\n`);
