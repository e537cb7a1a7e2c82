// States of tasks as people say them, and what colour they have. Dask's names stay what scheduler and
// programs use; one that is new here is shown as it is.
import type { Tone } from "../shell/parts.js";

interface Look {
  readonly words: string;
  readonly tone: Tone;
}

/** In the order in which a task goes through them. */
export const stateLooks: Readonly<Record<string, Look>> = {
  released: { words: "released", tone: "soft" },
  waiting: { words: "waiting for dependencies", tone: "waiting" },
  "no-worker": { words: "no suitable worker", tone: "warn" },
  queued: { words: "waiting for a worker", tone: "waiting" },
  processing: { words: "processing", tone: "running" },
  memory: { words: "done", tone: "done" },
  erred: { words: "failed", tone: "failed" },
  forgotten: { words: "forgotten", tone: "soft" },
};

export const lookOf = (state: string): Look => stateLooks[state] ?? { words: state, tone: "soft" };

/** With its colour beside it. */
export function State({ of: state }: { of: string }) {
  const { words, tone } = lookOf(state);
  return (
    <span class="state">
      <i class={tone} />
      {words}
    </span>
  );
}
