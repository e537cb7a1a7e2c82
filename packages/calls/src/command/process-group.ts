// A program's descendants must not outlive its call. `ProcessGroup` stops a program together with its descendants,
// which form one process group. `GroupGuard` is a small shell process that stops the group if the supervising
// executor ends or dies.

import { type ChildProcess, spawn } from "node:child_process";
import { readdirSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { processStat, signalGroup } from "@acme/runtime";
import { perSlot, sharedThreadSlot } from "@acme/runtime/task";
import { programLimits } from "./command-errors.js";
import type { LeftoverProcesses } from "./leftover-processes.js";

/**
 * The guard's shell script. It reads from a pipe, which closes no matter how we exit, and then stops the
 * current program. For each program we send these lines: its number and grace period, its process group,
 * `stopping` if it has been sent SIGTERM, and `done`.
 *
 * If the pipe closes before the group is sent, the guard finds the program by its `ACME_GUARD` variable. It
 * searches twice, because a program that is just starting may not show the variable yet. The script is
 * constant and contains no user input.
 */
export const guardProgram = `
trap '' HUP INT TERM USR1 USR2
while read -r number seconds; do
  if read -r group; then
    state=$group
    while [ "$state" != done ] && read -r line; do state=$line; done
    [ "$state" = done ] && continue
    [ "$state" = stopping ] || kill -s TERM -- "-$group"
    while [ $((seconds -= 1)) -ge 0 ] && kill -s 0 -- "-$group"; do sleep 1; done
    kill -s KILL -- "-$group"
  else
    for pause in 0 1; do
      sleep $pause
      for file in $(grep -lsxz "ACME_GUARD=$$.$number" /proc/[0-9]*/environ); do
        leader=\${file#/proc/}
        kill -s KILL -- "-\${leader%/environ}"
      done
    done
  fi
done 2>/dev/null`;

/** The guards of a slot. Their pipes close when its executor ends, even if the thread lives on. */
const slotGuards = perSlot(() => {
  const guards = { idle: [] as GroupGuard[], shells: [] as ChildProcess[] };
  sharedThreadSlot()?.ended.addEventListener("abort", () => {
    for (const shell of guards.shells) shell.stdin?.end();
  });
  return guards;
});

/** Stops a process group if its executor ends or dies. Guards are reused, because starting one is slow. */
export class GroupGuard {
  readonly #guards = slotGuards();
  readonly #workerPids = sharedThreadSlot()?.pids;
  readonly #shell: ChildProcess;
  #programCount = 0;
  #pid = 0;

  static acquire(): GroupGuard {
    return slotGuards().idle.pop() ?? new GroupGuard();
  }

  private constructor() {
    // Pass the script in the environment. As an argument, all of it would appear in `ps`.
    this.#shell = spawn("/bin/sh", ["-c", 'eval "$script"', "acme-guard"], {
      env: { ...process.env, script: guardProgram },
      detached: true,
      cwd: "/",
      stdio: ["pipe", "ignore", "ignore"],
    });
    // If the guard fails, the program runs unguarded.
    this.#shell.on("error", () => {});
    this.#shell.stdin?.on("error", () => {});
    this.#shell.unref();
    this.#guards.shells.push(this.#shell);
  }

  /**
   * Announces a program to the guard. Call this before starting the program, so that it is never unguarded.
   *
   * @returns the value for the program's `ACME_GUARD` variable
   */
  begin(gracePeriodMs: number): string {
    this.#programCount += 1;
    this.sendToGuard(`${this.#programCount} ${Math.ceil(gracePeriodMs / 1_000)}`);
    return `${this.#shell.pid}.${this.#programCount}`;
  }

  /** Reports the process of the announced program. */
  started(pid: number): void {
    this.#pid = pid;
    this.#workerPids?.add(pid);
    this.sendToGuard(pid);
  }

  /** Reports that the program has finished, and returns the guard to the idle pool. */
  release(): void {
    this.#workerPids?.delete(this.#pid);
    this.sendToGuard("done");
    if (this.#shell.stdin?.writable) this.#guards.idle.push(this);
  }

  sendToGuard(line: number | string): void {
    this.#shell.stdin?.write(`${line}\n`);
  }
}

export interface StoppedProcesses {
  readonly names: readonly string[];
  /** What they were doing, unless they were idle. */
  readonly work: string | undefined;
}

/** The processes of one running program. */
export class ProcessGroup {
  readonly #pid: number;
  readonly #guard: GroupGuard;
  readonly #gracePeriodMs: number;
  #stopPromise: Promise<void> | undefined;
  #leftovers: LeftoverProcesses | undefined;

  constructor(pid: number, guard: GroupGuard, gracePeriodMs: number) {
    this.#pid = pid;
    this.#guard = guard;
    this.#gracePeriodMs = gracePeriodMs;
    guard.started(pid);
  }

  /** Sends SIGTERM, and SIGKILL after the grace period. Runs only once, as a second SIGTERM could disturb cleanup. */
  stop(): Promise<void> {
    this.#stopPromise ??= (async () => {
      signalGroup(this.#pid, "SIGTERM");
      this.#guard.sendToGuard("stopping");
      if ((await this.#waitForGroupExit()).length > 0) signalGroup(this.#pid, "SIGKILL");
    })();
    return this.#stopPromise;
  }

  /**
   * After the program has exited, gives its remaining children, such as `tee`, the grace period to exit
   * too.
   *
   * @param exit - resolves when the program exits, if it has not yet, so that this is noticed at once
   * @returns the processes that had to be stopped, if any
   */
  async finish(
    exit?: Promise<void>,
    leftovers?: LeftoverProcesses,
  ): Promise<StoppedProcesses | undefined> {
    this.#leftovers = leftovers;
    const names = await this.#waitForGroupExit(() => this.#stopPromise !== undefined, exit);
    const hasLeftovers = this.#stopPromise === undefined && names.length > 0;
    const stopped = hasLeftovers ? { names, work: leftovers?.findWork() } : undefined;
    await (hasLeftovers ? this.stop() : this.#stopPromise);
    return stopped;
  }

  /** Waits up to the grace period for the group to exit. Returns the names of the remaining processes. */
  async #waitForGroupExit(shouldGiveUp = () => false, exit?: Promise<void>): Promise<string[]> {
    let pendingExit = exit?.then(() => {
      pendingExit = undefined;
    });
    const { pollMs } = programLimits;
    const untilMs = performance.now() + this.#gracePeriodMs;
    for (let waitMs = 1; isGroupThere(this.#pid) && !shouldGiveUp(); waitMs *= 2) {
      const leftMs = untilMs - performance.now();
      // Listing processes is slow, so it is put off until most groups would have exited.
      if (waitMs > pollMs || leftMs <= 0) {
        const names = namesInGroup(this.#pid);
        if (names.length === 0 || leftMs <= 0) return names;
        this.#leftovers?.observe();
      }
      const pause = delay(Math.min(waitMs, pollMs, leftMs));
      await Promise.race([pause, pendingExit ?? pause]);
    }
    return [];
  }
}

/** Whether the process group `pid` has any members. */
export const isGroupThere = (pid: number): boolean => signalGroup(pid, 0);

/** Returns the names of a group's processes, except zombies, which some containers never reap. */
function namesInGroup(group: number): string[] {
  if (process.platform !== "linux") return [`process group ${group}`];
  return readdirSync("/proc").flatMap((pid) => {
    const stat = /^\d+$/.test(pid) ? processStat(pid) : undefined;
    return stat?.group === group && stat.state !== "Z" ? [stat.name] : [];
  });
}
