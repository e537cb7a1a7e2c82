// The top row of the overview: progress, throughput and memory use.
import { countOpenTasks, type Status } from "@acme/protocol/dashboard";
import type { ComponentChildren } from "preact";
import { useRef } from "preact/hooks";
import { bytes, count, duration, number, percent, rate } from "../shell/formats.js";
import { Meter, type Tone } from "../shell/parts.js";
import type { StreamBars } from "../stream/bars.js";
import { clusterProgress, countRan, tasksPerSecond, workUnit } from "./numbers.js";

interface HeadlineProps {
  readonly status: Status;
  /** The task stream of a report or a finished run. If set, throughput is averaged over the whole run. */
  readonly recorded: StreamBars | null;
}

export function Headline({ status, recorded }: HeadlineProps) {
  const { done, running, waiting, failed, all } = clusterProgress(status);
  const unit = workUnit(status);
  const perSecond = useSpeed(status);
  const { memory, threads } = status;
  const { usedBytes, limitBytes, spilledBytes } = memory;
  const average = recorded === null ? null : averageSpeed(status, recorded);
  return (
    <section class="panel headline">
      <p class="share">
        <b>{all === 0 ? "No tasks yet" : percent(done + failed, all)}</b>
        <Meter
          label={`${number(done)} done, ${number(running)} running, ${number(failed)} failed`}
          parts={[
            [done / all, "done"],
            [failed / all, "failed"],
            [running / all, "running"],
          ]}
        />
      </p>
      <dl>
        <Tile name="done" tone="done" value={number(done)} note={`of ${count(all, unit)}`} />
        <Tile
          name="running"
          tone="running"
          value={number(running)}
          note={`of ${count(threads, "thread")} busy`}
        />
        <Tile
          name="waiting"
          tone="waiting"
          value={number(waiting)}
          note={waitingReason(status, waiting)}
        />
        <Tile
          name="failed"
          tone={failed > 0 ? "failed" : undefined}
          value={number(failed)}
          note={failed > 0 ? <a href="#/failures">see why</a> : "none"}
        />
        <Tile name="time left" {...timeLeft(status, running + waiting)} />
        <Tile
          name={`${unit}s per second`}
          value={rate(average ?? perSecond)}
          note={average === null ? "now" : "on average"}
        />
        <Tile
          name="memory"
          value={bytes(usedBytes)}
          note={[
            limitBytes !== null && limitBytes > 0 ? `of ${bytes(limitBytes)}` : "",
            spilledBytes > 0 ? `${bytes(spilledBytes)} on disk` : "",
          ]
            .filter((text) => text !== "")
            .join(", ")}
        />
      </dl>
    </section>
  );
}

interface TileProps {
  readonly name: string;
  readonly value: string;
  readonly note?: ComponentChildren;
  readonly tone?: Tone | undefined;
}

/** One figure of the headline. `tone` matches its segment of the progress bar. */
const Tile = ({ name, value, note, tone }: TileProps) => (
  <div>
    <dt>
      {tone === undefined ? null : <i class={tone} />}
      {name}
    </dt>
    <dd>{value}</dd>
    <dd class="note">{note}</dd>
  </div>
);

/** Describes what most of the waiting tasks are waiting for. */
function waitingReason({ tasks, workerCount }: Status, waitingTotal: number): string {
  const { waiting = 0, queued = 0, "no-worker": noWorker = 0 } = tasks;
  if (workerCount === 0 && queued + noWorker > 0) return "for a worker";
  // Most of the waiting work consists of map calls that have not been submitted as tasks yet.
  if (waitingTotal > 2 * countOpenTasks(tasks)) return "to be submitted";
  if (waitingTotal === 0 || waiting + queued + noWorker === 0) return "";
  if (noWorker > waiting + queued) return "for a suitable worker";
  return waiting > queued ? "for dependencies" : "for a free thread";
}

function timeLeft(status: Status, openCount: number): Omit<TileProps, "name"> {
  const { timeLeftMs, workerCount, longest } = status;
  if (openCount === 0) return { value: "–", note: "nothing to do" };
  if (timeLeftMs !== null) return { value: duration(timeLeftMs), note: "about" };
  if (longest?.some((run) => run.isOverdue))
    return { value: "–", note: `a ${workUnit(status)} is overdue` };
  return { value: "–", note: workerCount === 0 ? "no workers" : "not known yet" };
}

const speedWindowMs = 5000;

/** Returns tasks per second, averaged over the last few seconds to smooth out noise. */
function useSpeed(status: Status): number | null {
  const recentStatuses = useRef<Status[]>([]);
  const { current } = recentStatuses;
  if (current.at(-1)?.atMs !== status.atMs) {
    const isSameScheduler = current[0]?.id === status.id;
    const recent = current.filter(
      ({ atMs }) => isSameScheduler && status.atMs - atMs <= speedWindowMs,
    );
    recentStatuses.current = [...recent, status];
  }
  return tasksPerSecond(recentStatuses.current[0], status);
}

function averageSpeed(status: Status, bars: StreamBars): number | null {
  const seconds = (bars.lastMs - bars.firstMs) / 1000;
  return seconds > 0 ? countRan(status) / seconds : null;
}
