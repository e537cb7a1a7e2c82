// A recording of a large cluster's day, to measure pages with: the scheduler's real core in virtual time, with
// workers that say what real ones say and take as long as is made up here. A seed decides everything.
import {
  outlineGraph,
  type SchedulerToWorker,
  Serialized,
  type WorkerToScheduler,
} from "@acme/protocol";
import type { Profile, ProfileNode, Recording } from "@acme/protocol/dashboard";
import { newOutbox, newState, type SchedulerEvent, step, view } from "@acme/scheduler/core";
import { buildRecording } from "@acme/scheduler/report";

interface Size {
  /** Each has two threads. */
  readonly workers: number;
  readonly tasks: number;
}

type ComputeTask = Extract<SchedulerToWorker, { op: "compute-task" }>;

const threads = 2;
const clientLink = 1_000_000;
const tickMs = 10;
const heartbeatMs = 2_000;
const waveTasks = 50_000;

/** Milliseconds that a task of each function takes, at least; some take four times as long. */
const durationsMs: Readonly<Record<string, number>> = { load: 40, simulate: 250, mean: 15 };

/**
 * Runs a million tasks on a thousand workers, unless other numbers are given; that takes about a minute.
 *
 * @example
 * ```ts
 * const page = await renderReport(await largeRecording({ workers: 100, tasks: 10_000 }));
 * ```
 */
export async function largeRecording({
  workers = 1_000,
  tasks = 1_000_000,
}: Partial<Size> = {}): Promise<Recording> {
  const cluster = new SimulatedCluster(workers);
  // There is more to do, so that the last moment shows a cluster at work.
  while (cluster.ended < tasks) {
    if (cluster.open < waveTasks / 2) cluster.submit();
    cluster.tick();
  }
  const { state, startedMs } = cluster;
  const listed = [...state.workers.values()].slice(0, 32).map((worker) => {
    const details = view.workerDetails(state, worker);
    for (let next = details.next(); ; next = details.next()) {
      if (next.done === true) return { ...next.value, log: [] };
    }
  });
  const recording = await buildRecording(state, {
    title: `${tasks} tasks on ${workers} workers`,
    startMs: startedMs,
    code: "await map(simulate, inputs);",
    loop: { busyMs: 0.1 * (state.nowMs - startedMs), longestStepMs: 12 },
    workers: listed,
    profile: madeUpProfile(),
  });
  return { ...recording, stopMs: state.nowMs, status: { ...recording.status, atMs: state.nowMs } };
}

class SimulatedCluster {
  readonly workers: number;
  readonly startedMs = 1_800_000_000_000;
  readonly state = newState({ id: "Scheduler-large", startedMs: this.startedMs });
  made = 0;
  ended = 0;
  #nowMs = this.startedMs;
  #waves = 0;
  #random = 1;
  #inbox: SchedulerEvent[] = [];
  /** When each thread of each worker is free again. */
  readonly #freeMs: Float64Array;
  /** What workers say later, by tick. */
  readonly #agenda = new Map<number, Map<number, WorkerToScheduler[]>>();

