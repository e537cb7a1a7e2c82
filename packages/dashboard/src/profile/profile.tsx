// The profile view: a flame graph and the functions with the most self time. Workers sample only while
// profiles are being requested, so the view keeps polling.
import type { Profile, Status } from "@acme/protocol/dashboard";
import { useMemo, useState } from "preact/hooks";
import { useAnswer, useQueryClient } from "../shell/asking.js";
import { count, number, percent } from "../shell/formats.js";
import { Panel, QueryResult, SearchField } from "../shell/parts.js";
import { linkTo } from "../shell/views.js";
import { FlameGraph } from "./flame-graph.js";
import { hottestFunctions } from "./hottest.js";

/** `?function=…` and `?worker=…` choose what is sampled. */
export function ProfileView({ query }: { query: URLSearchParams }) {
  const { isRecorded } = useQueryClient().source;
  const queryState = useAnswer("profile.json", Object.fromEntries(query), 2000);
  const status = useAnswer("status.json").answer;
  const [search, setSearch] = useState("");
  const unsampled = (status?.outcomes ?? [])
    .filter(
      ({ name, map }) => map?.hasProfile === false && (query.get("function") ?? name) === name,
    )
    .map(({ name }) => name);
  return (
    <Panel
      title="Time by function"
      aside={queryState.answer?.samples ? <SampleSummary of={queryState.answer} /> : undefined}
    >
      <div class="tools">
        {isRecorded || status === undefined ? null : (
          <ProfileFilters query={query} status={status} />
        )}
        <SearchField what="names and files" text={search} onChange={setSearch} />
      </div>
      {unsampled.length === 0 ? null : (
        <p class="warn unsampled">
          The calls of {unsampled.join(", ")} run in Python or in a program, and are not sampled.
          The profile has only the workers' JavaScript.
        </p>
      )}
      <QueryResult of={queryState}>
        {(profile) =>
          profile.samples === 0 ? (
            <p>{isRecorded ? "No samples were taken." : noSamplesText(profile, status)}</p>
          ) : (
            <div class="profile">
              <div>
                <FlameGraph of={profile.root} search={search} />
              </div>
              <HottestTable of={profile} onChoose={setSearch} />
            </div>
          )
        }
      </QueryResult>
    </Panel>
  );
}

const SampleSummary = ({ of: { samples, workers, workerCount } }: { of: Profile }) => (
  <>
    {count(samples, "sample")} of {workers === workerCount ? "" : `${number(workers)} of `}
    {count(workerCount, "worker")}
  </>
);

/** Explains why there are no samples and how to get some. */
function noSamplesText({ workers, workerCount }: Profile, status: Status | undefined): string {
  if (workerCount === 0) return "No samples: no workers are connected.";
  if (workers === 0) return "None of the selected workers is profiling.";
  if ((status?.tasks.processing ?? 0) === 0) {
    return "No tasks are running. Samples are taken while tasks run and this view is open.";
  }
  return "No samples yet: profiling has just started. They appear in a few seconds.";
}

function ProfileFilters({ query, status }: { query: URLSearchParams; status: Status }) {
  const choose = (name: string, value: string) => {
    const next = new URLSearchParams(query);
    if (value === "") next.delete(name);
    else next.set(name, value);
    location.hash = linkTo("profile", Object.fromEntries(next));
  };
  const functions = status.functions.map(({ name }) => [name, name] as const);
  const workers = status.workers.map(({ address, name }) => [address, name] as const);
  return (
    <>
      {(
        [
          ["function", "All functions", functions],
          ["worker", "All workers", workers],
        ] as const
      ).map(([name, allLabel, options]) => {
        const chosen = query.get(name) ?? "";
        const isListed = chosen === "" || options.some(([value]) => value === chosen);
        return (
          <select
            key={name}
            aria-label={name}
            value={chosen}
            onChange={({ currentTarget }) => choose(name, currentTarget.value)}
          >
            <option value="">{allLabel}</option>
            {isListed ? null : <option value={chosen}>{chosen}</option>}
            {options.map(([value, text]) => (
              <option key={value} value={value}>
                {text}
              </option>
            ))}
          </select>
        );
      })}
    </>
  );
}

const maxRows = 20;

function HottestTable({
  of: { root },
  onChoose,
}: {
  of: Profile;
  onChoose: (name: string) => void;
}) {
  const hotFunctions = useMemo(() => hottestFunctions(root), [root]);
  return (
    <table class="hottest">
      <thead>
        <tr>
          <th>hottest functions</th>
          <th>self time</th>
          <th>total time</th>
        </tr>
      </thead>
      <tbody>
        {hotFunctions.slice(0, maxRows).map(({ name, place, own, whole }) => (
          <tr key={`${name} ${place}`}>
            <td>
              <button type="button" title="Find in the flame graph" onClick={() => onChoose(name)}>
                {name}
              </button>{" "}
              <small class="soft">{place}</small>
            </td>
            <td>{percent(own, root.value)}</td>
            <td>{percent(whole, root.value)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
