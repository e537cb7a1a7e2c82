// A call that is killed for lack of free memory runs again beside fewer, without using up retries.
import { expect, it } from "vitest";
import { type Fault, type MapEvent, MapOutbox, MapState, validate } from "./state.js";
import { step } from "./step.js";

const retries = { max: 0, backoffMs: 1, backoffMaxMs: 1, backoffFactor: 1, memoryFactor: 2 };
const rules = {
  onError: "continue",
  maxInFlight: null,
  parallelism: 4,
  memoryBytes: null,
} as const;

it("sends fewer tasks after a kill, and more again once they have fitted", () => {
  const state = new MapState({ ...rules, retries, sharesMemory: true });
  const apply = (event: MapEvent) => {
    const out = new MapOutbox();
    step(state, [event], 0, out);
    validate(state);
    return out;
  };
  const endOldest = (fault?: Fault) => {
    const [taskId, { indexes }] = [...state.tasks][0] as [number, { indexes: readonly number[] }];
    const call = { index: indexes[0] as number, durationMs: 5_000 };
    const end = fault
      ? { ...call, ok: false as const, fault }
      : { ...call, ok: true as const, payload: 0 };
    return apply({ type: "task-ended", taskId, ends: [end] });
  };
  apply({ type: "arrived", indexes: Array.from({ length: 100 }, (_, at) => at), pulled: 0 });
  const killed = endOldest({ code: null, death: null, memory: null, crowdedAmong: 4, payload: 0 });
  expect([killed.outcomes, killed.send, state.tasks.size]).toEqual([[], [], 3]);
  expect(endOldest().send).toMatchObject([{ indexes: [0], attempt: 2 }]);
  for (let count = 0; count < 30; count++) endOldest();
  expect([state.tasks.size, state.crowding]).toEqual([4, undefined]);
});
