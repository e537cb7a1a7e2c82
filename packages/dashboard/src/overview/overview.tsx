// The default view: progress, task stream, failures and advice.
import type { Status } from "@acme/protocol/dashboard";
import { useAnswer, useQueryClient, useRepeated } from "../shell/asking.js";
import { endedMap } from "../shell/map-end.js";
import { Answer, Panel } from "../shell/parts.js";
import { linkTo } from "../shell/views.js";
import { useTimeline } from "../stream/feed.js";
import { Jobs, MapEnd, Maps } from "./activities.js";
import { advise } from "./advice.js";
import { FunctionsTable } from "./functions.js";
import { Headline } from "./headline.js";
import { Longest } from "./longest.js";
import { OverTime } from "./over-time.js";
import { Stream } from "./stream.js";
import { Workers } from "./workers.js";

export function Overview() {
  const queryState = useAnswer("status.json");
  const { isFinal = false } = queryState;
  return (
    <Answer of={queryState}>{(status) => <OverviewContent {...{ status, isFinal }} />}</Answer>
  );
}

interface ContentProps {
  readonly status: Status;
  /** Whether the cluster has shut down. If so, panels about its live state are hidden. */
  readonly isFinal: boolean;
}

function OverviewContent({ status, isFinal }: ContentProps) {
  const { isRecorded } = useQueryClient().source;
  const { answer: bars } = useTimeline();
  const workers = useWorkers(status);
  const { atMs, maps } = status;
  const jobs = isFinal ? [] : status.jobs;
  const ended = endedMap(status, isFinal);
  return (
    <>
      {ended && <MapEnd of={ended} atMs={atMs} />}
      {ended && isFinal ? null : (
        <Headline status={status} recorded={isRecorded || isFinal ? (bars ?? null) : null} />
      )}
      <Advices {...{ status, workers, isFinal }} />
      <Stream status={status} workers={workers} />
      <Longest of={isFinal ? [] : (status.longest ?? [])} />
      <div class="columns">
        <Panel
          title="Functions"
          class={isFinal ? "whole" : ""}
          aside={<a href={linkTo("tasks")}>all</a>}
        >
          <FunctionsTable status={status} bars={bars} isCompact />
        </Panel>
        {isFinal ? null : (
          <Panel title="Workers" aside={<a href={linkTo("workers")}>all</a>}>
            <Workers workers={workers} atMs={atMs} bars={bars} />
          </Panel>
        )}
        <Panel title="Over time" class="whole">
          <OverTime status={status} />
        </Panel>
        {maps.every((map) => map === ended) ? null : (
          <Panel title="Maps">
            <Maps of={maps} atMs={atMs} />
          </Panel>
        )}
        {jobs.length === 0 ? null : (
          <Panel title="Jobs">
            <Jobs of={jobs} />
          </Panel>
        )}
      </div>
    </>
  );
}

/** Returns all workers, with an extra request if the list in the status is truncated. */
export function useWorkers({ workers, workerCount }: Status): Status["workers"] {
  const isCut = workerCount > workers.length;
  const { answer } = useRepeated({
    name: isCut ? "all workers" : "no other workers",
    fetch: async (source) => (isCut ? (await source.fetch("workers.json")).workers : null),
    pauseMs: () => 2000,
  });
  return isCut ? (answer ?? workers) : workers;
}

function Advices({ status, workers, isFinal }: ContentProps & { workers: Status["workers"] }) {
  const { answer: failures } = useAnswer("failures.json", {}, 5000);
  const { answer: history } = useAnswer("history.json", {}, 5000);
  const all = advise({ status, workers, failures, history, isFinal });
  if (all.length === 0) return null;
  return (
    <ul class="panel advice">
      {all.map(({ tone, problem, action, link }) => (
        <li key={problem} class={tone}>
          <b>{problem}</b> <span>{action}</span> <a href={link}>show</a>
        </li>
      ))}
    </ul>
  );
}
