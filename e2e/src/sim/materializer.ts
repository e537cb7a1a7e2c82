// Whoever materializes the graphs of the simulated Python client: it takes its time, fails, dies over a
// graph, says that it cannot be opened, or answers when nobody waits any more.
import type { MaterializedGraph } from "@acme/protocol";
import { Pickled, type TaskKey } from "@acme/protocol";
import type { Outbox, PythonRequestOrder, SchedulerEvent } from "@acme/scheduler/core";
import type { Task } from "./catalogue.js";
import { packNumbers, unpackNumbers } from "./payload.js";
import type { Plan } from "./plan.js";
import type { Random } from "./random.js";
import type { SimProcess } from "./sim-process.js";

interface World {
  readonly random: Random;
  readonly plan: Plan;
}

export class Materializer {
  readonly #world: World;
  readonly #graphs: (readonly Task[])[] = [];
  /** Each scheduler counts its requests from one. */
  readonly #open = new WeakMap<SimProcess, Map<number, PythonRequestOrder>>();

  constructor(world: World) {
    this.#world = world;
  }

  /** A graph as bytes that only this can read. */
  pickle(tasks: readonly Task[]): Uint8Array {
    return packNumbers(this.#graphs.push(tasks) - 1);
  }

  /** Carries out what one step of the scheduler wants. */
  apply(out: Outbox, process: SimProcess, post: (event: SchedulerEvent) => void): void {
    const { random, plan } = this.#world;
    const isCalm = plan.mood === "calm";
    const open = this.#open.get(process) ?? new Map();
    this.#open.set(process, open);
    for (const requestId of out.abandoned) open.delete(requestId);
    for (const order of out.pythonRequests) {
      open.set(order.pythonRequestId, order);
      const isLate = !isCalm && random.chance(0.05);
      const afterMs = isLate ? random.between(2_000, 12_000) : random.skewed(1, 200);
      process.after(afterMs, () => {
        if (open.get(order.pythonRequestId) === order) post(this.#answer(order));
      });
    }
    if (!out.asksHelper) return;
    const isThere = isCalm || random.chance(0.9);
    const answer = isThere
      ? { dask: "2026.8.0", problem: null }
      : { dask: null, problem: "no such command" };
    process.after(random.skewed(1, 500), () => post({ type: "helper-answered", ...answer }));
  }

  #answer({ pythonRequestId, task }: PythonRequestOrder): SchedulerEvent {
    const { random, plan } = this.#world;
    const isCalm = plan.mood === "calm";
    if (task.type !== "materialize") throw new Error("nobody shuffles here");
    if (!isCalm && random.chance(0.2))
      return { type: "python-request-failed", pythonRequestId, message: "died" };
    const opened = ({ expr_ser }: typeof task.message) => {
      if (!isCalm && random.chance(0.03)) return { error: "cannot be opened" };
      const frame = expr_ser?.frames[0] as Uint8Array;
      const tasks = this.#graphs[unpackNumbers(frame)[0] as number] as readonly Task[];
      return materialized(tasks, random.shuffled(tasks));
    };
    // Python may not come to all of them.
    const { length } = task.batched;
    const behind =
      length === 0 ? [] : task.batched.slice(0, random.between(0, length + 1)).map(opened);
    return { type: "materialized", pythonRequestId, graph: opened(task.message), behind };
  }
}

/** Columns in any order of the keys; ranks say in which they run. */
function materialized(inOrder: readonly Task[], tasks: readonly Task[]): MaterializedGraph {
  const placeOf = new Map(tasks.map(({ key }, index) => [key, index]));
  const rankOf = new Map(inOrder.map(({ key }, rank) => [key, rank]));
  const externals: TaskKey[] = [];
  const offsets = new Uint32Array(tasks.length + 1);
  const indices: number[] = [];
  for (const [index, { dependencies }] of tasks.entries()) {
    for (const key of dependencies) {
      let place = placeOf.get(key);
      if (place === undefined) {
        place = tasks.length + externals.push(key) - 1;
        placeOf.set(key, place);
      }
      indices.push(place);
    }
    offsets[index + 1] = indices.length;
  }
  return {
    keys: tasks.map(({ key }) => key),
    externals,
    rows: { offsets, indices: Uint32Array.from(indices) },
    ranks: Uint32Array.from(tasks, ({ key }) => rankOf.get(key) as number),
    producers: null,
    javascript: new Uint8Array(tasks.length).fill(1),
    annotations: tasks.map(annotationsOf),
    annotationOf: Int32Array.from(tasks, (_, index) => index),
    slabs: [specsOf(tasks)],
  };
}

function annotationsOf({ constraint, retries, priority }: Task): ReadonlyMap<string, unknown> {
  const { workers, allow_other_workers, resources } = constraint ?? {};
  const given = { workers, allow_other_workers, resources, retries, priority };
  return new Map(Object.entries(given).filter(([, value]) => value !== undefined));
}

function specsOf(tasks: readonly Task[]): MaterializedGraph["slabs"][number] {
  const specs = tasks.map(({ number }) => Pickled.of(packNumbers(number)).headerBytes);
  const offsets = new Uint32Array(tasks.length + 1);
  for (const [index, spec] of specs.entries()) {
    offsets[index + 1] = (offsets[index] as number) + spec.byteLength;
  }
  return { offsets, bytes: Buffer.concat(specs), references: null, buffers: null };
}
