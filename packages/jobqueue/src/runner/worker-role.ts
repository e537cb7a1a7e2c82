// A worker process of a `SLURMRunner`. It runs `acme-worker` and exits with it. Signals need no forwarding,
// since SLURM sends them to every process.
import { spawn } from "node:child_process";
import { createRequire } from "node:module";
import type { Contact } from "@acme/credentials";
import { processResources, type RunnerOptions, type RunnerWorld, runnerDefaults } from "./world.js";

/** @returns the exit code */
export function runWorker(
  contact: Contact,
  { rank }: RunnerWorld,
  options: RunnerOptions,
): Promise<number> {
  const entry = createRequire(import.meta.url).resolve("@acme/worker/cli");
  const args = [entry, ...workerFlags(contact, rank, options, process.env)];
  const child = spawn(process.execPath, args, { stdio: ["ignore", "inherit", "inherit"] });
  return new Promise((resolve, reject) => {
    child.on("error", reject);
    child.on("exit", (code, signal) => resolve(code ?? (signal === "SIGTERM" ? 143 : 1)));
  });
}

export function workerFlags(
  contact: Contact,
  rank: number,
  options: RunnerOptions,
  env: Readonly<Record<string, string | undefined>>,
): string[] {
  const share = processResources(env);
  const { nthreads = share.cores, localDirectory, logLevel = "warn" } = options;
  const { timeoutMs = runnerDefaults.timeoutMs } = options;
  const allocatedMemory = share.memoryMib === null ? undefined : `${share.memoryMib} MiB`;
  const memory = options.memoryLimit ?? allocatedMemory;
  return [
    ...["--cluster", contact.folder as string],
    ...["--name", String(rank)],
    ...["--nthreads", String(nthreads)],
    ...(memory === undefined ? [] : ["--memory-limit", String(memory)]),
    ...["--death-timeout", `${timeoutMs}ms`],
    ...["--log-level", logLevel === "silent" ? "error" : logLevel],
    ...(options.interface === undefined ? ["--host", "auto"] : ["--interface", options.interface]),
    ...(localDirectory === undefined ? [] : ["--local-directory", localDirectory]),
    ...(options.workerExtraArgs ?? []),
  ];
}
