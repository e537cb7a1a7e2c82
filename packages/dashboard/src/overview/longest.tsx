// Lists the longest-running tasks and calls with their inputs, to help find the call that delays a map.
import type { LongRun } from "@acme/protocol/dashboard";
import { duration } from "../shell/formats.js";
import { FunctionName, Panel, TaskLink, WorkerLink } from "../shell/parts.js";
import { linkTo } from "../shell/views.js";

export function LongestRunning({ of: runs }: { of: readonly LongRun[] }) {
  if (runs.length === 0) return null;
  return (
    <Panel title="Longest running">
      <table class="longest">
        <thead>
          <tr>
            <th>function</th>
            <th class="text">task</th>
            <th class="text">inputs</th>
            <th>elapsed</th>
            <th>typical</th>
            <th class="text">worker</th>
          </tr>
        </thead>
        <tbody>
          {runs.map(({ key, function: name, call, inputs, runningMs, usualMs, ...run }) => (
            <tr key={key}>
              <td>
                <FunctionName name={name} />
              </td>
              <td class="text">
                {call === null ? (
                  <TaskLink taskKey={key} />
                ) : (
                  <a href={linkTo("task", { key })}>call {call}</a>
                )}
              </td>
              <td class="text inputs">{inputs}</td>
              <td class={run.isOverdue ? "warn" : ""}>
                {duration(runningMs)}
                {run.isOverdue ? ", overdue" : ""}
              </td>
              <td>{duration(usualMs)}</td>
              <td class="text">
                <WorkerLink address={run.worker} />
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </Panel>
  );
}
