// Runs small graphs on a scheduler of its own in this thread, so that the way of a task through the
// code is compiled before anybody waits for one: a shuffle then takes 108 µs of processor time a task
// instead of 192. The scheduler that people use shares the code and nothing else. Local clusters do
// without, since their first result would have to share the processor.
import { Turn } from "../core/engine/turn.js";
import { newOutbox, newState } from "../core/index.js";
import { startScheduler } from "../shell/scheduler-server.js";
import { FakeClient } from "./fake-client.js";
import { startFakeWorker } from "./fake-worker.js";
import { allGraphs, firstGraphs, type WarmUpGraph } from "./graphs.js";
import { warmUpLimits } from "./limits.js";

/**
 * What V8 has compiled for a class is thrown away when a collection of garbage finds no object of it,
 * and the scheduler that rests has none. So what warmed up last stays, tasks and all.
 */
const kept: object[] = [];

/**
 * @param isOver - asked before each graph: real work warms up as well, and has precedence
 * @param totalMs - no graph is begun later than this
 * @returns how many graphs were computed
 */
export async function warmUp(
  isOver: () => boolean,
  totalMs: number = warmUpLimits.totalMs,
): Promise<number> {
  const untilMs = performance.now() + totalMs;
  const goesOn = () => !isOver() && performance.now() < untilMs;
  let computed = 0;
  // On two schedulers: code that has seen only one of them does not fit the next.
  for (const graphs of [firstGraphs(), allGraphs()]) {
    if (goesOn()) computed += await liveOnce(graphs, goesOn);
  }
  return computed;
}

/** Runs graphs on a new scheduler. */
async function liveOnce(graphs: Iterable<WarmUpGraph>, goesOn: () => boolean): Promise<number> {
  const scheduler = await startScheduler({ listen: ["inproc://"], logLevel: "silent" });
  try {
    for (let i = 0; i < warmUpLimits.workers; i++) {
      await startFakeWorker(scheduler.address, `warm-up-${i}`);
    }
    const client = await FakeClient.connect(scheduler.address);
    let computed = 0;
    for (const graph of graphs) {
      if (!goesOn()) break;
      await client.compute(graph);
      computed += 1;
    }
    return computed;
  } finally {
    await scheduler.close();
    kept.splice(0, kept.length, scheduler, new Turn(newState({ id: "warm-up" }), newOutbox(), 0));
  }
}
