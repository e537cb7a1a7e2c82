// The labels and colours of Dask's task states. An unknown state is shown under its own name.
import type { Tone } from "../shell/parts.js";

interface StateStyle {
  readonly words: string;
  readonly tone: Tone;
}

/** The label and colour of each state, in the order in which a task goes through the states. */
export const stateStyles: Readonly<Record<string, StateStyle>> = {
  released: { words: "released", tone: "soft" },
  waiting: { words: "waiting for dependencies", tone: "waiting" },
  "no-worker": { words: "no suitable worker", tone: "warn" },
  queued: { words: "waiting for a worker", tone: "waiting" },
  processing: { words: "processing", tone: "running" },
  memory: { words: "done", tone: "done" },
  erred: { words: "failed", tone: "failed" },
  forgotten: { words: "forgotten", tone: "soft" },
};

export const styleOf = (state: string): StateStyle =>
  stateStyles[state] ?? { words: state, tone: "soft" };

/** Shows a state's label beside its colour. */
export function State({ of: state }: { of: string }) {
  const { words, tone } = styleOf(state);
  return (
    <span class="state">
      <i class={tone} />
      {words}
    </span>
  );
}
