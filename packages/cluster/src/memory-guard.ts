// Without a limit from the user, local calls may use all memory that is free. `MemoryGuard` watches how much that is,
// and ends a process before the kernel would end the user's program. `core/memory-rules.ts` decides which. Maps ask
// `memoryKillsSince` whether a call that was killed should run again.
import { readFileSync, writeFileSync } from "node:fs";
import { childrenOf, FreeMemory, familyMemory } from "@acme/runtime";
import { orElse } from "@acme/runtime/values";
import {
  decide,
  kernelKill,
  type MemoryKill,
  type MemoryUser,
  newGuardState,
  nextLookMs,
  watchedBelowBytes,
} from "./core/memory-rules.js";
import { guardLimits } from "./limits.js";

export interface GuardedWorker {
  /** How many tasks it is running. */
  readonly runningTasks: number;
  /** Its own process, or else the processes that its tasks have started. */
  readonly processes: number | ReadonlySet<number> | undefined;
}

type ListWorkers = () => readonly GuardedWorker[];
type Family = MemoryUser & { readonly pids: readonly number[] };

/** All clusters of a process compete for the same memory, so they have one guard. */
class MemoryGuard {
  readonly #clusters = new Set<ListWorkers>();
  readonly #state = newGuardState();
  readonly #kills: (MemoryKill & { readonly atMs: number })[] = [];
  #memory: FreeMemory | undefined;
  #kernelKills: number | undefined;
  #countedAtMs = 0;
  #exposed = new Set<number>();
  #timer: NodeJS.Timeout | undefined;

  add(listWorkers: ListWorkers): () => void {
    if (process.platform !== "linux") return () => {};
    if (this.#clusters.size === 0) {
      this.#memory = new FreeMemory();
      this.#kernelKills = countKernelKills();
      this.#lookIn(guardLimits.minLookMs);
    }
    this.#clusters.add(listWorkers);
    return () => {
      this.#clusters.delete(listWorkers);
      if (this.#clusters.size === 0) clearTimeout(this.#timer);
    };
  }

  killsSince(sinceMs: number): MemoryKill[] {
    if (this.#clusters.size > 0) this.#noteKernelKills(this.#workers());
    return this.#kills.filter(({ atMs }) => atMs >= sinceMs);
  }

  #workers(): GuardedWorker[] {
    return [...this.#clusters].flatMap((list) => list());
  }

  #lookIn(ms: number): void {
    this.#timer = setTimeout(() => this.#look(), ms).unref();
  }

  #look(): void {
    const startMs = performance.now();
    const memory = this.#memory as FreeMemory;
    const workers = this.#workers();
    const running = countRunning(workers);
    this.#exposeToKernel(workers);
    const watchedBytes = watchedBelowBytes(memory.totalBytes);
    const freeBytes = running === 0 ? Number.POSITIVE_INFINITY : memory.measure();
    const users = freeBytes < watchedBytes ? workers.flatMap(familiesOf) : [];
    const look = { freeBytes, totalBytes: memory.totalBytes, running, users, nowMs: startMs };
    const { victims, kill } = decide(this.#state, look);
    if (kill !== undefined) this.#record(kill);
    for (const pid of victims.flatMap(({ pids }) => pids))
      orElse(() => process.kill(pid, "SIGKILL"), false);
    if (running > 0 && startMs >= this.#countedAtMs + guardLimits.maxLookMs)
      this.#noteKernelKills(workers);
    this.#lookIn(nextLookMs(look, performance.now() - startMs));
  }

  /** Calls can allocate faster than this thread looks, especially while the user's program blocks it. */
  #noteKernelKills(workers: readonly GuardedWorker[]): void {
    const count = countKernelKills();
    this.#countedAtMs = performance.now();
    if (count !== this.#kernelKills)
      this.#record(kernelKill(this.#state, countRunning(workers), this.#countedAtMs));
    this.#kernelKills = count;
  }

  #record(kill: MemoryKill): void {
    this.#kills.push({ ...kill, atMs: performance.now() });
    if (this.#kills.length > guardLimits.kills) this.#kills.shift();
  }

  /** Makes the kernel prefer these processes, and those that they start, to the user's program. */
  #exposeToKernel(workers: readonly GuardedWorker[]): void {
    const pids = workers.flatMap(({ processes = [] }) =>
      typeof processes === "number" ? processes : [...processes],
    );
    for (const pid of pids) {
      if (this.#exposed.has(pid)) continue;
      for (const member of familyMemory(pid).pids) orElse(() => raiseOomScore(member), undefined);
    }
    this.#exposed = new Set(pids);
  }
}

const countRunning = (workers: readonly GuardedWorker[]): number =>
  workers.reduce((sum, { runningTasks }) => sum + runningTasks, 0);

/** A call's processes end together. Otherwise a script could go on without one of its steps. */
function familiesOf({ processes, runningTasks }: GuardedWorker): Family[] {
  if (processes === undefined) return [];
  const isOwn = typeof processes === "number";
  const roots = isOwn ? childrenOf(processes) : [...processes];
  const families = roots.map((pid) => ({ ...familyMemory(pid), isSpare: runningTasks === 0 }));
  if (!isOwn) return families;
  // An idle worker may hold the only copy of results.
  const { bytes } = familyMemory(processes, { withDescendants: false });
  const pids = [processes, ...families.flatMap((one) => one.pids)];
  return [...families, { pids, bytes, isSpare: false }];
}

function raiseOomScore(pid: number): void {
  const path = `/proc/${pid}/oom_score_adj`;
  const own = Number(readFileSync("/proc/self/oom_score_adj", "utf8"));
  const score = Math.min(own + guardLimits.oomScore, guardLimits.maxOomScore);
  if (Number(readFileSync(path, "utf8")) < score) writeFileSync(path, `${score}`);
}

function countKernelKills(): number | undefined {
  const text = orElse(() => readFileSync("/proc/vmstat", "utf8"), "");
  const count = /^oom_kill (\d+)$/m.exec(text)?.[1];
  return count === undefined ? undefined : Number(count);
}

const guard = new MemoryGuard();

/** Guards a cluster's workers, until the returned function is called. */
export const guardMemory = (listWorkers: ListWorkers): (() => void) => guard.add(listWorkers);

/** @internal The kills for lack of free memory since a time of `performance.now()`. */
export const memoryKillsSince = (sinceMs: number): MemoryKill[] => guard.killsSince(sinceMs);
