// The default view: progress, task stream, failures and advice.
import type { Status } from "@acme/protocol/dashboard";
import { useAnswer, usePolling, useQueryClient } from "../shell/asking.js";
import { endedMap } from "../shell/map-end.js";
import { Panel, QueryResult } from "../shell/parts.js";
import { linkTo } from "../shell/views.js";
import { useTimeline } from "../stream/feed.js";
import { Jobs, MapSummary, Maps } from "./activities.js";
import { advise } from "./advice.js";
import { FunctionsTable } from "./functions.js";
import { Headline } from "./headline.js";
import { LongestRunning } from "./longest.js";
import { HistoryCharts } from "./over-time.js";
import { Stream } from "./stream.js";
import { Workers } from "./workers.js";

export function Overview() {
  const queryState = useAnswer("status.json");
  const { isFinal = false } = queryState;
  return (
    <QueryResult of={queryState}>
      {(status) => <OverviewContent {...{ status, isFinal }} />}
    </QueryResult>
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
  const finishedMap = endedMap(status, isFinal);
  return (
    <>
      {finishedMap && <MapSummary of={finishedMap} atMs={atMs} />}
      {finishedMap && isFinal ? null : (
        <Headline status={status} recorded={isRecorded || isFinal ? (bars ?? null) : null} />
      )}
      <AdviceList {...{ status, workers, isFinal }} />
      <Stream status={status} workers={workers} />
      <LongestRunning of={isFinal ? [] : (status.longest ?? [])} />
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
          <HistoryCharts status={status} />
        </Panel>
        {maps.every((map) => map === finishedMap) ? null : (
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
  const isTruncated = workerCount > workers.length;
  const { answer } = usePolling({
    name: isTruncated ? "all workers" : "no other workers",
    fetch: async (source) => (isTruncated ? (await source.fetch("workers.json")).workers : null),
    pauseMs: () => 2000,
  });
  return isTruncated ? (answer ?? workers) : workers;
}

function AdviceList({ status, workers, isFinal }: ContentProps & { workers: Status["workers"] }) {
  const { answer: failures } = useAnswer("failures.json", {}, 5000);
  const { answer: history } = useAnswer("history.json", {}, 5000);
  const advice = advise({ status, workers, failures, history, isFinal });
  if (advice.length === 0) return null;
  return (
    <ul class="panel advice">
      {advice.map(({ tone, problem, action, link }) => (
        <li key={problem} class={tone}>
          <b>{problem}</b> <span>{action}</span> <a href={link}>show</a>
        </li>
      ))}
    </ul>
  );
}
