// Drives the client's state machine (`core/step.ts`) with `TurnLoop`. Merges consecutive key events of the
// same type, since futures are created and released one at a time.
import { TurnLoop } from "@acme/comm";
import type { TaskKey } from "@acme/protocol";
import {
  type ClientEvent,
  type ClientOutbox,
  newOutbox,
  newState,
  step,
  validate,
} from "../core/index.js";

type KeysEvent = Extract<ClientEvent, { type: "desired" | "released" | "wanted" }>["type"];

export class StepLoop extends TurnLoop<ClientEvent, ClientOutbox> {
  constructor(identity: Parameters<typeof newState>[0], execute: (out: ClientOutbox) => void) {
    const state = newState(identity);
    const shouldValidate = process.env.ACME_VALIDATE === "1";
    super({
      step: (events, nowMs) => {
        const out = newOutbox();
        step(state, events, nowMs, out);
        if (shouldValidate) validate(state);
        return out;
      },
      act: execute,
      // The connection keeps the process alive when needed, so the loop's timers need not.
      keepsAlive: false,
    });
  }

  /** Like {@link post}; keys of one kind in a row become one event. */
  postKeys(type: KeysEvent, keys: readonly TaskKey[]): void {
    const { last } = this;
    if (last?.type === type) for (const key of keys) (last.keys as TaskKey[]).push(key);
    else this.post({ type, keys: [...keys] });
  }
}
