// A program with all that it starts: a process group of its own, which is stopped as a whole, and
// which a guard stops if the thread or process that watches over it is gone. Knows nothing of calls.

import { type ChildProcess, spawn } from "node:child_process";
import { readdirSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { processStat, signalGroup } from "@acme/runtime";
import { programLimits } from "./command-errors.js";

/**
 * Holds the other end of our pipe, which closes however we end, and is told of one program after the
 * other: its number and grace period, its group, perhaps that it has had SIGTERM, and that it is done.
 * Should the pipe close before the group is told, the program is known by a word in its environment; one
 * that is just being started has that word a moment later. The text is fixed: no word of a user gets near it.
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

/** Stops a group once this thread or process is gone. Used again, since to start one takes long. */
export class GroupGuard {
  static readonly #idle: GroupGuard[] = [];
  readonly #shell: ChildProcess;
  #programs = 0;

  static take(): GroupGuard {
    return GroupGuard.#idle.pop() ?? new GroupGuard();
  }

  private constructor() {
    // As an argument, the whole script would appear in `ps`.
    this.#shell = spawn("/bin/sh", ["-c", 'eval "$script"', "acme-guard"], {
      env: { ...process.env, script: guardProgram },
      detached: true,
      cwd: "/",
      stdio: ["pipe", "ignore", "ignore"],
    });
    // Without a guard the program runs all the same.
    this.#shell.on("error", () => {});
    this.#shell.stdin?.on("error", () => {});
    this.#shell.unref();
  }

  /**
   * To be called before the program is started, so that there is no moment without a guard.
   *
   * @returns the value that the program is to have in its environment
   */
  begin(gracePeriodMs: number): string {
    this.#programs += 1;
    this.tell(`${this.#programs} ${Math.ceil(gracePeriodMs / 1_000)}`);
    return `${this.#shell.pid}.${this.#programs}`;
  }

  /** Nothing is to be stopped any more. */
  release(): void {
    this.tell("done");
    if (this.#shell.stdin?.writable) GroupGuard.#idle.push(this);
  }

  tell(line: number | string): void {
    this.#shell.stdin?.write(`${line}\n`);
  }
}

/** The processes of one running program. */
export class ProcessGroup {
  readonly #pid: number;
  readonly #guard: GroupGuard;
  readonly #gracePeriodMs: number;
  #stopped: Promise<void> | undefined;

  constructor(pid: number, guard: GroupGuard, gracePeriodMs: number) {
    this.#pid = pid;
    this.#guard = guard;
    this.#gracePeriodMs = gracePeriodMs;
    guard.tell(pid);
  }

  /** SIGTERM, and SIGKILL after the grace period. Only once: a second SIGTERM disturbs a clean-up. */
  stop(): Promise<void> {
    this.#stopped ??= (async () => {
      signalGroup(this.#pid, "SIGTERM");
      this.#guard.tell("stopping");
      if ((await this.#survivors()).length > 0) signalGroup(this.#pid, "SIGKILL");
    })();
    return this.#stopped;
  }

  /**
   * For a program that has ended: its helpers, such as `tee`, get the grace period to end by themselves.
   *
   * @returns the names of those that had to be stopped
   */
  async finish(): Promise<string[]> {
    const left = await this.#survivors(() => this.#stopped !== undefined);
    const isOurs = this.#stopped === undefined && left.length > 0;
    await (isOurs ? this.stop() : this.#stopped);
    return isOurs ? left : [];
  }

  /** Waits up to the grace period for all to end. @returns the names of those that have not */
  async #survivors(givesUp = () => false): Promise<string[]> {
    const { pollMs } = programLimits;
    const untilMs = performance.now() + this.#gracePeriodMs;
    for (let waitMs = 1; isGroupThere(this.#pid) && !givesUp(); waitMs *= 2) {
      const leftMs = untilMs - performance.now();
      // To list processes is slow, and most groups are gone before it comes to that.
      if (waitMs > pollMs || leftMs <= 0) {
        const names = namesInGroup(this.#pid);
        if (names.length === 0 || leftMs <= 0) return names;
      }
      await delay(Math.min(waitMs, pollMs, leftMs));
    }
    return [];
  }
}

/** Whether anybody is in the group `pid`. */
export const isGroupThere = (pid: number): boolean => signalGroup(pid, 0);

/** Without zombies, which some containers never clear away. */
function namesInGroup(group: number): string[] {
  if (process.platform !== "linux") return [`process group ${group}`];
  return readdirSync("/proc").flatMap((pid) => {
    const stat = /^\d+$/.test(pid) ? processStat(pid) : undefined;
    return stat?.group === group && stat.state !== "Z" ? [stat.name] : [];
  });
}
