// The labels and colours of Dask's task states. An unknown state is shown under its own name.
import type { Tone } from "../shell/parts.js";

interface StateStyle {
  readonly label: string;
  readonly tone: Tone;
}

/** The label and colour of each state, in the order in which a task goes through the states. */
export const stateStyles: Readonly<Record<string, StateStyle>> = {
  released: { label: "released", tone: "soft" },
  waiting: { label: "waiting for dependencies", tone: "waiting" },
  "no-worker": { label: "no suitable worker", tone: "warn" },
  queued: { label: "waiting for a worker", tone: "waiting" },
  processing: { label: "processing", tone: "running" },
  memory: { label: "done", tone: "done" },
  erred: { label: "failed", tone: "failed" },
  forgotten: { label: "forgotten", tone: "soft" },
};

export const getStateStyle = (state: string): StateStyle =>
  stateStyles[state] ?? { label: state, tone: "soft" };

/** Shows a state's label beside its colour. */
export function State({ of: state }: { of: string }) {
  const { label, tone } = getStateStyle(state);
  return (
    <span class="state">
      <i class={tone} />
      {label}
    </span>
  );
}
