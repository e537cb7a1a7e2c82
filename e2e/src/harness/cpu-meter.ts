// How much processor time our processes used between two moments, how much others did, and how much
// memory a process holds. Reads /proc, so on Linux alone; starts nothing.
import { readdirSync, readFileSync } from "node:fs";
import { cpus } from "node:os";
import { childrenOf } from "../cluster-processes/processes.js";

const ticksPerSecond = 100;

interface Reading {
  readonly nowMs: number;
  readonly busySeconds: number;
  readonly groups: ReadonlyMap<number, number>;
  /** Of this process and all that it started, directly or not. */
  readonly ownSeconds: number;
}

export interface CpuUse {
  readonly wallSeconds: number;
  /** Processor seconds of this process and of all that it has started. */
  readonly ownSeconds: number;
  /** Share of the whole machine that went to processes that are not part of the benchmark. */
  readonly foreignShare: number;
  /** Processor seconds of one process group. */
  secondsOf(group: number): number;
}

/** Measures from now on. @returns what ends it */
export function measureCpu(): () => CpuUse {
  const before = read();
  return () => {
    const after = read();
    const secondsOf = (group: number) =>
      (after.groups.get(group) ?? 0) - (before.groups.get(group) ?? 0);
    const wallSeconds = (after.nowMs - before.nowMs) / 1000;
    const own = after.ownSeconds - before.ownSeconds;
    const busy = after.busySeconds - before.busySeconds;
    const foreignShare = Math.max(0, busy - own) / (Math.max(wallSeconds, 0.01) * cpus().length);
    return { wallSeconds, ownSeconds: own, foreignShare, secondsOf };
  };
}

function read(): Reading {
  const [, user, nice, system, , , irq, softirq, steal] = readProc("stat")
    .slice(0, 200)
    .split(/\s+/)
    .map(Number) as number[];
  const seconds = new Map<number, number>();
  const all = processes();
  for (const each of all) seconds.set(each.group, (seconds.get(each.group) ?? 0) + each.seconds);
  return {
    nowMs: performance.now(),
    busySeconds: sum([user, nice, system, irq, softirq, steal].map(Number)) / ticksPerSecond,
    groups: seconds,
    ownSeconds: secondsBelow(process.pid, all),
  };
}

/** Those that ended are in the figures of the parents that waited for them. */
function secondsBelow(pid: number, all: readonly ProcessReading[]): number {
  const own = all.find((each) => each.pid === pid)?.seconds ?? 0;
  const children = all.filter(({ parent }) => parent === pid);
  return own + sum(children.map((child) => secondsBelow(child.pid, all)));
}

interface ProcessReading {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  /** With those of children that ended. */
  readonly seconds: number;
}

function processes(): ProcessReading[] {
  return readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .flatMap((pid) => {
      const stat = readProc(`${pid}/stat`);
      // The name, in brackets, may hold anything.
      const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
      if (fields.length < 15) return [];
      const seconds = sum(fields.slice(11, 15).map(Number)) / ticksPerSecond;
      return [{ pid: Number(pid), parent: Number(fields[1]), group: Number(fields[2]), seconds }];
    });
}

/** Bytes in memory of a process and of all that it has started; what they share counts once. */
export function residentBytes(pid: number): number {
  const all = familyOf(pid).map((each) => {
    const kilobytes = memoryOf(each);
    const own = kilobytes("Private_Clean") + kilobytes("Private_Dirty");
    return { own, shared: kilobytes("Rss") - own };
  });
  return (sum(all.map(({ own }) => own)) + Math.max(...all.map(({ shared }) => shared))) * 1024;
}

/**
 * The proportional set size (PSS) of a process and of all that it has started: each page that they map
 * counts once. `anonymous` leaves out the pages of files, which the kernel can drop and read again.
 */
export function proportionalBytes(pid: number): { all: number; anonymous: number } {
  // Not `familyOf`, which misses what other threads than the main one have started.
  const all = processes();
  const below = (top: number): number[] => [
    top,
    ...all.filter(({ parent }) => parent === top).flatMap((child) => below(child.pid)),
  ];
  const family = below(pid).map(memoryOf);
  const bytes = (name: string) => sum(family.map((kilobytes) => kilobytes(name))) * 1024;
  return { all: bytes("Pss"), anonymous: bytes("Pss_Anon") };
}

/** Kilobytes by the name that Linux gives them. */
function memoryOf(pid: number): (name: string) => number {
  const text = readProc(`${pid}/smaps_rollup`);
  return (name) => Number(new RegExp(`^${name}:\\s*(\\d+) kB$`, "m").exec(text)?.[1] ?? 0);
}

const familyOf = (pid: number): number[] => [pid, ...childrenOf(pid).flatMap(familyOf)];

/** Empty when the process is gone. */
function readProc(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, "utf8");
  } catch {
    return "";
  }
}

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);
