// Under an MPI launcher, rank 0 runs the user's program and all other ranks compute its calls. Each of these runs
// `runRankWorker`, or `runInTeam` if a call needs several ranks, until rank 0 closes it or disappears.
// `runRankWorker` starts the worker as a child process, so that the rank can still shut down cleanly if a model
// crashes the worker.

import type { ChildProcess } from "node:child_process";
import { createRequire } from "node:module";
import { constants } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { addressTowards, formatAddress, interfaceAddress, parseAddress } from "@acme/comm";
import type { Launcher } from "@acme/mpi";
import { withoutLauncher } from "@acme/mpi/launch";
import { die, joinWorld } from "@acme/mpi/world";
import { signalGroup, standardError } from "@acme/runtime";
import { claimWorkFolder, defaultWorkFolder } from "@acme/worker/nanny";
import { spawnWorker, type ToWorkerProcess } from "@acme/worker/spawn";
import { LastCall } from "../last-call.js";
import { backendLimits } from "../limits.js";
import { findRankZero, type Rendezvous } from "./meeting.js";
import type { RankOptions } from "./rank-options.js";

/** The exit code of a worker that has lost its scheduler. */
const schedulerLostCode = 75;

/** Runs this rank's worker and returns the rank's exit code. Rank 0 reports the outcome of the whole run. */
export async function runRankWorker(
  rendezvous: Rendezvous,
  rank: number,
  options: RankOptions,
): Promise<number> {
  // Remove the launcher's variables. Otherwise an MPI program started by a model would try to join this
  // launch.
  const environment = withoutLauncher(process.env);
  for (const name of Object.keys(process.env)) if (!(name in environment)) delete process.env[name];
  const lastCall = new LastCall(claimWorkFolder(defaultWorkFolder(), "worker"));
  // Spawn the worker early, so that it loads its code while the other ranks start.
  const worker = spawnWorker(createRequire(import.meta.url).resolve("@acme/worker/worker-process"));
  process.on("exit", () => {
    // Kill the whole process group, which includes the programs that models have started.
    signalGroup(worker.pid, "SIGKILL");
    lastCall.remove();
  });
  const workerExit = new Promise<number>((resolve) => {
    worker.once("exit", (code, signal) => resolve(toRankExitCode(code, signal)));
  });
  const signalExit = new Promise<number>((resolve) => {
    for (const signal of ["SIGINT", "SIGTERM"] as const) {
      process.once(signal, () => resolve(128 + constants.signals[signal]));
    }
  });
  // Batch systems may send SIGUSR1 before a job ends. Without a handler, Node would open its debugger.
  process.on("SIGUSR1", () => {});
  const rankZero = await Promise.race([findRankZero(rendezvous), signalExit, workerExit]);
  if (typeof rankZero === "number") return rankZero;
  const localHost =
    options.interface === undefined
      ? await addressTowards(parseAddress(rankZero.address).host)
      : await interfaceAddress(options.interface);
  send(worker, {
    type: "start",
    options: {
      security: rankZero.security,
      listen: formatAddress("tls", localHost, 0),
      name: String(rank),
      nthreads: 1,
      memoryLimitBytes: null,
      localDirectory: defaultWorkFolder(),
      resources: {},
      nanny: null,
      deathTimeoutMs: backendLimits.lostMs,
      // If this rank is killed, rank 0 must see its worker die, not retire gracefully.
      orphanGraceMs: 0,
      logLevel: "silent",
    },
  });
  send(worker, { type: "scheduler", address: rankZero.address });
  const code = await Promise.race([workerExit, signalExit]);
  if (worker.exitCode === null && worker.signalCode === null) {
    worker.kill("SIGTERM");
    await Promise.race([workerExit, sleep(backendLimits.deathWordMs)]);
  } else if (code !== 0) {
    const call = lastCall.read();
    const lastCallText = call === undefined ? "before its first call" : `and had begun ${call}`;
    const reason = worker.signalCode ?? `exit code ${worker.exitCode}`;
    standardError.write(`acme: rank ${rank} died (${reason}) ${lastCallText}\n`);
    // Launchers kill all ranks as soon as one fails. Wait, so that rank 0 can end the run cleanly first.
    await Promise.race([signalExit, sleep(2 * backendLimits.deathWordMs)]);
  }
  return code;
}

const send = (worker: ChildProcess, message: ToWorkerProcess): void =>
  void worker.send(message, () => {});

function toRankExitCode(code: number | null, signal: NodeJS.Signals | null): number {
  if (signal !== null) return 128 + constants.signals[signal];
  return code === schedulerLostCode ? 0 : (code ?? 1);
}

/**
 * Runs this rank in a team, a group of ranks that run each call together. Never returns: the process exits
 * when its team ends.
 */
export async function runInTeam(
  rendezvous: Rendezvous,
  launcher: Launcher,
  { processPerModel: ranks = 1, host }: RankOptions,
): Promise<never> {
  const { rank } = launcher;
  const lastCall = new LastCall(claimWorkFolder(defaultWorkFolder(), "worker"));
  process.on("exit", () => lastCall.remove());
  const { address, security } = await findRankZero(rendezvous);
  const onFailed = (message: string) => {
    const call = lastCall.read();
    const lastCallText = call === undefined ? "" : `, which had begun ${call},`;
    standardError.write(`acme: the team of rank ${rank}${lastCallText} has ended: ${message}\n`);
    lastCall.remove();
    // When a rank that has initialized MPI dies, the launcher kills all other ranks.
    setTimeout(die, backendLimits.deathWordMs);
  };
  const team = Math.floor((rank - 1) / ranks);
  const isFirst = (rank - 1) % ranks === 0;
  const memberOptions = {
    launcher,
    team,
    ranks,
    isFirst,
    scheduler: address,
    security,
    host: host ?? null,
  };
  await joinWorld({ ...memberOptions, onFailed });
  return new Promise<never>(() => {});
}
