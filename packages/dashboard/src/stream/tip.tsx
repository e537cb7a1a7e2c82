// The task stream's tooltip.
import { count, duration, number } from "../shell/formats.js";
import type { Bar, StreamBars } from "./bars.js";
import type { Row, Rows } from "./rows.js";
import { tickLabel } from "./window.js";

export interface HoverTarget {
  readonly x: number;
  readonly y: number;
  readonly atMs: number;
  readonly row: Row;
  /** Null if there is no bar here, or if the row combines several threads. */
  readonly bar: Bar | null;
}

interface TipProps {
  readonly hovered: HoverTarget;
  readonly bars: StreamBars;
  readonly rows: Rows;
  readonly nameOf: (address: string) => string;
  readonly width: number;
}

const tipWidth = 340;

export function StreamTip({ hovered, bars, rows, nameOf, width }: TipProps) {
  const { x, y, row, bar, atMs } = hovered;
  const [firstWorker = ""] = row.workers;
  const position = {
    left: `${Math.max(0, Math.min(x + 12, width - tipWidth))}px`,
    top: `${y + 16}px`,
  };
  if (row.lane < 0) {
    return (
      <div class="tip" style={position}>
        <BusyThreads of={bars.busyAt(rows, row, atMs)} row={row} />
        <p class="soft">
          {row.workers.length === 1
            ? nameOf(firstWorker)
            : `${count(row.workers.length, "worker")} from ${nameOf(firstWorker)} on`}
          , at {tickLabel(bars.header.startMs + atMs, 1000)}
        </p>
      </div>
    );
  }
  return (
    <div class="tip" style={position}>
      {bar === null ? <p>Nothing ran here.</p> : <BarDetails bar={bar} bars={bars} />}
      <p class="soft">
        {nameOf(firstWorker)}
        {row.thread >= 0 ? `, thread ${row.thread + 1}` : ""}
      </p>
    </div>
  );
}

const activityLabels: Readonly<Record<Bar["kind"], string>> = {
  compute: "",
  failed: "failed",
  waiting: "waiting for subtasks",
  transfer: "fetched from other workers",
  "disk-read": "read from disk",
  "disk-write": "written to disk",
  serialize: "serialized for transfer",
  deserialize: "unpacked",
};

function BarDetails({ bar, bars }: { bar: Bar; bars: StreamBars }) {
  const { functions, submitters, startMs } = bars.header;
  const submitter = functions[submitters[bar.function] ?? -1];
  const { kind, failed, isRunning, durationMs } = bar;
  const runs = bar.count > 1 ? `${number(bar.count)} short runs` : "";
  const failures = kind !== "failed" && failed > 0 ? `${number(failed)} of them failed` : "";
  const description = [activityLabels[kind], runs, failures]
    .filter((text) => text !== "")
    .join(", ");
  return (
    <>
      <b>{functions[bar.function] ?? "unknown function"}</b>
      {description === "" ? null : <p class={kind === "failed" ? "failed" : ""}>{description}</p>}
      <p>
        {duration(durationMs)}
        {isRunning ? " so far" : ""}, from {tickLabel(startMs + bar.startMs, 1000)}
      </p>
      {submitter === undefined ? null : <p>submitted by tasks of {submitter}</p>}
    </>
  );
}

function BusyThreads({ of, row }: { of: readonly (readonly [string, number])[]; row: Row }) {
  const busy = of.reduce((sum, [, threads]) => sum + threads, 0);
  return (
    <>
      <b>
        {number(busy)} of {count(row.threads, "thread")} busy
      </b>
      {of.map(([name, threads]) => (
        <p key={name}>
          {number(threads)} {name}
        </p>
      ))}
    </>
  );
}
