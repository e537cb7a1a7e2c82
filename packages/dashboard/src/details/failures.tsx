// The failures view: the kinds of errors, most frequent first, and each failure with its details. Failures
// are listed oldest first, so that new ones do not move the entry being read.
import { errorHeadline } from "@acme/protocol/dashboard";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { useAnswer, useFunctionColours } from "../shell/asking.js";
import { clock, count, number } from "../shell/formats.js";
import {
  DetailList,
  FunctionName,
  Panel,
  Preformatted,
  SearchField,
  TaskLink,
  WorkerLink,
} from "../shell/parts.js";
import { linkTo } from "../shell/views.js";
import {
  countFailures,
  groupByKind,
  type Incident,
  type IncidentKind,
  listIncidents,
  matchesSearch,
} from "./incidents.js";

const pageSize = 100;

/** Shows the failures, optionally filtered by `?function=…` or `?kind=…`. */
export function FailuresView({ query }: { query: URLSearchParams }) {
  const tasks = useAnswer("failures.json", { calls: "all" }, 2000);
  const status = useAnswer("status.json");
  const [text, setText] = useState("");
  const [isLatestFirst, setLatestFirst] = useState(false);
  useFunctionColours(tasks.answer?.failures.map((one) => one.function));
  const problem = tasks.error ?? status.error;
  if (tasks.answer === undefined || status.answer === undefined) {
    return <p class={problem ? "failed" : "soft"}>{problem ?? "Loading…"}</p>;
  }
  const { maps } = status.answer;
  const allIncidents = listIncidents(tasks.answer, maps);
  const failedCounts = countFailures(tasks.answer, maps);
  const total = failedCounts.tasks + failedCounts.calls;
  if (total === 0) return <NoFailures />;
  const kind = query.get("kind");
  const functionFilter = query.get("function");
  const matchingIncidents = allIncidents.filter(
    (one) =>
      (kind === null || one.kind === kind) &&
      (functionFilter === null || one.function === functionFilter) &&
      matchesSearch(one, text),
  );
  if (isLatestFirst) matchingIncidents.reverse();
  return (
    <>
      <ErrorKindsTable
        of={groupByKind(allIncidents, maps)}
        chosen={kind}
        total={total}
        skipped={status.answer.totals.skipped}
      />
      <Panel
        title={
          kind === null && functionFilter === null
            ? "All failures"
            : `Failures: ${kind ?? functionFilter}`
        }
        aside={count(matchingIncidents.length, "failure")}
      >
        <div class="tools">
          <SearchField
            what="errors, stacks, arguments, keys"
            label="failures"
            text={text}
            onChange={setText}
          />
          <button
            type="button"
            aria-pressed={isLatestFirst}
            onClick={() => setLatestFirst(!isLatestFirst)}
          >
            Latest first
          </button>
          {kind === null && functionFilter === null ? null : (
            <a href={linkTo("failures")}>Show all</a>
          )}
        </div>
        <Incidents
          key={`${kind} ${functionFilter} ${text} ${isLatestFirst}`}
          of={matchingIncidents}
        />
        {total > allIncidents.length ? (
          <p class="soft">
            {count(total - allIncidents.length, "other failure")} occurred, for which no details
            were kept.
          </p>
        ) : null}
      </Panel>
    </>
  );
}

const NoFailures = () => (
  <Panel title="Failures">
    <p>Nothing has failed.</p>
    <p class="soft">Failed tasks and map calls appear here, with their errors and stack traces.</p>
  </Panel>
);

