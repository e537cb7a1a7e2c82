// What all ranks but the first become: a worker, until rank 0 ends it or is gone. It has a process of its
// own, so that a model which kills it leaves somebody who can end this rank in good order. Must not know
// the program, of which this process has run the beginning.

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
import { findRankZero, type Meeting } from "./meeting.js";
import type { RankOptions } from "./rank-options.js";

/** With which a worker ends whose scheduler is gone. */
const schedulerLost = 75;

/** @returns the exit code: what became of the run, rank 0 tells */
export async function compute(
  meeting: Meeting,
  rank: number,
  options: RankOptions,
): Promise<number> {
  // Models may start programs of MPI, which would take themselves for a part of what the launcher started.
  const kept = withoutLauncher(process.env);
  for (const name of Object.keys(process.env)) if (!(name in kept)) delete process.env[name];
  const lastCall = new LastCall(claimWorkFolder(defaultWorkFolder(), "worker"));
  // Loads its code while the others come.
  const worker = spawnWorker(createRequire(import.meta.url).resolve("@acme/worker/worker-process"));
  process.on("exit", () => {
    // What models have started too.
    signalGroup(worker.pid, "SIGKILL");
    lastCall.remove();
  });
  const ended = new Promise<number>((resolve) => {
    worker.once("exit", (code, signal) => resolve(exitCode(code, signal)));
  });
  const asked = new Promise<number>((resolve) => {
    for (const signal of ["SIGINT", "SIGTERM"] as const) {
      process.once(signal, () => resolve(128 + constants.signals[signal]));
    }
  });
  // Jobs may be sent it before their end; node would open its debugger.
  process.on("SIGUSR1", () => {});
  const found = await Promise.race([findRankZero(meeting), asked, ended]);
  if (typeof found === "number") return found;
  const here =
    options.interface === undefined
      ? await addressTowards(parseAddress(found.address).host)
      : await interfaceAddress(options.interface);
  tell(worker, {
    type: "start",
    options: {
      security: found.security,
      listen: formatAddress("tls", here, 0),
      name: String(rank),
      nthreads: 1,
      memoryLimitBytes: null,
      localDirectory: defaultWorkFolder(),
      resources: {},
      nanny: null,
      deathTimeoutMs: backendLimits.lostMs,
      // Rank 0 is to see that this rank was killed, not that it leaves.
      orphanGraceMs: 0,
      logLevel: "silent",
    },
  });
  tell(worker, { type: "scheduler", address: found.address });
  const code = await Promise.race([ended, asked]);
  if (worker.exitCode === null && worker.signalCode === null) {
    worker.kill("SIGTERM");
    await Promise.race([ended, sleep(backendLimits.deathWordMs)]);
  } else if (code !== 0) {
    const call = lastCall.read();
    const doing = call === undefined ? "before its first call" : `and had begun ${call}`;
    const why = worker.signalCode ?? `exit code ${worker.exitCode}`;
    standardError.write(`acme: rank ${rank} died (${why}) ${doing}\n`);
    // Launchers end everybody as soon as one rank fails, and rank 0 does so in better order.
    await Promise.race([asked, sleep(2 * backendLimits.deathWordMs)]);
  }
  return code;
}

const tell = (worker: ChildProcess, message: ToWorkerProcess): void =>
  void worker.send(message, () => {});

function exitCode(code: number | null, signal: NodeJS.Signals | null): number {
  if (signal !== null) return 128 + constants.signals[signal];
  return code === schedulerLost ? 0 : (code ?? 1);
}

/** Never returns: a member ends its process itself, when its team does. */
export async function computeTogether(
  meeting: Meeting,
  launcher: Launcher,
  { processPerModel: ranks = 1, host }: RankOptions,
): Promise<never> {
  const { rank } = launcher;
  const lastCall = new LastCall(claimWorkFolder(defaultWorkFolder(), "worker"));
  process.on("exit", () => lastCall.remove());
  const { address, security } = await findRankZero(meeting);
  const onFailed = (message: string) => {
    const call = lastCall.read();
    const doing = call === undefined ? "" : `, which had begun ${call},`;
    standardError.write(`acme: the team of rank ${rank}${doing} is over: ${message}\n`);
    lastCall.remove();
    // Launchers end everybody when a rank is gone that had MPI.
    setTimeout(die, backendLimits.deathWordMs);
  };
  const team = Math.floor((rank - 1) / ranks);
  const isFirst = (rank - 1) % ranks === 0;
  const place = {
    launcher,
    team,
    ranks,
    isFirst,
    scheduler: address,
    security,
    host: host ?? null,
  };
  await joinWorld({ ...place, onFailed });
  return new Promise<never>(() => {});
}
