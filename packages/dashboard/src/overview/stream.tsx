// The task stream with what it needs to know of the cluster: the present, and the names of workers.
import { openTasks, type Status } from "@acme/protocol/dashboard";
import { useEffect, useMemo, useState } from "preact/hooks";
import { useInquirer } from "../shell/asking.js";
import { Answer, Panel } from "../shell/parts.js";
import { useTimeline } from "../stream/feed.js";
import { Legend } from "../stream/legend.js";
import { TaskStream } from "../stream/task-stream.js";

interface StreamProps {
  readonly status: Status;
  readonly workers: Status["workers"];
  readonly room?: number;
}

export function Stream({ status, workers, room = 360 }: StreamProps) {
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
            <TaskStream {...{ bars, endMs, nameOf, room }} />
          )
        }
      </Answer>
    </Panel>
  );
}

const frameMs = 250;

/**
 * Since the start of the scheduler. It goes on between two answers, but not without any; when nothing is left
 * to do it stays at the last run, so that one who comes in the morning sees the night.
 */
function usePresent({ atMs, startedMs, tasks }: Status, lastMs: number): number {
  const { isRecorded } = useInquirer().source;
  const isAtWork = !isRecorded && openTasks(tasks) > 0;
  const [passedMs, setPassedMs] = useState(0);
  // It begins anew with each answer.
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
