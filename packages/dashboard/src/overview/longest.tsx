// Lists the longest-running tasks and calls with their inputs, to help find the call that delays a map.
import type { LongRun, Status } from "@acme/protocol/dashboard";
import { duration } from "../shell/formats.js";
import { FunctionName, Panel, TaskLink, WorkerLink } from "../shell/parts.js";
import { Steady } from "../shell/steady.js";
import { linkTo } from "../shell/views.js";
import { workUnit } from "./numbers.js";

/** The most tasks that the scheduler lists. */
const maxRows = 10;

/** Pads the table with blank rows, so that its height stays the same as tasks enter and leave the list. */
export function LongestRunning({ status }: { status: Status }) {
  const { longest: runs = [], threads, workers } = status;
  const blankCount = Math.max(0, Math.min(maxRows, threads) - runs.length);
  const nameOf = (address: string) =>
    workers.find((one) => one.address === address)?.name ?? address;
  return (
    <Panel title="Longest running" class="whole" aside="for a second or more">
      <Steady>
        <table class="longest">
          <thead>
            <tr>
              <th>function</th>
              <th class="text">{workUnit(status)}</th>
              <th class="text inputs">inputs</th>
              <th>elapsed</th>
              <th>typical</th>
              <th class="text">worker</th>
            </tr>
          </thead>
          <tbody>
            {runs.map((run) => (
              <Row key={run.key} run={run} workerName={nameOf(run.worker)} />
            ))}
            {Array.from({ length: blankCount }, (_, at) => (
              <tr key={at}>
                <td class="soft">–</td>
                <td />
                <td />
                <td />
                <td />
                <td />
              </tr>
            ))}
          </tbody>
        </table>
      </Steady>
    </Panel>
  );
}

function Row({ run, workerName }: { run: LongRun; workerName: string }) {
  const { key, call, inputs, runningMs, usualMs, isOverdue } = run;
  return (
    <tr>
      <td>
        <FunctionName name={run.function} />
      </td>
      <td class="text">
        {call === null ? (
          <TaskLink taskKey={key} />
        ) : (
          <a href={linkTo("task", { key })}>call {call}</a>
        )}
      </td>
      <td class="text inputs" title={inputs ?? ""}>
        <bdi>{inputs}</bdi>
      </td>
      <td class={isOverdue ? "warn" : ""}>
        {duration(runningMs)}
        {isOverdue ? ", overdue" : ""}
      </td>
      <td>{duration(usualMs)}</td>
      <td class="text">
        <WorkerLink address={run.worker} name={workerName} />
      </td>
    </tr>
  );
}
