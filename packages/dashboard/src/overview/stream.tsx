// The task stream panel, which supplies the stream with the current time and the workers' names.
import { countOpenTasks, type Status } from "@acme/protocol/dashboard";
import { useEffect, useMemo, useState } from "preact/hooks";
import { useQueryClient } from "../shell/asking.js";
import { Panel, QueryResult } from "../shell/parts.js";
import { useTimeline } from "../stream/feed.js";
import { Legend } from "../stream/legend.js";
import { TaskStream } from "../stream/task-stream.js";

interface StreamProps {
  readonly status: Status;
  readonly availableHeight?: number;
}

export function Stream({ status, availableHeight = 360 }: StreamProps) {
  const timeline = useTimeline();
  const endMs = useAxisEndMs(status, timeline.answer?.lastMs ?? 0);
  const lanes = timeline.answer?.header.lanes;
  const nameOf = useMemo(() => {
    const names = new Map(lanes?.map(({ worker, name }) => [worker, name]));
    return (address: string) => names.get(address) ?? address;
  }, [lanes]);
  return (
    <Panel title="Task stream" aside={timeline.answer ? <Legend bars={timeline.answer} /> : null}>
      <QueryResult of={timeline}>
        {(bars) =>
          bars.lastMs === 0 ? (
            <p class="soft">Nothing has run yet. Tasks appear here as they run.</p>
          ) : (
            <TaskStream {...{ bars, endMs, nameOf, availableHeight }} />
          )
        }
      </QueryResult>
    </Panel>
  );
}

const frameMs = 250;

/**
 * Returns the end of the time axis, in ms since the scheduler started. It advances between responses, but
 * stops if they cease. On an idle cluster it stays at the last run, so that an overnight job is still
 * visible in the morning.
 */
function useAxisEndMs({ atMs, startedMs, tasks }: Status, lastMs: number): number {
  const { isRecorded } = useQueryClient().source;
  const isBusy = !isRecorded && countOpenTasks(tasks) > 0;
  const [elapsedMs, setElapsedMs] = useState(0);
  // Restart the interpolation with each response.
  useEffect(() => {
    setElapsedMs(0);
    if (!isBusy) return;
    const startMs = performance.now();
    const timer = setInterval(() => {
      const sinceResponseMs = performance.now() - startMs;
      if (sinceResponseMs < 1500) setElapsedMs(sinceResponseMs);
    }, frameMs);
    return () => clearInterval(timer);
  }, [atMs, isBusy]);
  return isBusy ? Math.max(lastMs, atMs - startedMs + elapsedMs) : lastMs;
}