function ErrorKindsTable(props: {
  of: readonly IncidentKind[];
  chosen: string | null;
  total: number;
  skipped: number;
}) {
  return (
    <Panel
      title="Failures"
      aside={`${count(props.total, "failure")}, ${count(props.of.length, "kind")} of error`}
    >
      <table class="kinds">
        <thead>
          <tr>
            <th>count</th>
            <th class="text">function</th>
            <th class="text">error</th>
            <th>first</th>
            <th>last</th>
            <th>workers</th>
          </tr>
        </thead>
        <tbody>
          {props.of
            .slice(0, pageSize)
            .map(({ id, function: name, error, count, incidents, ...times }) => (
              <tr key={id} class={id === props.chosen ? "chosen" : ""}>
                <td>{number(count)}</td>
                <td class="text">
                  <FunctionName name={name} />
                </td>
                <td class="text error">
                  <a
                    href={linkTo("failures", id === props.chosen ? {} : { kind: id })}
                    title={error}
                    aria-current={id === props.chosen}
                  >
                    {errorHeadline(error) || "no message"}
                  </a>
                </td>
                <td>{clock(times.firstMs)}</td>
                <td>{clock(times.lastMs)}</td>
                <td>{number(new Set(incidents.map(({ worker }) => worker)).size)}</td>
              </tr>
            ))}
        </tbody>
      </table>
      {props.skipped === 0 ? null : (
        <p class="soft">
          With {count(props.skipped, "task")} that depended on them and never ran,{" "}
          {number(props.total + props.skipped)} failed in all.
        </p>
      )}
    </Panel>
  );
}

function Incidents({ of: allIncidents }: { of: readonly Incident[] }) {
  const [maxShown, setMaxShown] = useState(pageSize);
  if (allIncidents.length === 0) return <p class="soft">No matching failures.</p>;
  return (
    <>
      <ol class="incidents">
        {allIncidents.slice(0, maxShown).map((one) => (
          <IncidentLine key={one.number} of={one} isOpen={allIncidents.length === 1} />
        ))}
      </ol>
      {allIncidents.length > maxShown ? (
        <button type="button" onClick={() => setMaxShown(maxShown + pageSize)}>
          Show more of {number(allIncidents.length)}
        </button>
      ) : null}
    </>
  );
}

function IncidentLine({ of: incident, isOpen }: { of: Incident; isOpen: boolean }) {
  const [isExpanded, setExpanded] = useState(isOpen);
  return (
    <li>
      <details open={isOpen} onToggle={({ currentTarget }) => setExpanded(currentTarget.open)}>
        <summary>
          <span class="number">{number(incident.number)}</span>
          <span class="soft">{incident.key === null ? incident.name : clock(incident.atMs)}</span>
          <FunctionName name={incident.function} />
          <span class="error">{errorHeadline(incident.error) || "no message"}</span>
          {incident.arguments ? <code class="inputs">{incident.arguments}</code> : null}
        </summary>
        {isExpanded ? <IncidentDetails of={incident} /> : null}
      </details>
    </li>
  );
}

/** Shows the details of a failure. Set `isOwn` on the task's own page, which already shows its key and error. */
export function IncidentDetails({
  of: incident,
  isOwn = false,
}: {
  of: Incident;
  isOwn?: boolean;
}) {
  const { key, worker, atMs, log } = incident;
  const details: [string, ComponentChildren][] = [];
  if (key === null) details.push(["Call", `${incident.name} of ${incident.function}`]);
  else if (!isOwn) details.push(["Task", <TaskLink taskKey={key} />]);
  details.push(["Time", clock(atMs)]);
  if (worker) {
    details.push(["Worker", <WorkerLink address={worker} />]);
    const query = { address: worker, at: String(atMs) };
    details.push(["Worker's log", <a href={linkTo("worker", query)}>at that time</a>]);
  }
  if (log !== null) details.push(["Log file", <code>{log}</code>]);
  return (
    <div class="incident">
      {isOwn || incident.traceback.startsWith(incident.error) ? null : (
        <p class="failed message">{incident.error}</p>
      )}
      <DetailList of={details} />
      <TextSection title={key === null ? "Inputs" : "Arguments"} text={incident.arguments} />
      <TextSection title={key === null ? "Traceback" : "Stack trace"} text={incident.traceback} />
      <TextSection title="Last output" text={incident.output} />
    </div>
  );
}

export const TextSection = ({ title, text }: { title: string; text: string | null }) =>
  text ? (
    <>
      <h3>{title}</h3>
      <Preformatted text={text} />
    </>
  ) : null;
