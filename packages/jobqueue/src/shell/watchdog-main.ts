// The entry script of the watchdog process, which keeps jobs from outliving the program that submitted them (the
// "client"). It reads the messages of watchdog.ts from stdin until the pipe closes, and then cancels all of the
// client's remaining jobs. For a detached cluster, it does so only once the scheduler is lost. The script's
// top-level code starts at `const clientState`.

import { readFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { parseAddress } from "@acme/comm";
import { cleanUpSync, existsNow } from "@acme/runtime/files";
import { slotName } from "../core/index.js";
import type { BatchDriver, JobRef } from "../drivers/driver.js";
import { drivers } from "../drivers/drivers.js";
import { Commands } from "./commands.js";
import { shellLimits } from "./limits.js";
import { localDriver, siteDriver } from "./local-driver.js";
import { QueuePoll } from "./queue-poll.js";
import type { DetachedCluster, WatchdogLine } from "./watchdog.js";

/** What the client has reported so far. */
class ClientState {
  driver: BatchDriver | undefined;
  tag = "";
  readonly refs = new Map<string, JobRef>();
  pendingSubmissions = 0;
  /** If nothing was submitted, the queue is not polled, since there may not even be a batch system. */
  hasSubmitted = false;
  /** Whether the client has reported that all its jobs have ended, so that no cleanup is needed. */
  hasEnded = false;
  folder: string | null = null;
  detached: DetachedCluster | null = null;

  handleLine(line: WatchdogLine): void {
    switch (line.type) {
      case "hello":
        this.driver = siteDriver(drivers[line.system], line);
        this.tag = line.tag;
        this.folder = line.folder;
        return;
      case "submitting":
        this.pendingSubmissions += 1;
        this.hasSubmitted = true;
        return;
      case "submitted":
        this.pendingSubmissions -= 1;
        for (const ref of line.refs) this.refs.set(slotName(ref), ref);
        return;
      case "detached":
        this.detached = line;
        return;
      case "over":
        this.hasEnded = true;
    }
  }
}

/** Cancels the known jobs, and then polls and cancels until none of our jobs remain. */
async function clearQueue(baseDriver: BatchDriver, state: ClientState): Promise<void> {
  const commands = new Commands();
  const driver = await localDriver(baseDriver, commands);
  const poll = new QueuePoll(driver, commands);
  const startedMs = performance.now();
  const elapsedMs = (): number => performance.now() - startedMs;
  await cancel([...state.refs.values()], driver, commands);
  while (elapsedMs() < shellLimits.watchdogGiveUpMs) {
    const remainingJobs = await listActiveJobs(poll, state).catch(() => null);
    if (remainingJobs !== null && remainingJobs.length > 0)
      await cancel(remainingJobs, driver, commands);
    const mayAppear = state.pendingSubmissions > 0 && elapsedMs() < shellLimits.watchdogLateJobsMs;
    if (remainingJobs !== null && remainingJobs.length === 0 && !mayAppear) return;
    await sleep(shellLimits.watchdogPollMs);
  }
}

async function listActiveJobs(poll: QueuePoll, { tag, refs }: ClientState): Promise<JobRef[]> {
  const statuses = await poll.query([...refs.values()]);
  const clusterJobs = statuses.filter(
    ({ ref, comment }) => comment === tag || refs.has(slotName(ref)),
  );
  return clusterJobs.filter(({ state }) => state !== "ended").map(({ ref }) => ref);
}

/** Cancels jobs, ignoring errors, since the next poll shows whether it worked. */
async function cancel(refs: JobRef[], driver: BatchDriver, commands: Commands): Promise<void> {
  for (const command of driver.cancel(refs)) await commands.run(command).catch(() => {});
}

const clientState = new ClientState();
// Ignore signals, so that the cleanup always completes. SIGUSR1 would open Node's debugger to all local
// users.
const ignoredSignals = ["SIGINT", "SIGHUP", "SIGTERM", "SIGUSR1", "SIGUSR2"] as const;
for (const signal of ignoredSignals) process.on(signal, () => {});
for await (const line of createInterface({ input: process.stdin })) {
  try {
    clientState.handleLine(JSON.parse(line) as WatchdogLine);
  } catch {
    // The client died in the middle of a line.
  }
}
const { driver, hasEnded, detached, folder } = clientState;
if (driver !== undefined && !hasEnded) {
  const isOrphan = detached === null || (await guardDetached(driver, detached)) === "orphaned";
  if (isOrphan) {
    if (clientState.hasSubmitted) await clearQueue(driver, clientState);
    if (folder !== null) cleanUpSync(folder);
  }
}

// Monitors a detached cluster until another process attaches, or its scheduler is lost and its jobs are
// orphaned.
async function guardDetached(
  driver: BatchDriver,
  { marker, directory, scheduler }: DetachedCluster,
): Promise<"taken" | "orphaned"> {
  const poll = new QueuePoll(driver, new Commands());
  let reachedMs = performance.now();
  while (existsNow(marker)) {
    const address = readSchedulerAddress(directory);
    const { watchdogOrphanMs, watchdogNoContactMs } = shellLimits;
    // A scheduler that shuts down cleanly removes its contact file.
    const allowedMs = address === null ? watchdogNoContactMs : watchdogOrphanMs;
    if (address !== null && (await isReachable(address))) reachedMs = performance.now();
    else if (performance.now() - reachedMs >= allowedMs) {
      if (scheduler === null || (await poll.hasEnded(scheduler))) return "orphaned";
      // The scheduler's job still exists, so it was requeued or only the network is down.
      reachedMs = performance.now();
    }
    await sleep(shellLimits.watchdogGuardMs);
  }
  return "taken";
}

function readSchedulerAddress(directory: string): string | null {
  try {
    const text = readFileSync(join(directory, "scheduler.json"), "utf8");
    return (JSON.parse(text) as { address: string }).address;
  } catch {
    return null;
  }
}

async function isReachable(address: string): Promise<boolean> {
  const { host, port } = parseAddress(address);
  const socket = connect({ host, port, timeout: shellLimits.watchdogReachMs });
  return new Promise<boolean>((resolve) => {
    socket.once("connect", () => resolve(true));
    socket.once("timeout", () => resolve(false));
    socket.on("error", () => resolve(false));
  }).finally(() => socket.destroy());
}
