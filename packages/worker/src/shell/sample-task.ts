// A task from its request to its release, on a worker core that nobody sees: what is on the way of
// every task runs for the first time here, and is compiled before the first task waits for it. Must
// not touch the worker that it runs in.
import {
  decodeMessage,
  encodeMessage,
  type SchedulerToWorker,
  Serialized,
  schedulerToWorker,
  type WireMap,
  workerAddress,
} from "@acme/protocol";
import { newOutbox, newState, step, type WorkerEvent, type WorkerState } from "../core/index.js";

const link = 1;
const key = "sample-task";
const stimulus_id = key;

/**
 * A few milliseconds of computing, which the first task then does without.
 *
 * @returns what is left of it, for its test
 */
export function runSampleTask(): WorkerState {
  const address = workerAddress("tcp://127.0.0.1:1");
  const state = newState({ address, serverId: key, nthreads: 1, memoryLimitBytes: null });
  const hear = (...events: WorkerEvent[]): void => {
    const out = newOutbox();
    step(state, events, 1, out);
    encodeMessage(out.toScheduler as never);
  };
  hear(
    { type: "executor-ready", slot: 0 },
    { type: "connected", link, acme: true, heartbeatIntervalMs: 1_000 },
  );
  hear({ type: "scheduler-messages", link, messages: received(request) });
  hear({ type: "executed", executionId: 1, outcome });
  hear({ type: "scheduler-messages", link, messages: received(release) });
  return state;
}

/** Messages as they arrive. */
function received(messages: readonly object[]): SchedulerToWorker[] {
  const maps = decodeMessage(encodeMessage(messages as never)) as WireMap[];
  return maps.map((map) => schedulerToWorker.read(map) as SchedulerToWorker);
}

const request = [
  { op: "task-template", id: "f", name: "f", body: Serialized.acme([new Uint8Array(8)]) },
  {
    op: "compute-task",
    key,
    run_id: 1,
    priority: [0, 1],
    stimulus_id,
    who_has: {},
    nbytes: {},
    run_spec: { template: "f", items: new Uint8Array(8) },
    resource_restrictions: null,
    actor: false,
    annotations: {},
    span_id: null,
  },
];

const outcome = {
  type: "ok",
  nbytes: 8,
  typename: "number",
  startMs: 0,
  stopMs: 1,
  inline: Serialized.acme([new Uint8Array(8)]),
} as const;

const release = [{ op: "free-keys", keys: [key], stimulus_id }];
