// The failures view: the kinds of errors, most frequent first, and each failure with its details. Failures
// are listed oldest first, so that new ones do not move the entry being read.
import { totalsOf } from "@acme/protocol/dashboard";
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
  failedIn,
  firstLine,
  type Incident,
  incidentsOf,
  type Kind,
  kindsOf,
  mentions,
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
  const all = incidentsOf(tasks.answer, maps);
  const failed = failedIn(tasks.answer, maps);
  const total = failed.tasks + failed.calls;
  if (total === 0) return <NoFailures />;
  const kind = query.get("kind");
  const called = query.get("function");
  const chosen = all.filter(
    (one) =>
      (kind === null || one.kind === kind) &&
      (called === null || one.function === called) &&
      mentions(one, text),
  );
  if (isLatestFirst) chosen.reverse();
  return (
    <>
      <Kinds
        of={kindsOf(all, maps)}
        chosen={kind}
        total={total}
        skipped={totalsOf(status.answer).skipped}
      />
      <Panel
        title={kind === null && called === null ? "All failures" : `Failures: ${kind ?? called}`}
        aside={count(chosen.length, "failure")}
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
          {kind === null && called === null ? null : <a href={linkTo("failures")}>Show all</a>}
        </div>
        <Incidents key={`${kind} ${called} ${text} ${isLatestFirst}`} of={chosen} />
        {total > all.length ? (
          <p class="soft">
            {count(total - all.length, "other failure")} occurred, for which no details were kept.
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

function Kinds(props: {
  of: readonly Kind[];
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
          {props.of.slice(0, pageSize).map(({ id, function: name, error, count, incidents }) => (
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
                  {firstLine(error) || "no message"}
                </a>
              </td>
              <td>{clock(incidents[0]?.atMs)}</td>
              <td>{clock(incidents.at(-1)?.atMs)}</td>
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

function Incidents({ of: all }: { of: readonly Incident[] }) {
  const [most, setMost] = useState(pageSize);
  if (all.length === 0) return <p class="soft">No matching failures.</p>;
  return (
    <>
      <ol class="incidents">
        {all.slice(0, most).map((one) => (
          <IncidentLine key={one.number} of={one} isOpen={all.length === 1} />
        ))}
      </ol>
      {all.length > most ? (
        <button type="button" onClick={() => setMost(most + pageSize)}>
          Show more of {number(all.length)}
        </button>
      ) : null}
    </>
  );
}

function IncidentLine({ of: one, isOpen }: { of: Incident; isOpen: boolean }) {
  const [isRead, setRead] = useState(isOpen);
  return (
    <li>
      <details open={isOpen} onToggle={({ currentTarget }) => setRead(currentTarget.open)}>
        <summary>
          <span class="number">{number(one.number)}</span>
          <span class="soft">{one.atMs === null ? one.name : clock(one.atMs)}</span>
          <FunctionName name={one.function} />
          <span class="error">{firstLine(one.error) || "no message"}</span>
          {one.arguments ? <code class="inputs">{one.arguments}</code> : null}
        </summary>
        {isRead ? <IncidentStory of={one} /> : null}
      </details>
    </li>
  );
}

/** Shows the details of a failure. Set `isOwn` on the task's own page, which already shows its key and error. */
export function IncidentStory({ of: one, isOwn = false }: { of: Incident; isOwn?: boolean }) {
  const { key, worker, atMs, log } = one;
  const details: [string, ComponentChildren][] = [];
  if (key === null) details.push(["Call", `${one.name} of ${one.function}`]);
  else if (!isOwn) details.push(["Task", <TaskLink taskKey={key} />]);
  if (atMs !== null) details.push(["Time", clock(atMs)]);
  if (worker) {
    details.push(["Worker", <WorkerLink address={worker} />]);
    const query = { address: worker, ...(atMs === null ? {} : { at: String(atMs) }) };
    details.push([
      "Worker's log",
      <a href={linkTo("worker", query)}>{atMs === null ? "open" : "at that time"}</a>,
    ]);
  }
  if (log !== null) details.push(["Log file", <code>{log}</code>]);
  return (
    <div class="incident">
      {isOwn || one.traceback.startsWith(one.error) ? null : (
        <p class="failed message">{one.error}</p>
      )}
      <DetailList of={details} />
      <Part title="Arguments" text={one.arguments} />
      <Part title="Stack trace" text={one.traceback} />
      <Part title="Last output" text={one.output} />
    </div>
  );
}

const Part = ({ title, text }: { title: string; text: string | null }) =>
  text ? (
    <>
      <h3>{title}</h3>
      <Preformatted text={text} />
    </>
  ) : null;
