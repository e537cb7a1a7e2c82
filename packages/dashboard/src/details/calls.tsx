// The details page for a task that belongs to a map. Such a task makes one call or a batch of calls, and `Calls`
// shows the number, inputs and traceback of each. task.tsx shows all other tasks.
import { type CallDetails, callsOfKey, type TaskDetails } from "@acme/protocol/dashboard";
import type { ComponentChildren } from "preact";
import { clock, count, duration, taskName } from "../shell/formats.js";
import { DetailList, FunctionName, WorkerLink } from "../shell/parts.js";
import { linkTo } from "../shell/views.js";
import { TextSection } from "./failures.js";
import { State } from "./states.js";

export function Calls({ of: task, calls }: { of: TaskDetails; calls: readonly CallDetails[] }) {
  const callCount = callsOfKey(task.key)?.count ?? 1;
  const hasEnded = task.state === "memory" || task.state === "erred" || task.state === "forgotten";
  const workers = task.workers.map((address) => <WorkerLink key={address} address={address} />);
  return (
    <>
      <h1>{taskName(task.key).replace(/^call/, "Call")}</h1>
      <p class="why">
        {task.state === "forgotten" ? "No longer running." : <State of={task.state} />}
        {"\n"}
        {task.why}
      </p>
      <DetailList
        of={[
          ["Function", <FunctionName name={task.function} />],
          ...(workers.length === 0 ? [] : [["Worker", workers] as const]),
        ]}
      />
      {callCount === 1 ? null : (
        <p class="soft batch">
          This bar is a batch of up to {count(callCount, "call")}.{" "}
          {hasEnded && calls.length > 0 ? "Its failed and slowest calls come first." : ""}
        </p>
      )}
      {calls.map((call) => (
        <section key={call.index} class="incident">
          {callCount === 1 ? null : <h2>Call {call.index}</h2>}
          <Call of={call} />
        </section>
      ))}
      {calls.some(({ inputs, durationMs }) => inputs !== "" || durationMs !== null) ? null : (
        <p class="soft batch">
          The map has not reported these inputs, or they are no longer kept. Its report has every
          call.
        </p>
      )}
      {task.state === "erred" ? (
        <a href={linkTo("failures", { function: task.function })}>
          All failures of {task.function}
        </a>
      ) : null}
    </>
  );
}

function Call({ of: { inputs, durationMs, traceback, failure } }: { of: CallDetails }) {
  const details: [string, ComponentChildren][] = [];
  if (durationMs !== null) details.push(["Duration", duration(durationMs)]);
  if (failure) details.push(["Failed at", clock(failure.atMs)]);
  if (failure?.log) details.push(["Log file", <code>{failure.log}</code>]);
  return (
    <>
      <DetailList of={details} />
      <div class="wrapped">
        <TextSection title="Inputs" text={inputs} />
      </div>
      <TextSection
        title="Traceback"
        text={failure?.traceback || traceback || (failure?.error ?? null)}
      />
      <TextSection title="Last output" text={failure?.output ?? null} />
    </>
  );
}