  constructor(workers: number) {
    this.workers = workers;
    this.#freeMs = new Float64Array(workers * threads);
    this.#inbox.push({
      type: "client-registered",
      requestId: 0,
      link: clientLink,
      client: "c" as never,
      acme: 1,
    });
    for (let link = 1; link <= workers; link++) this.#inbox.push(registered(link));
  }

  get open(): number {
    return this.made - this.ended;
  }

  /** Of a tenth of the tasks each of the others needs one, and a mean needs a hundred of those. */
  submit(): void {
    const count = waveTasks;
    const loads = Math.ceil(count / 10);
    const means = Math.floor(count / 100);
    const wave = this.#waves++;
    const keys = Array.from({ length: count }, (_, i) => {
      const name = i < loads ? "load" : i < count - means ? "simulate" : "mean";
      return `${name}-${wave.toString(16).padStart(8, "0")}-${i}`;
    });
    const needs = keys.map((_, i) => {
      if (i < loads) return [];
      if (i < count - means) return [i % loads];
      return Array.from(
        { length: 80 },
        (_, j) => loads + (((i - count + means) * 80 + j) % (count - means - loads)),
      );
    });
    const graph = outlineGraph(keys, needs);
    const message = { op: "update-graph" as const, graph, sequence: wave, keys: [] };
    this.#inbox.push({ type: "client-messages", link: clientLink, messages: [message] });
    this.made += count;
  }

  tick(): void {
    this.#nowMs += tickMs;
    const tick = Math.floor(this.#nowMs / tickMs);
    const output = this.#agenda.get(tick);
    this.#agenda.delete(tick);
    for (const [link, messages] of output ?? []) {
      this.#inbox.push({ type: "worker-messages", link, messages });
    }
    this.#beat(tick);
    const out = newOutbox();
    step(this.state, this.#inbox.splice(0), this.#nowMs, out);
    for (const [link, messages] of out.links) {
      if (link === clientLink) this.#release(messages as readonly { op: string; key?: unknown }[]);
      else
        for (const message of messages as readonly SchedulerToWorker[]) this.#hear(link, message);
    }
  }

  /** The client wants a result no more once it has it. */
  #release(messages: readonly { op: string; key?: unknown }[]): void {
    const keys = messages.flatMap(({ op, key }) =>
      op === "key-in-memory" || op === "task-erred" ? [key as string] : [],
    );
    if (keys.length === 0) return;
    this.ended += keys.length;
    const message = { op: "client-releases-keys" as const, keys };
    this.#inbox.push({ type: "client-messages", link: clientLink, messages: [message] });
  }

  #hear(link: number, message: SchedulerToWorker): void {
    if (message.op === "compute-task") this.#run(link, message);
    if (message.op !== "steal-request") return;
    const { key, stimulus_id } = message;
    this.#schedule(link, this.#nowMs, {
      op: "steal-response",
      key,
      stimulus_id,
      state: "executing",
    });
  }

  #run(link: number, { key, run_id, stimulus_id, who_has }: ComputeTask): void {
    const first = (link - 1) * threads;
    const [one = 0, other = 0] = this.#freeMs.subarray(first, first + threads);
    const thread = first + (one <= other ? 0 : 1);
    const name = String(key).split("-", 1)[0] as string;
    const fetchMs = who_has.size === 0 || this.#next() < 0.8 ? 0 : 2 + 20 * this.#next();
    const fromMs = Math.max(this.#nowMs, Math.min(one, other));
    const startMs = fromMs + fetchMs + 0.2;
    const stopMs = startMs + (durationsMs[name] as number) * (1 + 3 * this.#next() ** 4);
    this.#freeMs[thread] = stopMs;
    const startstops = [span("compute", startMs, stopMs)];
    if (fetchMs > 0) startstops.unshift(span("transfer", fromMs, fromMs + fetchMs));
    const about = { key, run_id, stimulus_id, startstops };
    if (name === "simulate" && this.#next() < 0.0002) {
      const exception_text = `RangeError: <b>${key}</b> did not converge`;
      const traceback_text = `${exception_text}\n    at simulate (model.js:12:9)`;
      const error = {
        exception: Serialized.acme([]),
        traceback: null,
        exception_text,
        traceback_text,
      };
      this.#schedule(link, stopMs, { op: "task-erred", ...about, ...error });
    } else {
      const result = { nbytes: 8_000, type: null, typename: "Array" };
      this.#schedule(link, stopMs, { op: "task-finished", ...about, ...result });
    }
  }

  #schedule(link: number, atMs: number, message: WorkerToScheduler): void {
    const tick = Math.max(Math.ceil(atMs / tickMs), Math.floor(this.#nowMs / tickMs) + 1);
    const messages = this.#agenda.get(tick) ?? new Map<number, WorkerToScheduler[]>();
    this.#agenda.set(tick, messages);
    const before = messages.get(link);
    if (before === undefined) messages.set(link, [message]);
    else before.push(message);
  }

  /** Each at its own time. */
  #beat(tick: number): void {
    const every = heartbeatMs / tickMs;
    for (let link = 1 + (tick % every); link <= this.workers; link += every) {
      const memory = 4e9 + 1e9 * Math.sin(tick / 2_000 + link);
      const metrics = new Map<string, unknown>([
        ["cpu", 180 + 20 * this.#next()],
        ["memory", Math.round(memory)],
        ["spilled_bytes", new Map([["disk", link % 50 === 0 ? 2e9 : 0]])],
      ]);
      const request = {
        op: "heartbeat_worker" as const,
        address: addressOf(link),
        now: 0,
        metrics,
      };
      this.#inbox.push({ type: "request", requestId: 0, link: 0, request });
    }
  }

  #next(): number {
    let x = this.#random;
    x ^= x << 13;
    x ^= x >>> 17;
    x ^= x << 5;
    this.#random = x >>> 0;
    return this.#random / 2 ** 32;
  }
}

const addressOf = (link: number): string => `tcp://10.0.${link >> 8}.${link & 255}:40000`;

const registered = (link: number): SchedulerEvent => ({
  type: "worker-registered",
  requestId: link,
  link,
  registration: {
    op: "register-worker",
    address: addressOf(link),
    status: "running",
    nthreads: threads,
    name: `node-${link}`,
    now: 1,
    resources: new Map(),
    memory_limit: 16e9,
    nanny: null,
    metrics: new Map(),
    extra: new Map<string, unknown>([
      ["lang", "js"],
      ["acme", 1],
    ]),
    stimulus_id: "x",
  },
});

const span = (action: string, startMs: number, stopMs: number) =>
  new Map<string, unknown>([
    ["action", action],
    ["start", startMs / 1_000],
    ["stop", stopMs / 1_000],
  ]);

/** Workers that do not exist take no samples. */
function madeUpProfile(): Profile {
  const node = (name: string, value: number, depth: number): ProfileNode => {
    const shares = depth === 0 ? [] : [0.5, 0.25, 0.15, 0.05];
    const children = shares.map((share, i) =>
      node(`${name}${i}`, Math.floor(value * share), depth - 1),
    );
    return { name, file: "model.js", line: 10 * depth, value, children };
  };
  return { samples: 100_000, workers: 32, workerCount: 1_000, root: node("f", 100_000, 5) };
}
