// The details of one task: its state and the reason for it, its dependencies and dependents, its workers
// and its history.
import type { RelatedTasks, TaskDetails } from "@acme/protocol/dashboard";
import { useEffect } from "preact/hooks";
import { useAnswer } from "../shell/asking.js";
import { bytes, count, taskName } from "../shell/formats.js";
import {
  DetailList,
  FunctionName,
  MoreItems,
  Notices,
  QueryResult,
  TaskLink,
  WorkerLink,
} from "../shell/parts.js";
import { linkTo } from "../shell/views.js";
import { Calls } from "./calls.js";
import { IncidentDetails } from "./failures.js";
import { taskIncident } from "./incidents.js";
import { State } from "./states.js";

/** Shows the task `?key=…`. The query may instead identify a bar of the task stream, as for `task.json`. */
export function TaskView({ query }: { query: URLSearchParams }) {
  const queryState = useAnswer("task.json", Object.fromEntries(query));
  const key = queryState.answer?.key;
  // If the URL identifies a bar, replace it with the task's key. As the stream advances, the same bar
  // position may come to mean another task.
  useEffect(() => {
    if (key !== undefined && !query.has("key")) location.replace(linkTo("task", { key }));
  }, [key, query]);
  return (
    <div class="details">
      {queryState.answer === undefined ? <h1>{taskName(query.get("key") ?? "Task")}</h1> : null}
      <QueryResult of={queryState}>
        {(task) => (task.calls ? <Calls of={task} calls={task.calls} /> : <Task of={task} />)}
      </QueryResult>
    </div>
  );
}

function Task({ of: task }: { of: TaskDetails }) {
  return (
    <>
      <h1>{task.key}</h1>
      <p class="why">
        <State of={task.state} />
        {"\n"}
        {task.why}
      </p>
      <DetailList
        of={[
          ["Function", <FunctionName name={task.function} />],
          ...(task.resultBytes === null ? [] : [["Result", bytes(task.resultBytes)] as const]),
          [
            task.state === "processing"
              ? "Running on"
              : task.state === "erred"
                ? "Failed on"
                : "Stored on",
            task.workers.length === 0
              ? "no worker"
              : task.workers.map((address) => <WorkerLink key={address} address={address} />),
          ],
        ]}
      />
      {task.failure === null ? null : (
        <section>
          <h2>Failure</h2>
          <IncidentDetails of={taskIncident(task.failure, 0)} isOwn />
          <a href={linkTo("failures", { function: task.function })}>
            All failures of {task.function}
          </a>
        </section>
      )}
      <RelatedTaskLinks title="Dependencies" of={task.dependencies} none="No dependencies." />
      <RelatedTaskLinks title="Dependents" of={task.dependents} none="No dependents." />
      <section>
        <h2>State transitions</h2>
        {task.story.length === 0 ? (
          <p class="soft">No transitions are recorded.</p>
        ) : (
          <Notices of={task.story} />
        )}
      </section>
    </>
  );
}

/** Links to other tasks, with their states. */
export function RelatedTaskLinks(props: { title: string; of: RelatedTasks; none: string }) {
  const { count: total, tasks } = props.of;
  return (
    <section>
      <h2>
        {props.title} {total > 0 ? <span class="soft">{count(total, "task")}</span> : null}
      </h2>
      {total === 0 ? <p class="soft">{props.none}</p> : null}
      <ul class="related">
        {tasks.map(({ key, state }) => (
          <li key={key}>
            <TaskLink taskKey={key} /> <State of={state} />
          </li>
        ))}
      </ul>
      <MoreItems shown={tasks.length} of={total} noun="task" />
    </section>
  );
}
