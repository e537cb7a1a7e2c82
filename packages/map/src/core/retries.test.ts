// The attempts of a call that is killed at the time limit under several coordinators.
import { expect, test } from "vitest";
import { type MapEvent, MapOutbox, MapState } from "./state.js";
import { step } from "./step.js";

function killedAfter(lostAttempts: number): MapOutbox {
  const retries = { max: 2, backoffMs: 0, backoffMaxMs: 0, backoffFactor: 1, memoryFactor: 1 };
  const limits = { maxInFlight: null, parallelism: null, memoryBytes: null };
  const state = new MapState({ onError: "throw", retries, ...limits });
  const post = (...events: MapEvent[]) => {
    const out = new MapOutbox();
    step(state, events, 0, out);
    return out;
  };
  post();
  post({ type: "arrived", indexes: [0], pulled: 1 }, { type: "source-ended" });
  const fault = { code: "CALL_KILLED", death: null, memory: null, payload: null };
  return post({ type: "killed", index: 0, size: undefined, fault, lostAttempts });
}

test("the attempts that a call lost under earlier coordinators count", () => {
  expect(killedAfter(1).send).toMatchObject([{ attempt: 2 }]);
  expect(killedAfter(2).send).toMatchObject([{ attempt: 3 }]);
  expect(killedAfter(3).outcomes).toMatchObject([{ status: "failed", attempts: 3 }]);
});
