// Charts of the cluster's busy threads, throughput and memory over time.
import type { Status } from "@acme/protocol/dashboard";
import { byteSteps, TimeChart } from "../details/time-chart.js";
import { useAnswer } from "../shell/asking.js";
import { bytes, number, rate } from "../shell/formats.js";
import { QueryResult } from "../shell/parts.js";
import { workUnit } from "./numbers.js";

export function HistoryCharts({ status }: { status: Status }) {
  const { threads, memory } = status;
  return (
    <QueryResult of={useAnswer("history.json", {}, 5000)}>
      {(history) =>
        history.atMs.length < 2 ? (
          <p class="soft">Charts appear when the first worker connects.</p>
        ) : (
          <div class="charts">
            <TimeChart
              title="Busy threads"
              history={history}
              column="busyThreads"
              format={number}
              most={threads}
            />
            <TimeChart
              title={workUnit(status) === "call" ? "Calls per second" : "Tasks per second"}
              history={history}
              column="tasksPerSecond"
              format={rate}
              most={1}
            />
            <TimeChart
              title="Memory"
              history={history}
              column="memoryBytes"
              format={bytes}
              steps={byteSteps}
              most={memory.limitBytes ?? 1}
            />
          </div>
        )
      }
    </QueryResult>
  );
}
