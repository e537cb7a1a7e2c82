// The service of examples/service under traffic, while its workers are killed, its scheduler is
// restarted as a service manager does and as a crash does, and a third of its clients leave early.
// No answer may be wrong or old, errors end with the restart, and memory stays level. Towards the end one
// scheduler and one worker live on, since nothing can be said of the memory of what was just started.
import { existsSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import {
  childrenOf,
  command,
  freePort,
  type Running,
  startMs,
  TestFolder,
} from "../cluster-processes/processes.js";
import { residentBytes } from "../memory/real-memory.js";
import type { Findings, SoakOptions } from "./findings.js";
import { growthPerMinute, lowestPerMinute, type Point } from "./slope.js";

const defaultMinutes = 10;
const clients = 200;
const workers = 2;
/** How long after a scheduler ended somebody may still hear of it. */
const restartMs = 10_000;
const killWorkerEveryMs = 7_000;
const restartEveryMs = 20_000;
/** Of the time, in which the scheduler is restarted and any worker may be killed; at least a minute. */
const restlessShare = 0.4;
const restlessMinMs = 60_000;
/** Of what is alive in a process: a leak of 20 bytes per request shows. */
const maxSlopeMBPerMinute = 0.6;
const fixture = fileURLToPath(new URL("../../src/soak/fixtures/live-heap.mjs", import.meta.url));
const program = fileURLToPath(new URL("../../../examples/service/dist/main.js", import.meta.url));

/** Number of primes below 1,000 k, so that every answer can be checked. */
const primesBelow = [0, 168, 303, 430, 550, 669, 783, 900, 1007, 1117, 1229];

interface Traffic {
  readonly tookMs: number[];
  readonly errors: { readonly atMs: number; readonly text: string }[];
  readonly wrong: string[];
  left: number;
}

export async function service(findings: Findings, options: SoakOptions): Promise<void> {
  const forMs = (options.minutes ?? defaultMinutes) * 60_000;
  await using site = new Site();
  const url = await site.start();
  const traffic: Traffic = { tookMs: [], errors: [], wrong: [], left: 0 };
  const untilMs = performance.now() + forMs;
  const memory = new Map<string, Series>();
  // The last errors must end before the traffic does.
  const trouble = makeTrouble(site, forMs - 1.2 * restartMs);
  const sampler = setInterval(() => sample(site, memory), 1_000);
  await Promise.all(Array.from({ length: clients }, () => visit(url, untilMs, traffic)));
  clearInterval(sampler);
  const endedAtMs = await trouble;
  reportTraffic(findings, traffic, { forMs, endedAtMs });
  for (const [name, { points }] of memory) reportMemory(findings, name, points);
  const health = (await (await fetch(`${url}/healthz`)).json()) as Record<string, unknown>;
  findings.note("health at the end", health);
  findings.check(health.ok === true && health.pending === 0, "the service is not well at the end");
  findings.check(health.workers === workers, `${health.workers} of ${workers} workers are left`);
}

/** One client: asks, checks, and every third time leaves before the answer may come. */
async function visit(url: string, untilMs: number, traffic: Traffic): Promise<void> {
  for (let turn = Math.floor(Math.random() * 3); performance.now() < untilMs; turn++) {
    const to = 1 + Math.floor(Math.random() * 10);
    const leaves = turn % 3 === 0;
    const signal = leaves ? AbortSignal.timeout(Math.floor(Math.random() * 300)) : null;
    const startMs = performance.now();
    const asked = Date.now();
    try {
      const reply = await fetch(`${url}/primes/0/${to * 1_000}`, { signal });
      const body = (await reply.json()) as { primes: number; at: string; error?: string };
      if (!reply.ok) {
        traffic.errors.push({ atMs: performance.now(), text: `${reply.status}: ${body.error}` });
        await sleep(500);
        continue;
      }
      traffic.tookMs.push(performance.now() - startMs);
      const isOld = Date.parse(body.at) < asked;
      if (body.primes !== primesBelow[to] || isOld) traffic.wrong.push(JSON.stringify(body));
    } catch (error) {
      if (leaves) traffic.left += 1;
      else traffic.errors.push({ atMs: performance.now(), text: String(error) });
    }
    await sleep(Math.random() * 200);
  }
}

/** @returns when schedulers ended */
async function makeTrouble(site: Site, forMs: number): Promise<number[]> {
  const startMs = performance.now();
  const endedAtMs: number[] = [];
  let nextRestartMs = startMs + restartEveryMs / 2;
  for (let turn = 0; performance.now() + killWorkerEveryMs < startMs + forMs; turn++) {
    await sleep(killWorkerEveryMs);
    const isRestless = performance.now() < startMs + Math.max(restlessShare * forMs, restlessMinMs);
    site.killWorker(isRestless ? turn : undefined);
    if (!isRestless || performance.now() < nextRestartMs) continue;
    nextRestartMs = performance.now() + restartEveryMs;
    endedAtMs.push(performance.now());
    await site.restartScheduler(endedAtMs.length % 2 === 1 ? "SIGTERM" : "SIGKILL");
  }
  return endedAtMs;
}

function reportTraffic(
  findings: Findings,
  { tookMs, errors, wrong, left }: Traffic,
  { forMs, endedAtMs }: { readonly forMs: number; readonly endedAtMs: readonly number[] },
): void {
  const sorted = tookMs.toSorted((a, b) => a - b);
  const at = (share: number) => Math.round(sorted[Math.floor(sorted.length * share)] ?? 0);
  findings.note("answers", { count: sorted.length, perSecond: (1_000 * sorted.length) / forMs });
  findings.note("milliseconds", {
    p50: at(0.5),
    p99: at(0.99),
    longest: Math.round(sorted.at(-1) ?? 0),
  });
  findings.note("left early", left);
  findings.note("restarts", endedAtMs.length);
  const apart = errors.filter(
    ({ atMs }) => !endedAtMs.some((endMs) => atMs >= endMs && atMs < endMs + restartMs),
  );
  findings.note("errors during restarts", errors.length - apart.length);
  findings.check(sorted.length > 0, "not one answer came");
  findings.check(wrong.length === 0, `${wrong.length} wrong or old answers, first ${wrong[0]}`);
  findings.check(apart.length === 0, `${apart.length} other errors, first ${apart[0]?.text}`);
}

/** What was measured of one process; begun anew with the next one of that name. */
interface Series {
  readonly pid: number;
  readonly points: Point[];
}

function sample(site: Site, memory: Map<string, Series>): void {
  const add = (name: string, pid: number, bytes: number) => {
    if (bytes === 0) return;
    const known = memory.get(name);
    const series = known?.pid === pid ? known : { pid, points: [] };
    memory.set(name, series);
    series.points.push([performance.now(), bytes / 1_000_000]);
  };
  for (const [name, pid] of Object.entries(site.pids)) {
    add(`memory of ${name}`, pid, residentBytes(pid));
    add(`${aliveIn}${name}`, pid, site.liveHeapBytes(pid));
  }
}

const aliveIn = "what is alive in ";

/** A process takes what memory there is before it collects its garbage: what is alive must be level. */
function reportMemory(findings: Findings, name: string, points: readonly Point[]): void {
  const lowest = lowestPerMinute(points.slice(Math.floor(points.length / 4)));
  const { slope } = growthPerMinute(lowest);
  const peakMB = Math.round(Math.max(...points.map(([, value]) => value)));
  findings.note(name, {
    slopeMBPerMinute: Number(slope.toFixed(2)),
    minutes: lowest.length,
    peakMB,
  });
  findings.check(peakMB < 600, `${name}: ${peakMB} MB`);
  const isJudged = lowest.length > 3 && name.startsWith(aliveIn);
  findings.check(!isJudged || slope < maxSlopeMBPerMinute, `${name} grows by ${slope} MB a minute`);
}

/** A scheduler, two workers and the service, each started again by whoever supervises it. */
class Site implements AsyncDisposable {
  readonly #home = new TestFolder();
  readonly #env = {
    ACME_HOME: this.#home.path,
    LIVE_HEAP_FOLDER: this.#home.path,
    NODE_OPTIONS: `--import ${fixture}`,
  };
  /** Workers look for a scheduler that is gone where it was. */
  #port = 0;
  #scheduler: Running | undefined;
  #workers: Running | undefined;
  #service: ReturnType<typeof startService> | undefined;
  #isClosing = false;

  /** @returns where the service answers */
  async start(): Promise<string> {
    this.#port = await freePort();
    this.#scheduler = this.#startScheduler();
    void this.#keepWorkers();
    const port = await freePort();
    const env = {
      ...this.#env,
      CLUSTER: "service",
      PORT: `${port}`,
      LOG_LEVEL: "error",
    };
    this.#service = startService(env);
    const url = `http://127.0.0.1:${port}`;
    const untilMs = performance.now() + 3 * startMs;
    while (!(await isWell(url))) {
      if (performance.now() > untilMs) throw new Error("the service did not start");
      await sleep(100);
    }
    return url;
  }

  /** As it was a few seconds ago; 0 until that is known. */
  liveHeapBytes(pid: number): number {
    const file = this.#home.file(`${pid}`);
    return existsSync(file) ? Number(readFileSync(file, "utf8")) : 0;
  }

  get pids(): Record<string, number> {
    const worker = Math.min(...this.#workerPids(), Number.MAX_SAFE_INTEGER);
    return { service: this.#service?.pid ?? -1, scheduler: this.#scheduler?.pid ?? -1, worker };
  }

  /** @param turn - chooses one; default: the one that was started last */
  killWorker(turn: number | undefined): void {
    const pids = this.#workerPids().toSorted((a, b) => a - b);
    const pid = turn === undefined ? pids[1] : pids[turn % pids.length];
    if (pid !== undefined) process.kill(pid, "SIGKILL");
  }

  async restartScheduler(signal: NodeJS.Signals): Promise<void> {
    this.#scheduler?.kill(signal);
    await this.#scheduler;
    this.#scheduler = this.#startScheduler();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosing = true;
    for (const one of [this.#service, this.#workers, this.#scheduler]) {
      one?.kill("SIGTERM");
      await one;
    }
    this.#home[Symbol.dispose]();
  }

  #startScheduler(): Running {
    const place = ["--name", "service", "--port", `${this.#port}`];
    const args = [...place, "--no-dashboard", "--no-restart"];
    return command("scheduler", args, [], { env: this.#env, buffer: false });
  }

  async #keepWorkers(): Promise<void> {
    while (!this.#isClosing) {
      const args = ["--cluster", "service", "--nworkers", `${workers}`, "--nthreads", "1"];
      this.#workers = command("worker", args, [], { env: this.#env, buffer: false });
      this.#workers.all?.resume();
      await this.#workers;
    }
  }

  #workerPids(): number[] {
    return childrenOf(this.#workers?.pid ?? -1);
  }
}

const startService = (env: Readonly<Record<string, string>>) =>
  execa("node", [program], { env, reject: false, stdio: "inherit" });

async function isWell(url: string): Promise<boolean> {
  return fetch(`${url}/healthz`).then(
    ({ ok }) => ok,
    () => false,
  );
}
