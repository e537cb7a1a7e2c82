// The task stream panel, which supplies the stream with the current time and the workers' names.
import { openTasks, type Status } from "@acme/protocol/dashboard";
import { useEffect, useMemo, useState } from "preact/hooks";
import { useQueryClient } from "../shell/asking.js";
import { Answer, Panel } from "../shell/parts.js";
import { useTimeline } from "../stream/feed.js";
import { Legend } from "../stream/legend.js";
import { TaskStream } from "../stream/task-stream.js";

interface StreamProps {
  readonly status: Status;
  readonly workers: Status["workers"];
  readonly availableHeight?: number;
}

export function Stream({ status, workers, availableHeight = 360 }: StreamProps) {
  const timeline = useTimeline();
  const endMs = usePresent(status, timeline.answer?.lastMs ?? 0);
  const nameOf = useMemo(() => {
    const names = new Map(workers.map(({ address, name }) => [address, name]));
    return (address: string) => names.get(address) ?? address.replace(/^\w+:\/\//, "");
  }, [workers]);
  return (
    <Panel title="Task stream" aside={timeline.answer ? <Legend bars={timeline.answer} /> : null}>
      <Answer of={timeline}>
        {(bars) =>
          bars.lastMs === 0 ? (
            <p class="soft">Nothing has run yet. Tasks appear here as they run.</p>
          ) : (
            <TaskStream {...{ bars, endMs, nameOf, availableHeight }} />
          )
        }
      </Answer>
    </Panel>
  );
}

const frameMs = 250;

/**
 * Returns the end of the time axis, in ms since the scheduler started. It advances between responses, but
 * stops if they cease. On an idle cluster it stays at the last run, so that an overnight job is still
 * visible in the morning.
 */
function usePresent({ atMs, startedMs, tasks }: Status, lastMs: number): number {
  const { isRecorded } = useQueryClient().source;
  const isAtWork = !isRecorded && openTasks(tasks) > 0;
  const [passedMs, setPassedMs] = useState(0);
  // Restart the interpolation with each response.
  useEffect(() => {
    setPassedMs(0);
    if (!isAtWork) return;
    const begin = performance.now();
    const timer = setInterval(() => {
      const passed = performance.now() - begin;
      if (passed < 1500) setPassedMs(passed);
    }, frameMs);
    return () => clearInterval(timer);
  }, [atMs, isAtWork]);
  return isAtWork ? Math.max(lastMs, atMs - startedMs + passedMs) : lastMs;
}
