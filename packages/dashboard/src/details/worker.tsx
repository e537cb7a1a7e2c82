// The details of one worker: why it is idle, its tasks and results, its past load and its log.
import type { WorkerDetails } from "@acme/protocol/dashboard";
import { LogLines } from "../events/log-lines.js";
import { useAnswer, useQueryClient } from "../shell/asking.js";
import { bytes, count, number, rate } from "../shell/formats.js";
import { DetailList, FunctionName, QueryResult } from "../shell/parts.js";
import { Steady } from "../shell/steady.js";
import { RelatedTaskLinks } from "./task.js";
import { byteSteps, TimeChart } from "./time-chart.js";

/** Shows the worker `?address=…`. The optional `&at=…` scrolls the log to that time. */
export function WorkerView({ query }: { query: URLSearchParams }) {
  const address = query.get("address") ?? "";
  const queryState = useAnswer("worker.json", { address }, 2000);
  const at = query.get("at");
  return (
    <div class="details">
      {queryState.answer === undefined ? <h1>{address}</h1> : null}
      <QueryResult of={queryState}>
        {(worker) => <Worker of={worker} aroundMs={at === null ? undefined : Number(at)} />}
      </QueryResult>
    </div>
  );
}

const formatPercent = (value: number | null): string => (value === null ? "–" : `${rate(value)} %`);

function Worker({ of, aroundMs }: { of: WorkerDetails; aroundMs: number | undefined }) {
  const { worker, idle, executing, holds, history, log } = of;
  return (
    <>
      <h1>{worker.name}</h1>
      <p class="soft">{worker.address}</p>
      <Steady>
        <p class="why">
          <b>{worker.status === "running" ? (idle === null ? "Busy." : "Idle.") : worker.status}</b>{" "}
          {idle}
        </p>
      </Steady>
      <DetailList
        of={[
          ["Threads", number(worker.threads)],
          ["Running", count(worker.executing, "task")],
          ["Assigned", count(worker.processing, "task")],
          ...(worker.cpuPercent === null
            ? []
            : [["CPU", formatPercent(worker.cpuPercent)] as const]),
          ["Memory", `${bytes(worker.memoryBytes)} of ${bytes(worker.memoryLimitBytes)}`],
          ["Managed memory", bytes(worker.heldBytes)],
          ["Spilled to disk", bytes(worker.spilledBytes)],
        ]}
      />
      {history.atMs.length > 1 ? (
        <section class="charts">
          <TimeChart
            title="Memory"
            history={history}
            column="memoryBytes"
            format={bytes}
            steps={byteSteps}
            most={1}
          />
          {worker.cpuPercent === null ? (
            <TimeChart
              title="Busy threads"
              history={history}
              column="busyThreads"
              format={rate}
              most={worker.threads}
            />
          ) : (
            <TimeChart
              title="CPU"
              history={history}
              column="cpuPercent"
              format={formatPercent}
              most={100}
            />
          )}
        </section>
      ) : null}
      <Steady>
        <RelatedTaskLinks title="Assigned tasks" of={executing} none="No tasks." />
      </Steady>
      <Steady>
        <StoredResults of={holds} />
      </Steady>
      <section>
        <h2>Log</h2>
        <Log of={log} aroundMs={aroundMs} />
      </section>
    </>
  );
}

function StoredResults({ of: holds }: { of: WorkerDetails["holds"] }) {
  return (
    <section>
      <h2>Stored results</h2>
      {holds.length === 0 ? (
        <p class="soft">No results.</p>
      ) : (
        <table>
          <thead>
            <tr>
              <th>function</th>
              <th>results</th>
              <th>size</th>
            </tr>
          </thead>
          <tbody>
            {holds.map((one) => (
              <tr key={one.function}>
                <td>
                  <FunctionName name={one.function} />
                </td>
                <td>{number(one.count)}</td>
                <td>{bytes(one.bytes)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}

function Log(props: { of: WorkerDetails["log"]; aroundMs: number | undefined }) {
  const { isRecorded } = useQueryClient().source;
  if (props.of === null) {
    return (
      <p class="soft">
        {isRecorded ? "Reports do not include worker logs." : "The worker is not responding."}
      </p>
    );
  }
  if (props.of.length === 0) return <p class="soft">The log is empty.</p>;
  return <LogLines of={props.of} aroundMs={props.aroundMs} />;
}
